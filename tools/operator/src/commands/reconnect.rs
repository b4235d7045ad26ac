//! Repeats a call whose connection was refused or closed, as happens while one of several instances shuts down.

use std::{error::Error, iter::successors, time::Duration};

use tercet_client::{failure::Failure, ids, screen::Screen};
use tokio::time::{Instant, sleep};
use tonic::{Request, Status, TimeoutExpired};

const PAUSE: Duration = Duration::from_millis(200);
/// Short, because a service that is down must be reported soon.
const REPEAT_FOR: Duration = Duration::from_secs(1);

/// Only for calls that can be repeated: reads, and those with an idempotency key.
pub(crate) async fn reconnecting<T, F: Future<Output = Result<T, Status>>>(
    mut call: impl FnMut() -> F,
) -> Result<T, Status> {
    let mut first_failure = None;
    loop {
        match call().await {
            Err(status)
                if is_connection_error(&status)
                    && first_failure.get_or_insert_with(Instant::now).elapsed() < REPEAT_FOR =>
            {
                sleep(PAUSE).await;
            }
            result => return result,
        }
    }
}

/// A status that the server has sent has no source.
fn is_connection_error(status: &Status) -> bool {
    let mut causes = successors(status.source(), |error| (**error).source()).peekable();
    causes.peek().is_some() && !causes.any(<dyn Error>::is::<TimeoutExpired>)
}

pub(super) fn copy<T: Clone>(request: &Request<T>) -> Request<T> {
    let (metadata, extensions) = (request.metadata().clone(), request.extensions().clone());
    Request::from_parts(metadata, extensions, request.get_ref().clone())
}

/// Printed before the call: if no answer comes, a retry needs it.
pub(super) fn key(given: Option<String>, screen: &Screen) -> String {
    let key = given.unwrap_or_else(ids::fresh_key);
    screen.note(&format!("idempotency-key: {key}"));
    key
}

/// Without an answer it is unknown whether the call took effect; under the same key that does not matter.
pub(super) fn with_key(failure: Failure, key: &str) -> Failure {
    failure.advise_retry(&format!("--key {key}"))
}

#[cfg(test)]
mod tests {
    use std::{future::ready, io};

    use super::*;

    #[tokio::test]
    async fn only_connection_errors_are_repeated() {
        let reset = io::Error::from(io::ErrorKind::ConnectionReset);
        for (status, is_repeated) in [
            (Status::from_error(Box::new(reset)), true),
            (Status::from_error(Box::new(TimeoutExpired(()))), false),
            (Status::unavailable("overloaded"), false),
        ] {
            let mut first = Some(status);
            let answer = reconnecting(|| ready(first.take().map_or(Ok(()), Err))).await;
            assert_eq!(answer.is_ok(), is_repeated, "{answer:?}");
        }
    }
}
