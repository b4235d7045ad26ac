//! The rows that `tercet detach` sets aside, on their way to a file and back.
//!
//! A schema has a copy of each table. The tables themselves stay, with their grants and object ids. The schema is named
//! after the identity that the database gets. Releases before 0.2.0 left it in the database.

use sqlx::{AssertSqlSafe, PgConnection};
use uuid::Uuid;

use crate::installation::Installation;

/// For each table of `$1`, the statement that fills it from the schema `$2`. A table that a later migration has
/// created keeps its rows, which are in `$3`. A later column gets its default, and a dropped one is an error.
const INSERTS: &str = "
    SELECT format('%I AS (INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %3$s FROM %s)',
                  'fill_' || name, name, string_agg(quote_ident(attname), ', '), source)
      FROM unnest($1::text[]) AS name,
           coalesce(to_regclass($2 || '.' || name), to_regclass($3 || '.' || name)) AS source, pg_attribute
     WHERE attrelid = source AND attnum > 0
       AND attname NOT IN (SELECT attname FROM pg_attribute WHERE attrelid = name::regclass AND attgenerated <> '')
     GROUP BY name, source";

/// The statements that turn the triggers of the tables `$1` off, and on again.
const TRIGGERS: &str = "
    SELECT format('ALTER TABLE %s DISABLE TRIGGER %I;', tgrelid::regclass, tgname),
           format('ALTER TABLE %s ENABLE %s TRIGGER %I;', tgrelid::regclass,
                  CASE tgenabled WHEN 'A' THEN 'ALWAYS' END, tgname)
      FROM pg_trigger WHERE tgrelid = ANY ($1::text[]::regclass[]) AND NOT tgisinternal AND tgenabled IN ('O', 'A')";

/// Returns the schemas with rows that were set aside, and how many each has of `table`, the service's aggregates.
pub async fn schemas(
    connection: &mut PgConnection,
    table: &str,
) -> sqlx::Result<Vec<(String, i64)>> {
    // Several services may have their schemas in one database.
    let schemas = sqlx::query_scalar(
        "SELECT nspname::text FROM pg_namespace AS n JOIN pg_class ON relnamespace = n.oid
          WHERE nspname ~ '^tercet_(detached|undone)_[0-9a-f]{32}$' AND relname = $1 ORDER BY n.oid",
    );
    let schemas: Vec<String> = schemas.bind(table).fetch_all(&mut *connection).await?;
    let mut all = Vec::new();
    for schema in schemas {
        let count = AssertSqlSafe(format!("SELECT count(*) FROM {schema}.{table}"));
        let count = sqlx::query_scalar(count).fetch_one(&mut *connection);
        all.push((schema, count.await?));
    }
    Ok(all)
}

/// Undoes the detach from the [schema before](schema_before) the present identity, and sets the present rows aside in
/// turn. Call it like [`Rules::detach`](crate::detach::Rules::detach).
pub async fn put_back(connection: &mut PgConnection, tables: &[&str]) -> sqlx::Result<()> {
    let present = Installation::read(connection).await?.id;
    let saved = schema_before(present);
    let undone = format!("tercet_undone_{}", present.simple());
    let tables = copy_tables(connection, tables, &undone).await?;
    let inserts = sqlx::query_scalar(INSERTS).bind(&tables).bind(&saved);
    let inserts: Vec<String> = inserts.bind(&undone).fetch_all(&mut *connection).await?;
    let triggers = sqlx::query_as(TRIGGERS).bind(&tables);
    let triggers: Vec<(String, String)> = triggers.fetch_all(&mut *connection).await?;
    let (disable, enable): (String, String) = triggers.into_iter().unzip();
    let copies = tables.iter().map(|table| format!("{saved}.{table}"));
    // Foreign keys are checked at the end of a statement, so within one the order of the tables does not matter.
    // The schema cannot be dropped if it has a table that was not put back.
    let all = format!(
        "TRUNCATE {}; {disable} WITH {} SELECT; {enable} {}; DROP TABLE IF EXISTS {}; DROP SCHEMA {saved}",
        tables.join(", "),
        inserts.join(", "),
        update_debezium(present),
        copies.collect::<Vec<_>>().join(", ")
    );
    execute(connection, all).await?;
    // Only a marked database is detached, but its row alone may not show that.
    if !Installation::read(connection).await?.is_restored {
        Installation::set_restored(connection, true).await?;
    }
    Ok(())
}

/// The schema with the rows from before the database got this identity. Only those can be put back.
pub fn schema_before(identity: Uuid) -> String {
    format!("tercet_detached_{}", identity.simple())
}

/// Locks those of `tables` that exist, copies them into a new schema, and returns their names.
pub(crate) async fn copy_tables(
    connection: &mut PgConnection,
    tables: &[&str],
    schema: &str,
) -> sqlx::Result<Vec<String>> {
    // The stamps show a restore by the transactions that wrote them, so they must never be inserted again.
    let existing = sqlx::query_scalar(
        "SELECT DISTINCT name FROM unnest($1::text[]) AS name
          WHERE to_regclass(name) IS NOT NULL AND name <> 'installation_stamps'",
    );
    let tables: Vec<String> = existing.bind(tables).fetch_all(&mut *connection).await?;
    let copy = |table| format!("CREATE TABLE {schema}.{table} AS TABLE {table}");
    let copies: Vec<_> = tables.iter().map(copy).collect();
    let all = format!(
        "SET LOCAL lock_timeout = '5s'; LOCK {}; CREATE SCHEMA {schema}; {}",
        tables.join(", "),
        copies.join("; ")
    );
    execute(connection, all).await?;
    Ok(tables)
}

/// The statements that make Debezium's trigger agree with the rows. Its header with the identity is a literal in
/// `outbox_to_log`.
pub(crate) fn update_debezium(former: Uuid) -> String {
    format!(
        "SELECT outbox_apply_switch();
         DO $$ BEGIN
             EXECUTE replace(pg_get_functiondef('outbox_to_log'::regproc), '{former}', (SELECT id::text FROM installation));
         END $$"
    )
}

/// Runs statements whose names come from the catalogue or from the migrations.
pub async fn execute(connection: &mut PgConnection, sql: String) -> sqlx::Result<()> {
    let sql = sqlx::raw_sql(AssertSqlSafe(sql));
    sql.execute(connection).await.map(drop)
}
