//! A client that only finds out who else uses a group or a topic.

use std::{
    error::Error,
    io::ErrorKind,
    net::{TcpStream, ToSocketAddrs as _},
    time::Duration,
};

use rdkafka::{
    ClientConfig, ClientContext,
    client::OAuthToken,
    config::RDKafkaLogLevel,
    consumer::{BaseConsumer, Consumer as _, ConsumerContext, Rebalance},
    error::{KafkaError, KafkaResult},
};
use tokio::sync::oneshot;

use super::{KafkaSettings, Tokens};

const REFUSES_WITHIN: Duration = Duration::from_millis(200);

pub(super) type Observer = BaseConsumer<Context>;

pub(super) struct Context(Tokens);

impl KafkaSettings {
    /// It commits no offset and creates no topic.
    pub(super) fn observer_config(&self, brokers: &str, group: &str) -> ClientConfig {
        let mut config = self.client_config(brokers);
        config
            .set("group.id", group)
            .set("enable.auto.commit", "false")
            .set("auto.offset.reset", "latest")
            .set("allow.auto.create.topics", "false")
            .set("reconnect.backoff.max.ms", "1000")
            .set_log_level(RDKafkaLogLevel::Emerg);
        config
    }

    pub(super) fn observer(&self, config: &ClientConfig) -> KafkaResult<Observer> {
        let observer: Observer = config.create_with_context(Context(self.tokens()))?;
        self.tokens.provide(&observer);
        Ok(observer)
    }

    /// Runs `query` with a new client. Returns `None` immediately if all brokers refuse the connection.
    pub(super) async fn observe<T: Send + 'static>(
        &self,
        config: ClientConfig,
        query: impl FnOnce(&Observer) -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let settings = self.clone();
        let (sender, receiver) = oneshot::channel();
        // Not `spawn_blocking`, because the runtime's shutdown would wait for Kafka.
        std::thread::Builder::new()
            .name("kafka-observer".to_owned())
            .spawn(move || {
                let brokers = config.get("bootstrap.servers").unwrap_or_default();
                if !brokers.split(',').all(refuses_connections)
                    && let Ok(observer) = settings.observer(&config)
                {
                    // Before the client is closed, which can be slow.
                    let _ = sender.send(query(&observer));
                }
            })
            .ok()?;
        receiver.await.ok().flatten()
    }
}

/// librdkafka would retry such a broker until the request's timeout.
fn refuses_connections(broker: &str) -> bool {
    broker.trim().to_socket_addrs().is_ok_and(|mut addresses| {
        addresses.all(|address| {
            TcpStream::connect_timeout(&address, REFUSES_WITHIN)
                .is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
        })
    })
}

impl ClientContext for Context {
    const ENABLE_REFRESH_OAUTH_TOKEN: bool = true;

    fn generate_oauth_token(&self, config: Option<&str>) -> Result<OAuthToken, Box<dyn Error>> {
        self.0.generate_oauth_token(config)
    }

    /// Logs nothing: the process's other clients report an outage, and this one's ACLs are optional.
    fn error(&self, _error: KafkaError, _reason: &str) {}
}

impl ConsumerContext for Context {
    /// It joins a group only to be listed, so it needs no records.
    fn post_rebalance(&self, consumer: &BaseConsumer<Self>, rebalance: &Rebalance<'_>) {
        if let Rebalance::Assign(partitions) = rebalance
            && let Err(error) = consumer.pause(partitions)
        {
            tracing::debug!(%error, "cannot pause partitions");
        }
    }
}
