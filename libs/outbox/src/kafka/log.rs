//! The callbacks of a publisher's clients.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use rdkafka::{
    ClientContext,
    client::OAuthToken,
    config::RDKafkaLogLevel,
    error::{KafkaError, RDKafkaErrorCode},
    message::Message as _,
    producer::{DeliveryResult, ProducerContext},
};
use tercet_connect::kafka::{LogLimit, Tokens};
use tokio::sync::oneshot;

/// Passes librdkafka's log to `tracing` and its reports to their records, and answers its requests for a token.
#[derive(Debug, Clone, Default)]
pub(super) struct Log {
    /// Whether a broker was connected, and not all have been reported as down since.
    pub(super) connected: Arc<AtomicBool>,
    /// For connection failures, which librdkafka logs many times a second.
    pub(super) failures: LogLimit,
    pub(super) tokens: Tokens,
}

impl ProducerContext for Log {
    /// Takes the record's offset.
    type DeliveryOpaque = Box<oneshot::Sender<Result<i64, KafkaError>>>;

    fn delivery(&self, report: &DeliveryResult<'_>, sender: Self::DeliveryOpaque) {
        let _ = sender.send(match report {
            Ok(message) => Ok(message.offset()),
            Err((error, _)) => Err(error.clone()),
        });
    }
}

impl ClientContext for Log {
    const ENABLE_REFRESH_OAUTH_TOKEN: bool = true;

    fn generate_oauth_token(
        &self,
        config: Option<&str>,
    ) -> Result<OAuthToken, Box<dyn std::error::Error>> {
        self.tokens.generate_oauth_token(config)
    }

    fn log(&self, level: RDKafkaLogLevel, facility: &str, message: &str) {
        if self.failures.should_warn(level, facility) {
            tracing::warn!(facility, "kafka producer: {message}");
        } else {
            tracing::debug!(facility, "kafka producer: {message}");
        }
    }

    fn error(&self, error: KafkaError, reason: &str) {
        // Reported at each attempt to connect, many times a second. `log` has the reason.
        match error.rdkafka_error_code() {
            Some(RDKafkaErrorCode::AllBrokersDown) => {
                self.connected.store(false, Ordering::Relaxed);
            }
            Some(
                RDKafkaErrorCode::BrokerTransportFailure
                | RDKafkaErrorCode::Authentication
                | RDKafkaErrorCode::SSL,
            ) => {}
            _ => tracing::warn!(%error, "kafka producer: {reason}"),
        }
    }
}
