//! The payment program moves the money. The card processor can take longer than a
//! call should, so a charge or a refund is saved as a job, and done by a worker.

pub mod charge;
pub mod invoices;
mod jobs;
pub mod points;
pub mod processor;
pub mod refund;

use anyhow::Result;
use futures::future::join;
use sqlx::PgPool;
use tonic::{Request, Response, service::Routes};

use self::{jobs::Job, processor::Processor};
use crate::grpc::{Answer, parse_id, unavailable};
use crate::proto::payment_server::{Payment, PaymentServer};
use crate::proto::{Ack, ChargeRequest, OrderId};
use crate::service::{ORDER, PAYMENT, Service, variable};
use crate::{participant, polling::repeat, step::Step};

/// How many calls to the card processor can be on their way.
const WORKERS: usize = 10;

/// Runs the program until its shutdown.
pub async fn run() -> Result<()> {
    let service = Service::start(PAYMENT).await?;
    let db = &service.db;
    let processor =
        Processor::new(variable("PROCESSOR_URL")?, variable("PROCESSOR_SECRET")?)?;

    let workers = repeat(WORKERS, || jobs::pass(db, &processor));
    let points = service.consume(ORDER, |event| points::handle(db, event));

    let api = Routes::new(PaymentServer::new(Api { db: db.clone() }));
    service.serve(api, join(workers, points)).await
}

struct Api {
    db: PgPool,
}

#[tonic::async_trait]
impl Payment for Api {
    async fn charge(&self, call: Request<ChargeRequest>) -> Answer<Ack> {
        let ChargeRequest { id, card, cents } = call.into_inner();
        let job = Job::Charge { card, cents };
        jobs::save(&self.db, parse_id(&id)?, job).await.map_err(unavailable)?;
        Ok(Response::new(Ack {}))
    }

    async fn refund(&self, call: Request<OrderId>) -> Answer<Ack> {
        let id = parse_id(&call.get_ref().id)?;
        jobs::save(&self.db, id, Job::Refund).await.map_err(unavailable)?;
        Ok(Response::new(Ack {}))
    }

    async fn invoice(&self, call: Request<OrderId>) -> Answer<Ack> {
        let id = parse_id(&call.get_ref().id)?;
        participant::execute(&self.db, id, Step::Invoice, async |tx| {
            invoices::issue(tx, id).await
        })
        .await
    }
}
