//! The order program takes orders, and runs a saga for each.

mod api;
mod commands;
pub mod idempotency;
pub mod orders;
pub mod plan;
mod prices;
pub mod saga;

use anyhow::Result;
use futures::future::{join, join_all};
use serde_json::json;
use sqlx::{PgPool, PgTransaction};
use tonic::service::Routes;
use uuid::Uuid;

use self::{api::Api, commands::Participants, idempotency::Keyed, orders::Order};
use crate::proto::orders_server::OrdersServer;
use crate::service::{ORDER, PARTICIPANTS, Service};
use crate::{
    crash::crash_point, inbox, outbox::Event, polling::repeat, step::Reply,
};

/// How many commands can be on their way.
const SENDERS: usize = 4;

/// Runs the program until its shutdown.
pub async fn run() -> Result<()> {
    let service = Service::start(ORDER).await?;
    let db = &service.db;
    let participants = Participants::new()?;

    let send = |command| participants.clone().send(command);
    let commands = repeat(SENDERS, || saga::pass(db, send));
    let replies = join_all(PARTICIPANTS.iter().map(|&participant| {
        service.consume(participant, |event| handle_reply(db, event))
    }));

    let api = Routes::new(OrdersServer::new(Api { db: db.clone() }));
    service.serve(api, join(commands, replies)).await
}

/// Commits the key, the order, its event and its saga together.
pub async fn place(db: &PgPool, key: &str, order: &Order) -> Result<Keyed<Uuid>> {
    // Two customers may choose the same key.
    let scope = format!("place:{}", order.customer);
    let request = json!(order);

    idempotency::once(db, &scope, key, &request, async |tx| {
        // Only the first request is priced, so a new price changes no repeat.
        let cents = prices::total(tx, order).await?;
        let (id, order) = (Uuid::now_v7(), Order { cents, ..order.clone() });
        orders::insert(tx, id, &order).await?;
        saga::start(tx, id, &json!(order)).await?;
        Ok(id)
    })
    .await
}

async fn handle_reply(db: &PgPool, event: Event) -> Result<()> {
    if event.name != Reply::EVENT {
        return Ok(());
    }
    // A reply to a newer program's step is a dead letter. Its saga asks again.
    let reply = serde_json::from_value(event.payload)?;
    inbox::once(db, "saga", event.id, async |tx| advance(tx, reply).await).await
}

/// Applies a reply. An ended saga has no timer to retry with, so its order ends in
/// the same commit.
pub async fn advance(tx: &mut PgTransaction<'_>, reply: Reply) -> Result<()> {
    if let Some(end) = saga::apply(tx, reply).await? {
        orders::finish(tx, reply.saga, end).await?;
        crash_point("saga.finished");
    }
    Ok(())
}
