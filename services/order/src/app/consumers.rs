//! Passes a redriven dead letter to the consumer of its topic. The other one would skip it, and so close it.

use std::{fmt, sync::Arc};

use futures::future::BoxFuture;
use tercet_inbox::{Envelope, HandleError, Handled, Handler};

use super::App;

type Handle = dyn Fn(Envelope) -> BoxFuture<'static, Result<Handled, HandleError>> + Send + Sync;

/// The handler of the order topic, without its type: that is in `operations`, which imports `app`.
#[derive(Clone)]
pub(super) struct OrderEvents(Arc<Handle>);

impl fmt::Debug for OrderEvents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OrderEvents")
    }
}

impl App {
    pub(crate) fn with_order_events(mut self, handler: impl Handler + Clone) -> Self {
        self.order_events = Some(OrderEvents(Arc::new(move |envelope| {
            let handler = handler.clone();
            Box::pin(async move { handler.handle(envelope).await })
        })));
        self
    }
}

pub(crate) struct Consumers(pub(crate) App);

impl Handler for Consumers {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        match &self.0.order_events {
            Some(OrderEvents(handle)) if envelope.topic == self.0.order_topic => {
                handle(envelope).await
            }
            _ => self.0.outcomes().handle(envelope).await,
        }
    }
}
