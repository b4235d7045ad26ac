//! The inventory program owns the stock. Each command is one transaction, with
//! its guard, its work and its reply.

mod demand;
pub mod stock;

use anyhow::Result;
use futures::future::join;
use sqlx::PgPool;
use tonic::{Request, Status, service::Routes};

use crate::grpc::{Answer, parse_id};
use crate::proto::inventory_server::{Inventory, InventoryServer};
use crate::proto::{Ack, OrderId, ReserveRequest};
use crate::service::{INVENTORY, ORDER, Service};
use crate::{participant, polling::repeat, step::Step};

/// Runs the program until its shutdown.
pub async fn run() -> Result<()> {
    let service = Service::start(INVENTORY).await?;
    let db = &service.db;

    let sweeper = repeat(1, || stock::sweep(db));
    let demand = service.consume(ORDER, |event| demand::handle(db, event));

    let api = Routes::new(InventoryServer::new(Api { db: db.clone() }));
    service.serve(api, join(sweeper, demand)).await
}

struct Api {
    db: PgPool,
}

#[tonic::async_trait]
impl Inventory for Api {
    async fn reserve(&self, call: Request<ReserveRequest>) -> Answer<Ack> {
        let ReserveRequest { id, product, quantity } = call.into_inner();
        let id = parse_id(&id)?;
        if quantity <= 0 {
            return Err(Status::invalid_argument("quantity must be positive"));
        }

        participant::execute(&self.db, id, Step::Reserve, async |tx| {
            stock::reserve(tx, id, &product, quantity).await
        })
        .await
    }

    async fn release(&self, call: Request<OrderId>) -> Answer<Ack> {
        let id = parse_id(&call.get_ref().id)?;
        participant::undo(&self.db, id, Step::Release, Step::Reserve, async |tx| {
            stock::release(tx, id).await
        })
        .await
    }

    async fn ship(&self, call: Request<OrderId>) -> Answer<Ack> {
        let id = parse_id(&call.get_ref().id)?;
        participant::execute(&self.db, id, Step::Ship, async |tx| {
            stock::commit(tx, id).await
        })
        .await
    }
}
