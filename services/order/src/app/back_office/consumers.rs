//! The handler of each topic. A redriven dead letter must reach the one of its topic: another would skip it, and so
//! close it.

use std::{collections::BTreeMap, fmt, sync::Arc};

use futures::future::BoxFuture;
use tercet_inbox::{Envelope, HandleError, Handled, Handler};

use crate::saga::{Outcomes, PaymentReports};

/// A [`Handler`] without its type.
type Handle = dyn Fn(Envelope) -> BoxFuture<'static, Result<Handled, HandleError>> + Send + Sync;

#[derive(Clone)]
pub(crate) struct Consumers {
    by_topic: BTreeMap<String, Arc<Handle>>,
    /// For a dead letter from before a change of the topics' prefix.
    other_topics: Outcomes,
}

impl Consumers {
    pub(crate) fn new(other_topics: Outcomes) -> Self {
        Self {
            by_topic: BTreeMap::new(),
            other_topics,
        }
    }

    /// The handler of a payment's sums, for those that do not come by Kafka.
    pub(in crate::app) fn payment_reports(&self) -> &PaymentReports {
        &self.other_topics.reports
    }

    pub(crate) fn insert(&mut self, topic: String, handler: impl Handler + Clone) {
        let handle: Arc<Handle> = Arc::new(move |envelope| {
            let handler = handler.clone();
            Box::pin(async move { handler.handle(envelope).await })
        });
        self.by_topic.insert(topic, handle);
    }
}

impl Handler for Consumers {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        match self.by_topic.get(&envelope.topic) {
            Some(handle) => handle(envelope).await,
            None => self.other_topics.handle(envelope).await,
        }
    }
}

impl fmt::Debug for Consumers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.by_topic.keys()).finish()
    }
}
