use std::fmt::Debug;
use std::time::Duration;

use crate::eventually::Pauses;

/// Only a service that does not recover reaches it.
const TIMEOUT: Duration = Duration::from_mins(2);

/// Repeats an idempotent `call` while it fails with a transient error, and returns its first other result. Panics with
/// the last error after two minutes, which grow with the load as in [`eventually`](crate::eventually()).
///
/// A service with the timeouts of production may reject any call on a busy machine, and expects its client to retry.
///
/// ```
/// # tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
/// let mut answers = [Err(503), Err(503), Err(404), Ok("never asked for")].into_iter();
/// let is_transient = |status: &u16| *status == 503;
/// let call = || std::future::ready(answers.next().unwrap());
/// assert_eq!(tercet_testbed::retry_transient(is_transient, call).await, Err(404));
/// # });
/// ```
pub async fn retry_transient<T, E: Debug, F: Future<Output = Result<T, E>>>(
    is_transient: impl Fn(&E) -> bool,
    mut call: impl FnMut() -> F,
) -> Result<T, E> {
    let mut pauses = Pauses::within(TIMEOUT);
    loop {
        let error = match call().await {
            Err(error) if is_transient(&error) => error,
            result => return result,
        };
        let is_in_time = pauses.wait().await;
        assert!(is_in_time, "still failing after {TIMEOUT:?}: {error:?}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    #[should_panic(expected = "still failing after 120s: \"later\"")]
    async fn timeout_shows_the_last_error() {
        let mut errors = ["first"].into_iter();
        let call = || std::future::ready(Err::<(), _>(errors.next().unwrap_or("later")));
        let _ = retry_transient(|_| true, call).await;
    }
}
