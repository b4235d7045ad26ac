//! The embedded broker: librdkafka's mock cluster, which speaks the Kafka protocol on loopback.
//!
//! It keeps nothing on disk, holds at most 5 MB or 100,000 records in each partition and drops the oldest without
//! an error. It has no admin API (create topics, describe settings). The first join of a consumer group takes
//! about three seconds. It is for the demo; the guarantees are tested on real Kafka.

use std::{io, net::SocketAddr, time::Duration};

use anyhow::Context as _;
use rdkafka::{
    ClientConfig,
    consumer::{BaseConsumer, Consumer as _},
    mocking::MockCluster,
    producer::DefaultProducerContext,
};
use tercet_inspect::topics;
use tokio::{
    net::{TcpListener, TcpStream},
    task::JoinSet,
};

const BROKERS: i32 = 1;
const METADATA_TIMEOUT: Duration = Duration::from_secs(10);

/// Concurrent connections. Further ones are closed.
const CONNECTIONS_MAX: usize = 256;

/// Whether `brokers` is an embedded broker. Blocks.
///
/// # Errors
/// Cannot connect.
pub fn is_embedded(brokers: &str) -> anyhow::Result<bool> {
    let client: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", brokers)
        .create()?;
    let cluster = client.client().fetch_cluster_id(METADATA_TIMEOUT);
    let cluster = cluster.with_context(|| format!("cannot connect to Kafka at {brokers}"))?;
    Ok(cluster.starts_with(topics::EMBEDDED_CLUSTER_ID))
}

/// A running broker. It stops when this is dropped.
pub struct EmbeddedBroker {
    cluster: MockCluster<'static, DefaultProducerContext>,
    listener: TcpListener,
    address: SocketAddr,
}

impl std::fmt::Debug for EmbeddedBroker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EmbeddedBroker")
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}

impl EmbeddedBroker {
    /// Starts a broker on `port` (0: any free one), with the topics of each prefix.
    pub async fn start(port: u16, prefixes: &[String]) -> anyhow::Result<Self> {
        // It initialises OpenSSL, which must happen before the process's first client.
        drop(tercet_connect::kafka::KafkaSettings::default());
        let cluster = MockCluster::new(BROKERS).context("cannot start the embedded broker")?;
        for topic in prefixes.iter().flat_map(|prefix| topics::names(prefix)) {
            cluster
                .create_topic(&topic, topics::PARTITIONS, BROKERS)
                .with_context(|| format!("cannot create topic {topic}"))?;
        }
        let listener = TcpListener::bind(("127.0.0.1", port))
            .await
            .with_context(|| format!("cannot listen on 127.0.0.1:{port}"))?;
        let address = listener.local_addr()?;
        Ok(Self {
            cluster,
            listener,
            address,
        })
    }

    /// The address for clients.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Accepts clients until the returned future is dropped.
    ///
    /// The cluster listens on a port of its own choice, which is in every metadata response. So this only forwards
    /// the first connection of each client.
    pub async fn serve(&self) -> io::Result<()> {
        let cluster = self.cluster.bootstrap_servers();
        let mut connections = JoinSet::new();
        loop {
            let (client, _) = self.listener.accept().await?;
            while connections.try_join_next().is_some() {}
            if connections.len() >= CONNECTIONS_MAX {
                continue;
            }
            connections.spawn(forward(client, cluster.clone()));
        }
    }
}

async fn forward(mut client: TcpStream, cluster: String) {
    // Either side may close the connection. The client then reconnects.
    if let Ok(mut broker) = TcpStream::connect(cluster).await {
        let _ = tokio::io::copy_bidirectional(&mut client, &mut broker).await;
    }
}

#[cfg(test)]
mod tests {
    use rdkafka::producer::{FutureProducer, FutureRecord};

    use super::*;

    #[tokio::test]
    async fn client_publishes_through_the_given_port() {
        let broker = EmbeddedBroker::start(0, &["t".to_owned()]).await.unwrap();
        let producer: FutureProducer = ClientConfig::new()
            .set("bootstrap.servers", broker.address().to_string())
            .set("enable.idempotence", "true")
            .create()
            .unwrap();
        let record = FutureRecord::to("t.order.events.v1")
            .key("order-1")
            .payload("{}");
        let sent = producer.send(record, Duration::from_secs(10));
        tokio::select! {
            ended = broker.serve() => panic!("the broker stopped: {ended:?}"),
            sent = sent => assert!(sent.unwrap().partition < topics::PARTITIONS),
        }
    }
}
