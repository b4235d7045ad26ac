//! Sequences that are behind their tables, or exhausted.

use sqlx::{AssertSqlSafe, PgConnection};

use crate::{Fault, Requirements};

/// The sequences that belong to columns of these tables, if the role may read both. Without an index, the largest
/// value is searched in the table's last 32 pages only, because this runs every few seconds.
const SEQUENCES: &str = "
    SELECT seqrelid::regclass::text, of_table, quote_ident(attname), seqmax,
           CASE WHEN NOT EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indkey[0] = attnum)
                THEN greatest(pg_relation_size(attrelid) / current_setting('block_size')::int - 32, 0) END
      FROM unnest($1::text[]) AS of_table
      JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = to_regclass(of_table)
                    AND classid = 'pg_class'::regclass AND deptype IN ('a', 'i')
      JOIN pg_sequence ON seqrelid = objid
      JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
     WHERE has_sequence_privilege(seqrelid, 'SELECT') AND has_table_privilege(attrelid, 'SELECT')
     ORDER BY 1";

/// Its name, its table and column, its MAXVALUE, and the first page to search.
type Sequence = (String, String, String, i64, Option<i64>);

pub(crate) async fn faults(
    requirements: &Requirements,
    connection: &mut PgConnection,
) -> sqlx::Result<Vec<Fault>> {
    let mut tables: Vec<&str> = requirements.needs.iter().map(|it| &*it.table).collect();
    tables.dedup();
    let sequences = sqlx::query_as(SEQUENCES).bind(tables);
    let sequences: Vec<Sequence> = sequences.fetch_all(&mut *connection).await?;
    if sequences.is_empty() {
        return Ok(Vec::new());
    }
    let selects: Vec<String> = sequences.iter().enumerate().map(select).collect();
    let sql = format!("{} ORDER BY 1", selects.join(" UNION ALL "));
    let values = sqlx::query_as(AssertSqlSafe(sql)).persistent(false);
    let values: Vec<(i32, i64, bool, Option<i64>)> = values.fetch_all(connection).await?;
    let faults = (sequences.iter().zip(values)).filter_map(|(sequence, values)| {
        let (_, last, is_called, largest) = values;
        let (what, remedy) = judge(sequence, i128::from(last) + i128::from(is_called), largest)?;
        Some(requirements.fault(&sequence.1, what, remedy))
    });
    Ok(faults.collect())
}

/// A sequence is read after the statement's snapshot was taken, so concurrent inserts cannot make it seem behind.
fn select((position, (name, table, column, _, page)): (usize, &Sequence)) -> String {
    let pages = page.map_or_else(String::new, |page| format!("WHERE ctid >= '({page},0)'"));
    format!(
        "SELECT {position}, last_value, is_called, (SELECT max({column})::bigint FROM {table} {pages}) FROM {name}"
    )
}

fn judge(sequence: &Sequence, next: i128, largest: Option<i64>) -> Option<(String, String)> {
    let (name, table, column, max, _) = sequence;
    let largest_value = format!("(SELECT coalesce(max({column}), 1) FROM {table})");
    // The condition repeats the check. Without it, a late or second run would lower a sound sequence, which would
    // then repeat the values of open transactions and of deleted rows.
    let set = format!("as the owner: SELECT setval('{name}', {largest_value}) FROM {name} WHERE");
    if next > i128::from(*max) {
        let remedy = match *max {
            i64::MAX => format!("{set} last_value = {max}"),
            _ => format!("as the owner: ALTER SEQUENCE {name} NO MAXVALUE"),
        };
        return Some((format!("sequence {name} is exhausted"), remedy));
    }
    let is_behind = next <= i128::from(largest?);
    let remedy = format!("{set} last_value <= {largest_value}");
    is_behind.then(|| {
        (
            format!("sequence {name} is behind {table}.{column}"),
            remedy,
        )
    })
}
