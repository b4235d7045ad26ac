//! `tercet outbox schema`: the SQL that installs the outbox, or adds what an installed one lacks.

use serde::Serialize;
use tercet_client::screen::Screen;

/// PostgreSQL cuts a longer name, which could then be that of another role.
const NAME_BYTES_MAX: usize = 63;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The SQL creates only what is missing and keeps all events, so it also upgrades the tables of an earlier release.

Example:
  tercet outbox schema --grant shop | psql -v ON_ERROR_STOP=1 \"$OWNER_URL\"")]
#[non_exhaustive]
pub struct Args {
    /// Also let this role write, publish and operate events; can be repeated
    #[arg(long, value_name = "ROLE", value_parser = quoted_role)]
    grant: Vec<String>,
    /// Also add what Debezium needs to publish instead of the relay
    #[arg(long)]
    debezium: bool,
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

const DEBEZIUM: SchemaFile = SchemaFile {
    sql: tercet_outbox::debezium::SCHEMA,
    marker: "outbox_debezium",
    privileges: &["SELECT, UPDATE ON outbox_debezium"],
};

impl SchemaFile {
    /// One statement, so that it is atomic also without a transaction. The rest of the user's migration must not
    /// inherit a file's settings.
    fn apply_if_missing(&self) -> String {
        let Self { sql, marker, .. } = self;
        format!(
            "DO $install$
DECLARE
    former_path text := current_setting('search_path');
    former_strings text := current_setting('standard_conforming_strings');
BEGIN
    IF to_regclass('{marker}') IS NULL THEN
        SET LOCAL standard_conforming_strings = on;
        EXECUTE $file$
{sql}$file$;
        PERFORM set_config('search_path', former_path, true);
        PERFORM set_config('standard_conforming_strings', former_strings, true);
    END IF;
END $install$;"
        )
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
    for file in std::iter::once(OUTBOX).chain(args.debezium.then_some(DEBEZIUM)) {
        statements.push(file.apply_if_missing());
        statements.extend(args.grant.iter().map(|role| file.grants(role)));
    }
    let sql = statements.join("\n\n");
    screen.one(&Script { sql }, |script, _| script.sql.clone());
}

fn quoted_role(name: &str) -> Result<String, String> {
    if (1..=NAME_BYTES_MAX).contains(&name.len()) {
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
        assert!(quoted_role(&"ü".repeat(32)).is_err());
    }
}
