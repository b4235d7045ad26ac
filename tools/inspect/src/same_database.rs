//! Whether the two URLs of a service name one database.
//!
//! Their texts cannot show it, because of poolers and host aliases. Neither can anything that is stored, because a
//! snapshot has the same. But an advisory lock exists in only one database of one running server.

use std::time::Duration;

use sqlx::Connection as _;
use tercet_client::{
    failure::{Exit, Failure},
    ids,
    screen::Screen,
    target::Target,
};

use crate::{connect, health::bounded};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Fails unless the service's other URL is not set, or names the database of `target`. Returns the process ids of the
/// sessions that it has used, because a pooler keeps those open.
pub async fn require_same(target: &Target) -> Result<Vec<i32>, Failure> {
    let Some(other) = target.counterpart() else {
        return Ok(Vec::new());
    };
    let shared = async {
        let shared = share_locks(&target.url, &other.url).await;
        shared.map_err(|it| it.to_string())
    };
    let (exit, what) = match bounded(TIMEOUT, Box::pin(shared)).await {
        Ok((true, pids)) => return Ok(pids),
        Ok((false, _)) => (
            Exit::Refused,
            format!("{target} and {other} are different databases"),
        ),
        Err(why) => (
            Exit::Unreachable,
            format!("cannot compare {target} with {other}: {why}"),
        ),
    };
    Err(Failure::new(exit, what).advise("set both to the database that you want to change"))
}

/// The same, but a URL without an answer is only reported. After a failover it may name the server that is gone.
pub async fn refuse_different(target: &Target, screen: &Screen) -> Result<Vec<i32>, Failure> {
    match require_same(target).await {
        Err(failure) if failure.exit == Exit::Unreachable => {
            screen.message(&failure.what);
            Ok(Vec::new())
        }
        result => result,
    }
}

async fn share_locks(first: &str, second: &str) -> sqlx::Result<(bool, Vec<i32>)> {
    let key = ids::fresh().to_string();
    let try_lock = || {
        sqlx::query_as(
            "SELECT pg_try_advisory_xact_lock(hashtextextended($1, 0)), pg_backend_pid()",
        )
        .bind(&key)
    };
    let mut first = connect::database(first).await?;
    let mut second = connect::database(second).await?;
    let mut holder = first.begin().await?;
    let (is_held, first_pid): (bool, i32) = try_lock().fetch_one(&mut *holder).await?;
    let (is_free, second_pid) = try_lock().fetch_one(&mut second).await?;
    holder.rollback().await?;
    first.close().await?;
    second.close().await?;
    Ok((is_held && !is_free, vec![first_pid, second_pid]))
}
