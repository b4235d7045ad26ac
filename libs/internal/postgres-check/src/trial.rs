//! Writes that are rolled back. They find what the catalog does not show, such as a trigger or a full disk.

use sqlx::{AssertSqlSafe, PgConnection, postgres::PgDatabaseError};

use crate::{Fault, Requirements, TRIAL_VARIABLE};

/// Runs the deferred triggers, as a commit would.
const DEFERRED: &str = "SET CONSTRAINTS ALL IMMEDIATE";
/// The starts of the codes that say nothing about the statement: a lost connection, a timeout of the transaction, a
/// deadlock, a lock timeout, a statement timeout or a shutdown.
const INCONCLUSIVE: [&str; 5] = ["08", "25P", "40", "55P03", "57"];
const DISK_FULL: &str = "53100";

/// The first statement that fails.
pub(crate) async fn fault(
    requirements: &Requirements,
    connection: &mut PgConnection,
) -> sqlx::Result<Option<Fault>> {
    let id = format!("'{}'::uuid", requirements.id);
    let trials = requirements.trials.iter();
    let trials = trials.map(|(table, sql)| (format!("a trial write to {table}"), *sql));
    let deferred = ("a deferred check of the trial writes".to_owned(), DEFERRED);
    for (trial, sql) in trials.chain([deferred]).collect::<Vec<_>>() {
        let statement = sqlx::raw_sql(AssertSqlSafe(sql.replace("$1", &id)));
        let error = match statement.execute(&mut *connection).await {
            Ok(_) => continue,
            Err(sqlx::Error::Database(error)) => error,
            Err(error) => return Err(error),
        };
        let code = error.code().unwrap_or_default().into_owned();
        if INCONCLUSIVE.iter().any(|it| code.starts_with(it)) {
            return Err(sqlx::Error::Database(error));
        }
        // It names the function of a trigger, which may be on another table.
        let context = error.try_downcast_ref().and_then(PgDatabaseError::r#where);
        let context = context.and_then(|it| it.lines().next());
        let context = context.map_or_else(String::new, |it| format!(", in {it}"));
        return Ok(Some(Fault {
            what: format!(
                "{trial} failed: {} (SQLSTATE {code}{context})",
                error.message()
            ),
            remedy: remedy(&code),
            is_blocking: true,
        }));
    }
    Ok(None)
}

fn remedy(code: &str) -> String {
    if code == DISK_FULL {
        return "free or add disk space on the PostgreSQL server, but delete no file in pg_wal"
            .to_owned();
    }
    format!(
        "remove the cause, such as a trigger, constraint or policy that the migrations did not create; \
         PostgreSQL's log has the details. If only the trial's made-up row is rejected, set {TRIAL_VARIABLE}=false"
    )
}
