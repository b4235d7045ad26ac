//! Stops a batch's Kafka, or makes its order service lag.

use std::sync::Arc;

use rdkafka::{
    ClientConfig,
    consumer::{Consumer as _, StreamConsumer},
};
use tercet_order_model::Service;
use tercet_testbed::{eventually, local::LocalKafka};
use tokio::task::JoinSet;

use super::history::Trouble;
use crate::fixture::{FINISHES_WITHIN, Fixture};

pub(super) enum Disturber {
    None,
    /// The batch's own.
    Kafka(Box<LocalKafka>),
    /// A member of the service's consumer group that commits nothing, so the events of its partitions wait.
    Member(JoinSet<()>),
}

impl Disturber {
    pub(super) async fn new(trouble: Option<Trouble>) -> Self {
        match trouble {
            None => Self::None,
            Some(Trouble::KafkaIsDown) => Self::Kafka(Box::new(LocalKafka::start().await.unwrap())),
            Some(Trouble::ConsumerLags) => Self::Member(JoinSet::new()),
        }
    }

    pub(super) async fn begin(&mut self, fixture: &Fixture) {
        match self {
            Self::None => {}
            Self::Kafka(kafka) => kafka.kill(),
            Self::Member(task) => {
                let member = Arc::new(join_group(fixture));
                let reader = Arc::clone(&member);
                task.spawn(async move {
                    loop {
                        drop(reader.recv().await);
                    }
                });
                eventually("the member has partitions", FINISHES_WITHIN, async || {
                    (member.assignment().ok()?.count() > 0).then_some(())
                })
                .await;
            }
        }
    }

    pub(super) async fn end_outage(&mut self) {
        if let Self::Kafka(kafka) = self {
            kafka.resume().await.unwrap();
        }
    }

    pub(super) async fn end_lag(&mut self) {
        if let Self::Member(task) = self {
            task.shutdown().await;
        }
    }
}

fn join_group(fixture: &Fixture) -> StreamConsumer {
    let prefix = fixture.stack.topic_prefix();
    let member: StreamConsumer = ClientConfig::new()
        .set("bootstrap.servers", fixture.stack.brokers())
        .set("group.id", format!("{prefix}.order-service"))
        .set("group.protocol", "classic")
        .set("partition.assignment.strategy", "cooperative-sticky")
        .set("heartbeat.interval.ms", "500")
        .set("enable.auto.commit", "false")
        .create()
        .unwrap();
    member
        .subscribe(&[&Service::Payment.topic(prefix)])
        .unwrap();
    member
}
