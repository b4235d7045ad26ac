//! The layout of earlier releases: all tables are in the application's schema, and `_sqlx_migrations` has both the
//! libraries' migrations and the service's.

use tercet_service_kit::database::Tables;

use super::{Attempt, Scripts, Session, history};

/// Only in the current schema: a later one of the path may be another service's.
const HAS_TABLE: &str =
    "SELECT to_regclass(quote_ident(current_schema()) || '.' || $1) IS NOT NULL";
/// Whether the SDK began the history, and whether it has others' rows. The checksum alone would not show that, because
/// an application may have copied the outbox's script.
const AUTHORS: &str = "SELECT
    count(*) FILTER (WHERE description = 'migration 1' AND checksum = sha384(convert_to($1, 'UTF8'))) > 0,
    count(*) FILTER (WHERE description <> 'migration ' || version) > 0 FROM _sqlx_migrations";
/// Whether the SDK has created its two tables, perhaps in another replica just now, and whether it can.
const ROOM: &str = "WITH own AS (SELECT * FROM pg_class WHERE relnamespace = to_regnamespace(quote_ident(current_schema())))
    SELECT EXISTS (SELECT FROM own JOIN pg_attribute ON attrelid = own.oid
                    WHERE relname = 'schema_compatibility' AND attname = 'oldest_program'),
           coalesce(has_schema_privilege(current_schema(), 'CREATE'), false) AND NOT EXISTS (SELECT FROM own
               WHERE relname IN ('_sqlx_migrations', 'schema_compatibility')
                  OR strpos($1, 'CREATE TABLE ' || relname || ' ') > 0)";
const MAY_READ: &str = "SELECT has_table_privilege('_sqlx_migrations', 'SELECT')";

pub(super) async fn is_present(owner: &mut Session) -> Attempt<bool> {
    let (is_ours, has_foreign) = authors(owner).await?;
    if is_ours && has_foreign {
        let reason = "_sqlx_migrations has migrations of both the SDK and another migrator; \
            give that migrator another table, and move its rows there";
        return Err(owner.db.unusable(reason.to_owned()));
    }
    Ok(is_ours)
}

/// Whether it can be created without a collision.
pub(super) async fn is_possible(owner: &mut Session) -> Attempt<bool> {
    let scripts = crate::schema::LIBRARIES.concat();
    let (is_begun, is_free): (bool, bool) = owner.db.read(ROOM, &[scripts.as_str()]).await?;
    let (_, has_foreign) = authors(owner).await?;
    Ok((is_begun || is_free) && !has_foreign)
}

pub(super) async fn migrate(
    owner: &mut Session,
    role: &str,
    migrations: &[Scripts<'_>],
) -> Attempt {
    owner.migrate(None, Tables::default(), None, role).await?;
    for (position, &(name, scripts)) in migrations.iter().enumerate() {
        // A local participant has its own history, and keeps it when it becomes a service.
        let mut tables = history("", &format!("_{name}"));
        if position == 0 && !has_table(owner, &tables.migrations).await? {
            tables = Tables::default();
        }
        owner.migrate(None, tables, Some(scripts), role).await?;
    }
    Ok(())
}

async fn authors(owner: &mut Session) -> Attempt<(bool, bool)> {
    if !has_table(owner, "_sqlx_migrations").await? {
        return Ok((false, false));
    }
    // Every role may read the SDK's.
    let (may_read,): (bool,) = owner.db.read(MAY_READ, &[]).await?;
    if !may_read {
        return Ok((false, true));
    }
    owner.db.read(AUTHORS, &[tercet_outbox::SCHEMA]).await
}

async fn has_table(owner: &mut Session, name: &str) -> Attempt<bool> {
    let (exists,): (bool,) = owner.db.read(HAS_TABLE, &[name]).await?;
    Ok(exists)
}
