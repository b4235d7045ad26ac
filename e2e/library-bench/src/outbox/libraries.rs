//! The relay and the inbox's consumer, with their default options.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use sqlx::PgPool;
use tercet_inbox::{Consumer, ConsumerOptions, Envelope, HandleError, Handled, Handler};
use tercet_outbox::{KafkaPublisher, PublishError, Publisher, Record, Relay};
use uuid::Uuid;

use super::{
    Shape,
    backlog::Backlog,
    meter::{Figures, Meter},
};

const DELIVERY_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) async fn relay(backlog: &Backlog, meter: Arc<Meter>) -> crate::Result<Figures> {
    let kafka = KafkaPublisher::new(&backlog.brokers, "bench", DELIVERY_TIMEOUT)?;
    // Connects before the clock starts.
    let first = Record {
        topic: backlog.topic.clone(),
        key: "first".to_owned(),
        payload: Vec::new(),
        headers: BTreeMap::new(),
    };
    kafka.publish(first).await?;
    let publisher = Counted {
        kafka,
        meter: meter.clone(),
    };
    let (relay, _wake) = Relay::new(&backlog.pool, publisher, backlog.options.clone())?;
    let work = async {
        Box::pin(relay.run(meter.stop.clone())).await;
        crate::Result::Ok(())
    };
    meter.measure(work).await
}

struct Counted {
    kafka: KafkaPublisher,
    meter: Arc<Meter>,
}

impl Publisher for Counted {
    async fn publish(&self, record: Record) -> Result<(), PublishError> {
        self.meter.begin_event();
        self.kafka.publish(record).await?;
        self.meter.finish_event();
        Ok(())
    }

    async fn rebuild(&self) -> Result<(), PublishError> {
        self.kafka.rebuild().await
    }

    async fn reach(&self) -> Result<(), PublishError> {
        self.kafka.reach().await
    }

    fn delivery_timeout(&self) -> Duration {
        self.kafka.delivery_timeout()
    }
}

pub(super) async fn consume(backlog: &Backlog, meter: Arc<Meter>) -> crate::Result<Figures> {
    // A new group reads the topic from its beginning.
    let group = Uuid::now_v7().to_string();
    let options = ConsumerOptions::new(
        &backlog.brokers,
        group,
        vec![backlog.topic.clone()],
        "bench",
    );
    let handler = Recorder {
        pool: backlog.pool.clone(),
        rejects: backlog.shape == Shape::InboxDead,
        meter: meter.clone(),
    };
    let consumer = Consumer::new(options, backlog.pool.clone(), handler);
    let work = async { crate::Result::Ok(Box::pin(consumer.run(meter.stop.clone())).await?) };
    meter.measure(work).await
}

struct Recorder {
    pool: PgPool,
    rejects: bool,
    meter: Arc<Meter>,
}

impl Recorder {
    async fn record(&self, id: Uuid) -> crate::Result {
        let mut tx = self.pool.begin().await?;
        let _seen = tercet_inbox::record(&mut tx, "bench", id).await?;
        Ok(tx.commit().await?)
    }
}

impl Handler for Recorder {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        // The record with which the producer connected has no id.
        let Some(id) = envelope.ce_id() else {
            return Ok(Handled::Skipped);
        };
        self.meter.begin_event();
        let result = if self.rejects {
            Err(HandleError::Poison("to measure it".into()))
        } else {
            self.record(id).await.map_err(HandleError::Transient)?;
            Ok(Handled::Done)
        };
        self.meter.finish_event();
        result
    }
}
