//! `tercet outbox schema`: the SQL that installs the outbox, or adds what an installed one lacks.

use serde::Serialize;
use tercet_client::screen::Screen;
use tercet_outbox::{
    INSERT_PARTITIONS,
    debezium::{ATTRIBUTES, INSERT_ROW, RIGHTS},
};

/// PostgreSQL cuts a longer name, which could then be that of another role.
const NAME_BYTES_MAX: usize = 63;
const QUOTE: &str = "$install$";

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The SQL is one statement. It creates only what is missing and keeps all events, so it also upgrades an earlier release.

Example:
  tercet outbox schema --grant shop | psql -v ON_ERROR_STOP=1 \"$OWNER_URL\"")]
pub struct Args {
    /// Also let this role write, publish and operate events; can be repeated
    #[arg(long, value_name = "ROLE", value_parser = quoted_role)]
    grant: Vec<String>,
    /// Also add what Debezium needs to publish instead of the relay
    #[arg(long)]
    debezium: bool,
    /// Add the markers that make it a migration for goose
    #[arg(long)]
    goose: bool,
}

/// A schema file of the library. A released one never changes, so a database has all of it or nothing.
pub(super) struct SchemaFile {
    pub(super) sql: &'static str,
    /// The table that shows that it was applied.
    marker: &'static str,
    privileges: &'static [&'static str],
}

pub(super) const OUTBOX: SchemaFile = SchemaFile {
    sql: tercet_outbox::SCHEMA,
    // Not outbox_events: an application's own table of that name must be an error.
    marker: "outbox_pending",
    privileges: &[
        "SELECT, INSERT, DELETE ON outbox_events",
        "SELECT, INSERT, UPDATE, DELETE ON outbox_pending, outbox_relays",
        "SELECT, UPDATE ON outbox_partitions",
        "SELECT, INSERT ON outbox_decisions",
    ],
};

const RECORDS: SchemaFile = SchemaFile {
    sql: tercet_outbox::RECORDS_SCHEMA,
    marker: "outbox_versions",
    privileges: &[
        "SELECT, INSERT ON outbox_records",
        "SELECT, INSERT, UPDATE ON outbox_versions",
        // So that the relay works on a copy of the schema alone.
        "INSERT ON outbox_partitions",
    ],
};

const DEBEZIUM: SchemaFile = SchemaFile {
    sql: tercet_outbox::debezium::SCHEMA,
    marker: "outbox_debezium",
    privileges: &["SELECT, UPDATE ON outbox_debezium"],
};

impl SchemaFile {
    fn apply_if_missing(&self) -> String {
        let Self { sql, marker, .. } = self;
        format!("IF to_regclass('{marker}') IS NULL THEN EXECUTE $file$\n{sql}$file$; END IF;")
    }

    pub(super) fn grants(&self, quoted_role: &str) -> String {
        let grant = |privilege| format!("GRANT {privilege} TO {quoted_role};");
        let grants: Vec<String> = self.privileges.iter().map(grant).collect();
        grants.join("\n")
    }
}

#[derive(Debug, Serialize)]
struct Script {
    sql: String,
}

pub(super) fn run(args: &Args, screen: &Screen) {
    let mut statements = Vec::new();
    for file in [OUTBOX, RECORDS]
        .into_iter()
        .chain(args.debezium.then_some(DEBEZIUM))
    {
        statements.push(file.apply_if_missing());
        statements.extend(args.grant.iter().map(|role| file.grants(role)));
    }
    let mut sql = as_one(&statements.join("\n\n"));
    if args.goose {
        sql = format!("-- +goose Up\n-- +goose StatementBegin\n{sql}\n-- +goose StatementEnd");
    }
    screen.one(&Script { sql }, |script, _| script.sql.clone());
}

/// One statement is atomic also without a transaction, and some drivers take no more. The rest of the user's migration
/// must not inherit its settings.
fn as_one(statements: &str) -> String {
    format!(
        "DO {QUOTE}
DECLARE
    former jsonb := (SELECT jsonb_object_agg(name, current_setting(name))
                       FROM unnest(ARRAY['search_path', 'standard_conforming_strings', 'lock_timeout']) AS name);
    -- An outbox that some role finds only after the schema in which this would create another.
    hidden text := (SELECT min(nspname)
                      FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace, pg_db_role_setting, unnest(setconfig) AS it,
                           string_to_array(translate(substring(it, '^search_path=(.*)'), '\"', ''), ', ') AS path
                     WHERE relname = 'outbox_pending' AND to_regclass('outbox_pending') IS NULL AND nspname !~ '^tercet_sdk'
                       AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
                       AND current_schema() = 'public' AND array_position(path, 'public') < array_position(path, nspname::text));
BEGIN
IF hidden IS NOT NULL THEN
    RAISE USING MESSAGE = concat('a new outbox would hide the one in schema ', hidden, '; first run SET search_path = ', quote_ident(hidden));
END IF;
SET LOCAL standard_conforming_strings = on;
-- Writers wait while an upgrade waits for its lock.
SET LOCAL lock_timeout = '2s';
-- An upgrade belongs into the schema that has the outbox.
PERFORM set_config('search_path', relnamespace::regnamespace::text, true)
   FROM pg_class WHERE oid = to_regclass('outbox_pending');

{statements}

-- A copy of the schema alone lacks these rows.
{INSERT_PARTITIONS};
IF to_regclass('outbox_debezium') IS NOT NULL THEN EXECUTE $file$
{INSERT_ROW};
{RIGHTS}
{ATTRIBUTES}$file$; END IF;

PERFORM set_config(key, value, true) FROM jsonb_each_text(former);
END {QUOTE};"
    )
}

fn quoted_role(name: &str) -> Result<String, String> {
    if name.contains(QUOTE) {
        Err(format!("a role's name must not contain {QUOTE}"))
    } else if (1..=NAME_BYTES_MAX).contains(&name.len()) {
        Ok(format!("\"{}\"", name.replace('"', "\"\"")))
    } else {
        Err(format!("a role's name has 1 to {NAME_BYTES_MAX} bytes"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn role_is_one_identifier_of_valid_length() {
        assert_eq!(quoted_role("My \"a\"; b").unwrap(), "\"My \"\"a\"\"; b\"");
        assert!(quoted_role("").is_err());
        assert!(quoted_role("a$install$").is_err());
        assert!(quoted_role(&"ü".repeat(32)).is_err());
    }
}
