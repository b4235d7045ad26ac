//! `tercet topic`: create.

use std::time::Duration;

use clap::Subcommand;
use serde::Serialize;
use tercet_client::{failure::Failure, screen::Screen};
use tercet_inspect::topics;

#[derive(Debug, Subcommand)]
pub enum Topic {
    /// Create the services' topics on a Kafka, unless they exist
    Create {
        /// Kafka; it may still be starting
        #[arg(long, value_name = "HOST:PORT")]
        #[arg(env = "KAFKA_BROKERS", default_value = "127.0.0.1:19092")]
        brokers: String,
        /// The first part of the topics' names
        #[arg(long, value_name = "PREFIX")]
        #[arg(env = "TOPIC_PREFIX", default_value = "tercet")]
        topic_prefix: String,
        /// Partitions of each new topic: so many instances of order-service can read it
        #[arg(long, value_name = "N", default_value_t = topics::DEFAULT_PARTITIONS)]
        #[arg(value_parser = clap::value_parser!(i32).range(1..=1000))]
        partitions: i32,
        /// Copies of each partition; it waits for so many brokers [default: one for each broker up to 3, and at least the cluster's default]
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
        replicas: Option<i16>,
        /// Copies that must have an event before it counts as published [default: 2 or the cluster's higher default, at most --replicas]
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
        min_insync_replicas: Option<i16>,
        /// How long to wait for Kafka at most
        #[arg(long, value_name = "SECONDS", default_value_t = 600)]
        #[arg(value_parser = clap::value_parser!(u64).range(1..=600))]
        wait: u64,
    },
}

#[derive(Debug, Serialize)]
struct Created {
    topics: Vec<String>,
}

impl Topic {
    pub async fn run(self, screen: &Screen) -> Result<(), Failure> {
        let Self::Create {
            brokers,
            topic_prefix,
            partitions,
            replicas,
            min_insync_replicas,
            wait,
        } = self;
        if replicas.is_some() && min_insync_replicas > replicas {
            return Err(Failure::usage(
                "--min-insync-replicas is more than --replicas: no event could be published",
            ));
        }
        let mut layout = topics::Layout::new(partitions);
        (layout.replicas, layout.min_insync_replicas) = (replicas, min_insync_replicas);
        let progress = screen.progress(&format!("waiting for Kafka at {brokers}"));
        let wait = Duration::from_secs(wait);
        let created = topics::create_missing_as(&brokers, &topic_prefix, layout, wait).await;
        drop(progress);
        created.map_err(Failure::unreachable)?;
        let created = Created {
            topics: topics::names(&topic_prefix).into(),
        };
        screen.one(&created, |created, _| created.topics.join("\n"));
        Ok(())
    }
}
