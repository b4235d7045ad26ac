//! Why an order is where it is: one sentence, the evidence, and what happens next.
//!
//! [`gather`](gather()) reads the [`Facts`]: all the I/O. `diagnose` is a pure function of them:
//! all the rules. The [`Report`] prints its [`Diagnosis`]. The causes are in [`Cause`] and in docs/operate/why.md; a
//! test compares the two.

mod cause;
mod causes;
pub(crate) mod facts;
mod gather;
mod report;
mod words;

use tercet_order_model::archive::Tombstone;
use tokio::time::{Instant, timeout_at};

pub use cause::Cause;
pub(crate) use causes::diagnose;
pub use facts::Facts;
pub(crate) use gather::READ_WITHIN;
pub use gather::gather;
pub use report::Diagnosis;
pub use report::{Evidence, Report, draw_body};
pub use tercet_client::id_forms as id;

use crate::endpoints::Endpoints;

/// Reads everything about `id`, and says why.
pub async fn why(endpoints: &Endpoints, id: &str) -> Report {
    why_with_archive(endpoints, id).await.0
}

/// Like [`why`], and also returns the order's tombstone if it is archived.
pub async fn why_with_archive(endpoints: &Endpoints, id: &str) -> (Report, Option<Tombstone>) {
    let began = Instant::now();
    // Boxed, because it is large.
    let (facts, (tombstone, sold)) = Box::pin(gather::gather_with_archive(endpoints, id)).await;
    let mut diagnosis = match &tombstone {
        Some(tombstone) => causes::diagnose_archived(&facts, tombstone),
        None => diagnose(&facts),
    };
    if let Some((order, sold)) = facts.order().zip(sold) {
        causes::add_after_sale(&mut diagnosis, order, &sold.after_sale);
    }
    let is_finished = tombstone.is_some() || facts.saga().is_some_and(|saga| !saga.is_live());
    if !(is_finished && diagnosis.cause.is_normal()) {
        let is_unexplained = matches!(
            diagnosis.cause,
            Cause::Unexplained | Cause::EngineStalled | Cause::NoAck
        );
        let stall = Box::pin(gather::stall(endpoints, &facts, is_unexplained));
        if let Ok(Some((service, cause, fault))) = timeout_at(began + READ_WITHIN, stall).await {
            causes::add_stall(&mut diagnosis, service, cause, fault);
        }
    }
    // Only these two say that the money is right.
    if matches!(diagnosis.cause, Cause::Confirmed | Cause::Cancelled)
        && let Some(payment) = facts.payment().filter(|it| it.captured_minor > 0)
    {
        let search = gather::extra_charges(endpoints, payment.id, began + READ_WITHIN).await;
        causes::add_extra_charges(&mut diagnosis, search);
    }
    (
        Report::new(diagnosis, began.elapsed(), READ_WITHIN),
        tombstone,
    )
}
