//! What the use cases work with.

use sqlx::PgPool;
use tercet_outbox::Wake;
use tercet_saga_postgres::Engine;
use tercet_service_kit::client::Peer;

use super::{Consumers, Watchers};
use crate::saga::Lifetimes;

#[derive(Debug)]
pub(crate) struct Context {
    /// Connected as the restricted role.
    pub(crate) pool: PgPool,
    pub(crate) engine: Engine,
    /// Wakes the outbox relay after a commit.
    pub(crate) wake: Wake,
    pub(crate) order_topic: String,
    pub(crate) consumers: Consumers,
    pub(crate) watchers: Watchers,
    /// Without it, no challenge can be read.
    pub(crate) payment: Option<Peer>,
    /// Without it, products and quotes do not show the stock.
    pub(crate) inventory: Option<Peer>,
    pub(crate) lifetimes: Lifetimes,
    /// For how long a customer may cancel a confirmed order.
    pub(crate) cancel_hours: u32,
    /// A customer may neither place an order nor drop its lines.
    pub(crate) restricts_customers: bool,
}
