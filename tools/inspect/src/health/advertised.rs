//! A client uses the configured address only to ask for the brokers. All else goes to the addresses in that answer.

use std::time::Duration;

use futures::future::select_ok;
use rdkafka::metadata::Metadata;
use tercet_client::probe::connect;

const REMEDY: &str =
    "correct the broker's advertised.listeners, or use a listener for this network";

/// As `host:port`.
pub(crate) fn addresses(metadata: &Metadata) -> Vec<String> {
    let brokers = metadata.brokers().iter();
    let addresses = brokers.map(|it| match it.host().trim_matches(['[', ']']) {
        host if host.contains(':') => format!("[{host}]:{}", it.port()),
        host => format!("{host}:{}", it.port()),
    });
    addresses.collect()
}

/// Fails if none of the `addresses` that `brokers` has advertised accepts a connection. Some may be restarting.
pub(crate) async fn reach(
    brokers: &str,
    addresses: &[String],
    within: Duration,
) -> Result<(), String> {
    let has_answered = addresses.iter().any(|it| it == brokers);
    if has_answered || addresses.is_empty() {
        return Ok(());
    }
    let attempts: Vec<_> = addresses
        .iter()
        .map(|it| Box::pin(connect(it, within)))
        .collect();
    select_ok(attempts).await.map(drop).map_err(|_| {
        let addresses = addresses.join(", ");
        format!("{brokers} advertises {addresses}, which cannot be reached from here; {REMEDY}")
    })
}

/// The finding and the remedy, if this error is from [`reach`].
pub(crate) fn split_error(why: &str) -> Option<(&str, &str)> {
    why.split_once("; ").filter(|(_, remedy)| *remedy == REMEDY)
}
