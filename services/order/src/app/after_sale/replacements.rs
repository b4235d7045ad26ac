//! What placing a replacement adds to placing an order.
//!
//! The original's money pays for it, so that order must not be cancelled meanwhile. The transaction locks the original
//! and records the replacement there: of a cancel and a replacement, whichever comes second sees the other.

use std::collections::HashMap;

use sqlx::PgConnection;
use tercet_idempotency::Key;
use tercet_outbox::Appended;

use crate::{
    app::place_request::Request,
    domain::{Order, OrderId},
    error::Error,
    saga::after_sale::balance::tell_original,
    store::orders,
};

/// The orders that the requests of one transaction replace.
#[derive(Default)]
pub(in crate::app) struct Originals {
    locked: HashMap<OrderId, Order>,
    refused: HashMap<Key, Error>,
}

impl Originals {
    /// Returns a new order, unless it is a replacement that is refused. Those admitted before it count for the limit.
    pub(in crate::app) fn admit(&mut self, key: &Key, order: Order) -> Result<Order, Error> {
        if let Some(refusal) = self.refused.remove(key) {
            return Err(refusal);
        }
        if let Some(id) = order.replaces_order_id {
            let original = self.locked.get_mut(&id).ok_or(Error::OrderNotFound(id))?;
            original.add_replacement(&order)?;
        }
        Ok(order)
    }
}

pub(in crate::app) async fn lock_originals(
    conn: &mut PgConnection,
    requests: Vec<&Request>,
) -> Result<Originals, Error> {
    let mut originals = Originals::default();
    for Request {
        claim,
        draft,
        asker,
        ..
    } in requests
    {
        let Some(id) = draft.replaces_order_id else {
            continue;
        };
        let checked = async {
            asker.check_recovered(conn, id).await?;
            orders::lock(conn, id).await
        };
        match checked.await {
            Ok(original) => drop(originals.locked.insert(id, original)),
            Err(error) if error.is_transient() => return Err(error),
            Err(refusal) => drop(originals.refused.insert(claim.key.clone(), refusal)),
        }
    }
    Ok(originals)
}

/// Returns the events of the originals.
pub(in crate::app) async fn record(
    conn: &mut PgConnection,
    placed: Vec<(&Request, &Order)>,
    topic: &str,
) -> Result<Vec<Appended>, Error> {
    let mut appended = Vec::new();
    for (request, order) in placed {
        let Some(id) = order.replaces_order_id else {
            continue;
        };
        let detail = format!("replacement {}", order.id);
        request
            .asker
            .record(conn, "REPLACE_ORDER", id, &detail)
            .await?;
        appended.extend(tell_original(conn, order, topic).await?);
    }
    Ok(appended)
}
