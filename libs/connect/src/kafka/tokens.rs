//! OAUTHBEARER: librdkafka asks for a token by an event, which a client gets when it is polled.

use std::{
    error::Error,
    time::{Duration, Instant, UNIX_EPOCH},
};

use rdkafka::{
    ClientConfig, ClientContext,
    client::OAuthToken,
    consumer::{BaseConsumer, Consumer as _, ConsumerContext},
    error::KafkaResult,
};
use secrecy::ExposeSecret as _;

use super::KafkaSettings;
use crate::oidc::ClientCredentials;

pub(super) const POLL: Duration = Duration::from_millis(10);

/// The context of a client, which provides its tokens. A context of your own passes the callback on to it.
#[derive(Debug, Clone, Default)]
pub struct Tokens(pub(super) Option<ClientCredentials>);

/// A consumer that works with every SASL mechanism.
pub type KafkaConsumer = BaseConsumer<Tokens>;

impl KafkaSettings {
    /// The source of tokens for OAUTHBEARER.
    pub fn tokens(&self) -> Tokens {
        self.tokens.clone()
    }

    /// Creates a consumer from a [`client_config`](Self::client_config). With OAUTHBEARER, it blocks until the first
    /// request for a token has ended.
    pub fn consumer(&self, config: &ClientConfig) -> KafkaResult<KafkaConsumer> {
        let consumer = config.create_with_context(self.tokens())?;
        Tokens::renew(&consumer);
        Ok(consumer)
    }
}

impl Tokens {
    /// Gives a new token to a consumer that has no partitions and is never polled otherwise, if one is due.
    pub fn renew(consumer: &KafkaConsumer) {
        consumer.context().provide(consumer);
    }

    /// Like [`renew`](Self::renew), for a context that passes the callback on to these tokens.
    pub(super) fn provide<C: ConsumerContext>(&self, consumer: &BaseConsumer<C>) {
        if self.0.is_some() {
            while consumer.poll(POLL).is_some() {}
        }
    }

    /// `None` with another mechanism. The first call blocks for the first request.
    pub(super) fn current(&self) -> Option<Result<OAuthToken, String>> {
        let client = self.0.as_ref()?;
        client.tokens().wait_for_first();
        Some(client.token().map(|token| {
            // librdkafka compares it with this machine's clock.
            let now = UNIX_EPOCH.elapsed().unwrap_or_default();
            let expiry = now + token.expires_at.saturating_duration_since(Instant::now());
            OAuthToken {
                token: token.text.expose_secret().to_owned(),
                principal_name: client.id().to_owned(),
                lifetime_ms: expiry.as_millis().try_into().unwrap_or(i64::MAX),
            }
        }))
    }
}

impl ClientContext for Tokens {
    const ENABLE_REFRESH_OAUTH_TOKEN: bool = true;

    fn generate_oauth_token(&self, _config: Option<&str>) -> Result<OAuthToken, Box<dyn Error>> {
        Ok(self.current().ok_or("there are no client credentials")??)
    }
}

impl ConsumerContext for Tokens {}
