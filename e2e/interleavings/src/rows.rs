//! The rows that the three services have for one order. Their handlers are in `order`, `inventory` and `app`.

use std::{sync::Arc, time::Duration};

use tercet_saga::Instance;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    domain::refund::Refund,
    guard::Guards,
    order_service::{
        domain::{AfterSale, Order, OrderState},
        saga::data::{Placing, Purchase, Returning},
    },
    processor::Response,
    sources::inventory::State,
    store::payments::Record,
};

/// No clock runs: a step says which time is up.
pub(crate) const NOW: OffsetDateTime = OffsetDateTime::UNIX_EPOCH;
pub(crate) const SKU: &str = "LAST";
pub(crate) const PRICE: i64 = 1_000;

/// The rows of order-service.
#[derive(Clone, Debug)]
pub(crate) struct Shop {
    /// The order as it was placed.
    pub(crate) placed: Arc<Order>,
    pub(crate) state: OrderState,
    pub(crate) after_sale: AfterSale,
    pub(crate) saga: Option<Live>,
    /// A confirmed order is cancelled once at most, also if its refund is refused.
    pub(crate) has_cancelled: bool,
}

/// The order's live saga. It has one at most.
#[derive(Clone, Debug)]
pub(crate) enum Live {
    Place(Instance<Placing>),
    Cancel(Instance<Purchase>),
    Return(Instance<Returning>),
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Inventory {
    pub(crate) guards: Guards,
    pub(crate) reservation: Option<State>,
    /// The sums of this order's rows in the journal.
    pub(crate) sold: i64,
    pub(crate) reserved: i64,
    /// A return has taken the reservation's unit back.
    pub(crate) is_restocked: bool,
    /// The units that the other order has reserved or bought. The search sets it for each step.
    pub(crate) of_competitor: i64,
}

/// The rows of payment-service, and its workers.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Payments {
    pub(crate) guards: Guards,
    pub(crate) row: Option<Record>,
    pub(crate) open_refund: Option<Refund>,
    /// Those that sagas have opened, with the keys that they have used.
    pub(crate) refunds: u8,
    pub(crate) keys_used: i32,
    pub(crate) is_due: bool,
    pub(crate) is_leased: bool,
    pub(crate) workers: Vec<Worker>,
    /// What `gateway_attempts` shows: an earlier claim has no saved result, or its calls went beyond the create.
    pub(crate) claims_unsaved: u8,
    pub(crate) may_have_intent: bool,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct Worker {
    pub(crate) claim: Record,
    pub(crate) refund: Option<Refund>,
    pub(crate) has_no_intent: bool,
    /// Of its calls so far.
    pub(crate) responses: Vec<Response>,
}

impl Live {
    pub(crate) fn id(&self) -> Uuid {
        match self {
            Self::Place(it) => it.saga_id,
            Self::Cancel(it) => it.saga_id,
            Self::Return(it) => it.saga_id,
        }
    }
}

impl Payments {
    pub(crate) fn is_open(&self) -> bool {
        self.row
            .as_ref()
            .is_some_and(|it| it.payment.status.is_open())
    }

    pub(crate) fn make_due(&mut self) {
        self.is_due = self.is_open();
    }

    pub(crate) fn is_at_rest(&self) -> bool {
        !self.is_open() && self.workers.is_empty()
    }

    /// Only the workers of an open payment read these.
    pub(crate) fn forget(&mut self) {
        (self.claims_unsaved, self.may_have_intent) = (0, false);
        if let Some(row) = &mut self.row {
            row.attempts = 0;
            if let Some(hold) = &mut row.hold {
                hold.challenge_left = Duration::ZERO;
            }
        }
    }
}
