//! The inbox makes each event from Kafka take effect once.
//!
//! Kafka delivers an event again if its consumer has crashed before it committed the offset. So the event's ID is
//! inserted into the table `inbox_messages`, in the transaction of its effect, and a repeat finds that row. The SQL
//! is in `libs/inbox/src/dedupe.rs`.
//!
//! [`start`] gives each topic its handler. The participants' outcomes go through `saga/consumer.rs` to the saga engine,
//! which saves the inbox row with the saga's next state. This service's own events go to its webhooks.

use std::time::Duration;

use sqlx::PgPool;
use tercet_admin::Standing;
use tercet_inbox::{Consumer, ConsumerOptions, Envelope, HandleError, Handled, Handler, Health};
use tercet_model::{
    installation::{HEADER, Installation, is_foreign},
    server::{Published, latest_missing},
};
use tercet_order_model::{Service, pause};
use tercet_service_kit::{installation::Membership, startup::Startup};
use tokio::sync::watch;
use uuid::Uuid;

use crate::{
    app::{Consumers, back_office::webhooks::Webhooks},
    saga::Outcomes,
    settings::Settings,
};

/// A consumer group and its topics.
struct Subscription<H> {
    /// The services whose topics it reads.
    topics: Vec<Service>,
    handler: H,
    /// Its entry in `/readyz`, and its task.
    check: &'static str,
    task: &'static str,
    group: String,
    /// That of the handler's inbox rows.
    inbox_name: &'static str,
    concurrency_max: usize,
    /// Otherwise it only gets the dead letters that are redriven.
    is_read: bool,
    /// Whether it reads its topics from their beginning after a restore.
    rewinds: bool,
}

/// Skips the order events of other installations. Outcomes need no such filter: one for an unknown saga has no effect.
#[derive(Clone)]
struct OwnEvents<H> {
    installation: Uuid,
    handler: H,
}

impl<H: Handler> Handler for OwnEvents<H> {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        if is_foreign(envelope.header(HEADER), self.installation) {
            return Ok(Handled::Skipped);
        }
        self.handler.handle(envelope).await
    }

    fn ordering_key(envelope: &Envelope) -> &str {
        H::ordering_key(envelope)
    }
}

/// A copy has the identity of its original, and notices that one only after some seconds. Until then this holds back
/// the original's events. It does not skip them, because an operator may still declare them lost.
#[derive(Clone)]
struct NotTheOriginals<H> {
    pool: PgPool,
    standing: Standing,
    handler: H,
}

impl<H> NotTheOriginals<H> {
    async fn is_of_the_original(&self, envelope: &Envelope) -> sqlx::Result<bool> {
        if !*self.standing.may_be_a_copy.borrow() {
            return Ok(false);
        }
        let Some(event) = Published::from_headers(|name| envelope.header(name)) else {
            return Ok(false);
        };
        // Under the mark no offset is committed, and the events of the lost time must be delivered.
        if self.standing.membership.borrow().is_provisional {
            return match event.aggregate_id.parse() {
                Ok(id) => pause::is_placed_elsewhere(&self.pool, id).await,
                Err(_) => Ok(false),
            };
        }
        let (mut connection, events) = (self.pool.acquire().await?, [event]);
        Ok(latest_missing(&mut connection, &events).await?.is_some())
    }
}

impl<H: Handler> Handler for NotTheOriginals<H> {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        let is_elsewhere = self.is_of_the_original(&envelope).await;
        if is_elsewhere.map_err(|error| HandleError::Transient(error.into()))? {
            let id = envelope.aggregate_id().unwrap_or_default();
            let reason = format!(
                "the original of this database has placed or changed order {id}; see tercet explain staging"
            );
            return Err(HandleError::Transient(reason.into()));
        }
        self.handler.handle(envelope).await
    }

    fn ordering_key(envelope: &Envelope) -> &str {
        H::ordering_key(envelope)
    }
}

/// Starts the consumers, and returns their handlers by topic.
pub(crate) fn start(
    settings: &Settings,
    pool: &PgPool,
    installation: Installation,
    standing: &Standing,
    outcomes: Outcomes,
    webhooks: &Webhooks,
    startup: &mut Startup,
) -> Consumers {
    let mut consumers = Consumers::new(outcomes.clone());
    let replies = Subscription {
        topics: Service::participants().collect(),
        handler: outcomes,
        check: "inbox",
        task: "inbox",
        group: settings.consumer_group(),
        inbox_name: tercet_saga_postgres::INBOX_NAME,
        // More than there are connections, because outcomes that arrive together share a transaction: enough for the
        // batch that is being saved and the next one.
        concurrency_max: 256,
        is_read: true,
        // A saga asks again for an outcome that it lacks.
        rewinds: false,
    };
    let order_events = Subscription {
        topics: vec![Service::Order],
        handler: OwnEvents {
            installation: installation.id,
            handler: NotTheOriginals {
                pool: pool.clone(),
                standing: standing.clone(),
                handler: webhooks.clone(),
            },
        },
        check: "webhooks",
        task: "webhook-inbox",
        group: format!("{}.webhooks", settings.consumer_group()),
        inbox_name: crate::store::back_office::webhooks::CONSUMER,
        // The other connections are for orders.
        concurrency_max: 2,
        is_read: webhooks.has_subscribers,
        // The deliveries that were queued after the backup are lost, also those that no endpoint has got.
        rewinds: true,
    };

    let membership = &standing.membership;
    replies.start(settings, pool, membership, &mut consumers, startup);
    order_events.start(settings, pool, membership, &mut consumers, startup);
    consumers
}

impl<H: Handler + Clone> Subscription<H> {
    fn start(
        self,
        settings: &Settings,
        pool: &PgPool,
        membership: &watch::Receiver<Membership>,
        consumers: &mut Consumers,
        startup: &mut Startup,
    ) {
        let mut options = self.options(settings, startup);
        options.membership = Some(membership.clone());
        for topic in &options.topics {
            consumers.insert(topic.clone(), self.handler.clone());
        }
        if self.is_read {
            let mut consumer =
                Consumer::new(options, pool.clone(), self.handler).leave_group_on_shutdown();
            if self.rewinds {
                consumer = consumer.rewind_if_provisional();
            }
            startup.follow_optional(self.check, consumer.health(), Health::as_result);
            let run = consumer.run(startup.shutdown.intake());
            startup.tasks.intake(self.task, run);
        }
    }

    fn options(&self, settings: &Settings, startup: &Startup) -> ConsumerOptions {
        let topics = self
            .topics
            .iter()
            .map(|service| service.topic(&settings.topic_prefix));
        let mut options = ConsumerOptions::new(
            &settings.kafka_brokers,
            self.group.clone(),
            topics.collect::<Vec<_>>(),
            &settings.instance_id,
        );
        options.concurrency_max = self.concurrency_max;
        options.fetch_wait = Duration::from_millis(600);
        options.inbox_names = vec![self.inbox_name.to_owned()];
        options.keep = startup.retention.inbox;
        options.kafka = startup.security.kafka.clone();
        if let Some(timeout) = options.kafka.session_timeout() {
            options.session_timeout = timeout;
        }
        options
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Accept;

    impl Handler for Accept {
        fn handle(&self, _: Envelope) -> impl Future<Output = Result<Handled, HandleError>> + Send {
            std::future::ready(Ok(Handled::Done))
        }
    }

    fn event(header: &str, value: Uuid) -> Envelope {
        Envelope {
            topic: String::new(),
            partition: 0,
            offset: 0,
            key: Some("order".to_owned()),
            payload: Vec::new(),
            headers: [(header.to_owned(), value.to_string())].into(),
            is_redriven: false,
        }
    }

    #[tokio::test]
    async fn only_events_of_another_installation_are_skipped() {
        let [ours, other] = [1, 2].map(Uuid::from_u128);
        let filter = OwnEvents {
            installation: ours,
            handler: Accept,
        };
        for (envelope, expected) in [
            (event(HEADER, other), Handled::Skipped),
            (event(HEADER, ours), Handled::Done),
            (event("ce_id", other), Handled::Done),
        ] {
            assert_eq!(filter.handle(envelope).await.unwrap(), expected);
        }
    }

    #[test]
    fn filtered_webhooks_stay_ordered_by_their_order() {
        let envelope = event("ce_sagaid", Uuid::nil());
        assert_eq!(
            OwnEvents::<NotTheOriginals<Webhooks>>::ordering_key(&envelope),
            "order"
        );
    }
}
