//! What a restore can leave wrong although the service's statements succeed.

use std::collections::BTreeSet;

use sqlx::PgConnection;

use crate::{Fault, migrations::indexes_and_triggers};

/// Each row has what is wrong, its remedy, and whether data can go wrong by it.
const FAULTS: &str = "
WITH own AS (SELECT * FROM pg_class WHERE relnamespace = to_regnamespace(quote_ident(current_schema)))
SELECT format('%s %s is missing', kind, name),
       'create it as its migration does; only if nothing was written since the restore, restore the whole dump again, also its section post-data', true
  FROM unnest($1::text[], $2::text[]) AS need (kind, name)
 WHERE CASE kind WHEN 'index' THEN NOT EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass(name) AND indisvalid)
                 ELSE NOT EXISTS (SELECT FROM pg_trigger WHERE tgname = name::name) END
UNION ALL
SELECT DISTINCT format('triggers of %I are disabled', relname),
       format('as a superuser: ALTER TABLE %I ENABLE TRIGGER ALL', relname), true
  FROM own JOIN pg_trigger ON tgrelid = own.oid WHERE tgenabled = 'D' AND tgname <> ALL ($4::name[])
UNION ALL
SELECT 'triggers do not fire: session_replication_role is replica',
       'reset it for the server, the database and the role', true
 WHERE current_setting('session_replication_role') = 'replica'
UNION ALL
SELECT format('%s tables belong to %s, not to %s, who owns the database; the next migration may fail',
              count(*), relowner::regrole, datdba::regrole),
       format('restore as %s, or give it each table with ALTER TABLE … OWNER TO', datdba::regrole), false
  FROM own, pg_database
 WHERE datname = current_database() AND relkind = 'r' AND NOT pg_has_role(datdba, relowner, 'USAGE')
 GROUP BY relowner, datdba
UNION ALL
SELECT format('role %I has no %s; a dump lacks the settings of roles', current_user, name),
       format('ALTER ROLE %I SET %s as for a new database', current_user, name), false
  FROM unnest($3::text[]) AS name WHERE current_setting(name) = '0'";

/// Missing indexes and triggers of `migrations`, triggers that are disabled unless a migration does that, tables of another owner, and those `timeouts` that
/// are off for the role of `connection`. It only reads. A fault is blocking if data can go wrong by it.
///
/// # Errors
/// The catalog could not be read.
pub async fn faults<'a>(
    connection: &mut PgConnection,
    migrations: impl IntoIterator<Item = &'a str>,
    timeouts: &[&str],
) -> sqlx::Result<Vec<Fault>> {
    let (migrations, mut needs) = (Vec::from_iter(migrations), BTreeSet::new());
    for (is_created, kind, name) in migrations.iter().copied().flat_map(indexes_and_triggers) {
        if is_created {
            needs.insert((kind, name));
        } else {
            needs.remove(&(kind, name));
        }
    }
    let (kinds, names): (Vec<_>, Vec<_>) = needs.into_iter().unzip();
    let rows = sqlx::query_as(FAULTS)
        .bind(kinds)
        .bind(names)
        .bind(timeouts);
    let switched = migrations
        .iter()
        .flat_map(|it| it.split("DISABLE TRIGGER ").skip(1));
    let switched: Vec<_> = switched
        .filter_map(|it| it.split([';', ' ', '\n']).next())
        .collect();
    let rows = rows.bind(switched);
    let fault = |(what, remedy, is_blocking)| Fault {
        what,
        remedy,
        is_blocking,
    };
    Ok(rows
        .fetch_all(connection)
        .await?
        .into_iter()
        .map(fault)
        .collect())
}
