//! The calls after the sale that need no saga: the warehouse's, and the link of a return. Each decides on the locked
//! row, as a cancel does: whichever comes second sees the other.

use tercet_crash_point::durable;
use uuid::Uuid;

use crate::{
    app::{App, Asker},
    domain::{LinkRequest, OrderId, Report},
    error::Error,
    saga::{after_sale::balance, local_steps::change_sale},
    store::orders,
};

#[derive(Clone, Debug)]
pub(crate) enum Shipping {
    Claim {
        packer: String,
        accepts_withdrawn: bool,
    },
    Release {
        packer: String,
    },
    Report(Report),
    Link(LinkRequest),
}

impl App {
    /// Returns whether anything has changed.
    pub(crate) async fn ship_order(
        &self,
        id: OrderId,
        request: Shipping,
        asker: Asker,
    ) -> Result<bool, Error> {
        self.run_to_completion(|app| async move { app.ship(id, &request, &asker).await })
            .await
    }

    async fn ship(&self, id: OrderId, request: &Shipping, asker: &Asker) -> Result<bool, Error> {
        if matches!(request, Shipping::Claim { .. }) {
            self.refresh_payment(id, asker).await?;
        }
        let mut tx = self.pool.begin().await?;
        asker.check_recovered(&mut tx, id).await?;
        let mut order = orders::lock(&mut tx, id).await?;
        let withdrawn = order.after_sale.unaccounted_minor();
        let (action, changes) = match request {
            Shipping::Claim {
                packer,
                accepts_withdrawn,
            } => ("CLAIM_ORDER", order.claim(packer, *accepts_withdrawn)?),
            Shipping::Release { packer } => {
                let packer = (!asker.is_operator()).then_some(packer.as_str());
                ("RELEASE_CLAIM", order.release(packer)?)
            }
            Shipping::Report(report) => ("REPORT_SHIPMENT", order.report(report)?),
            Shipping::Link(link) => ("LINK_RETURN", order.link(link)?),
        };
        if changes.is_empty() {
            return Ok(false);
        }
        for change in changes {
            change_sale(&mut tx, &mut order, change, &self.order_topic).await?;
        }
        balance::publish(
            &mut tx,
            &order,
            withdrawn,
            Uuid::now_v7(),
            &self.order_topic,
        )
        .await?;
        let detail = order.after_sale.phrases(&order.units()).join("; ");
        asker.record(&mut tx, action, id, &detail).await?;
        durable("order.ship", tx.commit()).await?;
        self.wake.notify();
        Ok(true)
    }
}
