//! Missing tables, columns and privileges.

use sqlx::PgConnection;

use crate::{Fault, Requirements, migrations::Need};

/// Only the first link of a chain is selected: not the columns of a missing table, nor the privileges on them.
const UNMET: &str = "
    SELECT of_table, of_column, privilege, quote_ident(current_user)
      FROM unnest($1::text[], $2::text[], $3::text[]) AS need (of_table, of_column, privilege),
           to_regclass(of_table) AS relation
     WHERE CASE WHEN relation IS NULL THEN of_column = '' AND privilege = ''
                WHEN of_column <> '' AND NOT EXISTS (
                     SELECT FROM pg_attribute WHERE attrelid = relation AND attname = of_column::name)
                     THEN privilege = ''
                WHEN privilege = '' THEN false
                WHEN of_column = '' THEN NOT has_table_privilege(relation, privilege)
                ELSE NOT has_column_privilege(relation, of_column, privilege) END
     ORDER BY 1, 2, 3";

/// The schema that has most of the tables which the role does not find, and whether the role may use it. It is added
/// to the path, because the role may have other tables there.
const HIDDEN: &str = "
    SELECT quote_ident(nspname), has_schema_privilege(relnamespace, 'USAGE'), quote_ident(current_user),
           format('IN DATABASE %I SET search_path = %s', current_database(),
                  concat_ws(', ', nullif(nullif(current_setting('search_path'), ''), '\"\"'), quote_ident(nspname)))
      FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
     WHERE relname = ANY ($1::name[]) AND relkind IN ('r', 'p') AND to_regclass(quote_ident(relname)) IS NULL
     GROUP BY nspname, relnamespace HAVING count(*) > cardinality($1::name[]) / 2 ORDER BY count(*) DESC LIMIT 1";

const RESTORE: &str = "if this is the service's own database, run the migrations; if it was dropped or renamed after \
    them, restore it, and treat rows from a backup as a restore of the database";

pub(crate) async fn faults(
    requirements: &Requirements,
    connection: &mut PgConnection,
) -> sqlx::Result<Vec<Fault>> {
    let parts = |part: fn(&Need) -> &str| requirements.needs.iter().map(part).collect::<Vec<_>>();
    let unmet: Vec<(String, String, String, String)> = sqlx::query_as(UNMET)
        .bind(parts(|it| &it.table))
        .bind(parts(|it| &it.column))
        .bind(parts(|it| &it.privilege))
        .fetch_all(&mut *connection)
        .await?;
    if !unmet.is_empty()
        && let Some(fault) = hidden_schema(requirements, connection).await?
    {
        return Ok(vec![fault]);
    }
    let faults = unmet.iter().map(|(table, column, privilege, role)| {
        let (what, remedy) = describe(table, column, privilege, role);
        requirements.fault(table, what, remedy)
    });
    Ok(faults.collect())
}

/// PostgreSQL skips a schema of the search path without `USAGE`, and then says that its tables do not exist.
async fn hidden_schema(
    requirements: &Requirements,
    connection: &mut PgConnection,
) -> sqlx::Result<Option<Fault>> {
    let mut tables: Vec<&str> = requirements
        .needs
        .iter()
        .map(|it| it.table.as_str())
        .collect();
    tables.sort_unstable();
    tables.dedup();
    let hidden = sqlx::query_as::<_, (String, bool, String, String)>(HIDDEN).bind(tables);
    Ok(hidden.fetch_optional(connection).await?.map(|(schema, has_usage, role, setting)| {
        let (what, remedy) = if has_usage {
            (
                format!("the tables are in schema {schema}, which is not in the search_path of role {role}"),
                format!("ALTER ROLE {role} {setting}"),
            )
        } else {
            (
                format!("role {role} lacks USAGE on schema {schema}, which has the tables"),
                format!("as the owner: GRANT USAGE ON SCHEMA {schema} TO {role}"),
            )
        };
        Fault { what, remedy, is_blocking: true }
    }))
}

fn describe(table: &str, column: &str, privilege: &str, role: &str) -> (String, String) {
    let ungranted = |privilege: &str| {
        (
            format!("role {role} lacks {privilege} on {table}"),
            format!("as the owner: GRANT {privilege} ON {table} TO {role}"),
        )
    };
    match (column, privilege) {
        ("", "") => (
            format!("relation {table} does not exist for role {role}"),
            format!(
                "{RESTORE}; if it exists, check the role's search_path and its USAGE of the schema"
            ),
        ),
        (_, "") => (
            format!("column {table}.{column} does not exist"),
            RESTORE.to_owned(),
        ),
        ("", _) => ungranted(privilege),
        _ => ungranted(&format!("{privilege} ({column})")),
    }
}
