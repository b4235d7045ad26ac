//! An order, with all that has happened to it.

use serde::{Deserialize, Serialize};
use tercet_order_model::domain::{
    AfterSale, CancelReason, Currency, CustomerId, Money, OrderId, OrderState, PaymentId,
    PaymentMethod, ReservationId, SagaId, Sku, Units, card_minor,
};
use time::OffsetDateTime;

use super::progress::{CHALLENGE_STAGE, Progress};

/// Its JSON is the response that is stored with an idempotency key. A repeated call reads the skipped fields from the
/// order's row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Order {
    pub(crate) id: OrderId,
    pub(crate) customer_id: CustomerId,
    pub(crate) currency: Currency,
    /// Its price. For money that moves, use [`card_minor`](Self::card_minor).
    pub(crate) total_minor: i64,
    pub(crate) payment_method: PaymentMethod,
    pub(crate) lines: Vec<Line>,
    #[serde(skip)]
    pub(crate) adjustments: Vec<Adjustment>,
    /// The shop's number of the order; empty if it has none.
    #[serde(skip)]
    pub(crate) reference: String,
    /// The customer can answer a challenge of their bank (3-D Secure).
    #[serde(skip)]
    pub(crate) customer_present: bool,
    /// The order for which this one is a free replacement.
    #[serde(skip)]
    pub(crate) replaces_order_id: Option<OrderId>,
    /// That order, unless it is archived.
    #[serde(skip)]
    pub(crate) original: Option<Box<Original>>,

    /// The saga that places the order.
    pub(crate) saga_id: SagaId,
    /// The latest saga that cancels, or tried to cancel, the order after it was confirmed.
    #[serde(default)]
    pub(crate) cancel_saga_id: Option<SagaId>,
    pub(crate) payment_id: PaymentId,
    pub(crate) reservation_id: ReservationId,

    pub(crate) state: OrderState,
    pub(crate) cancel_reason: Option<CancelReason>,
    /// The warehouse's claim, the parcels and the returns.
    #[serde(skip)]
    pub(crate) after_sale: AfterSale,
    /// Why a refund failed, while the customer waits for its money.
    #[serde(skip)]
    pub(crate) refund_failure: Option<String>,
    /// Of its latest saga. `None` in an order that an update has returned: that saga is about to change.
    #[serde(skip)]
    pub(crate) progress: Option<Progress>,
    /// Says what is happening to it, for example "payment is being confirmed".
    #[serde(skip)]
    pub(crate) stage: String,

    /// Increases by one with every event of the order.
    pub(crate) version: i64,
    #[serde(with = "time::serde::rfc3339")]
    pub(crate) created_at: OffsetDateTime,
    #[serde(with = "time::serde::rfc3339")]
    pub(crate) updated_at: OffsetDateTime,
}

/// What a replacement needs of the order that pays for it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct Original {
    pub(crate) state: OrderState,
    pub(crate) total_minor: i64,
    pub(crate) lines: Vec<Line>,
    pub(crate) reference: Option<String>,
    pub(crate) after_sale: Option<AfterSale>,
}

impl From<&Order> for Original {
    fn from(order: &Order) -> Self {
        Self {
            state: order.state,
            total_minor: order.total_minor,
            lines: order.lines.clone(),
            reference: Some(order.reference.clone()),
            after_sale: Some(order.after_sale.clone()),
        }
    }
}

pub(super) fn units_of(lines: &[Line]) -> Units {
    lines
        .iter()
        .map(|line| (line.sku.to_string(), line.quantity))
        .collect()
}

/// A product with its price and name at the time of the order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Line {
    pub(crate) sku: Sku,
    pub(crate) quantity: i64,
    pub(crate) unit_price_minor: i64,
    #[serde(skip)]
    pub(crate) name: String,
}

/// An amount that the shop adds to the price of the goods, or takes off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Adjustment {
    /// SHIPPING, TAX or DISCOUNT.
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) amount_minor: i64,
    /// Empty for the whole order.
    pub(crate) sku: String,
}

impl Order {
    /// An order that is not saved yet, and so has no times.
    ///
    /// The ids of its payment and its reservation are chosen here, before any command is sent. So an undo can name
    /// them even if the step has never answered.
    pub(crate) fn new(
        customer_id: CustomerId,
        payment_method: PaymentMethod,
        lines: Vec<Line>,
        total: Money,
    ) -> Self {
        Self {
            id: OrderId::new(),
            customer_id,
            currency: total.currency,
            total_minor: total.minor,
            payment_method,
            lines,
            adjustments: Vec::new(),
            reference: String::new(),
            customer_present: false,
            replaces_order_id: None,
            original: None,
            saga_id: SagaId::new(),
            cancel_saga_id: None,
            payment_id: PaymentId::new(),
            reservation_id: ReservationId::new(),
            state: OrderState::Pending,
            cancel_reason: None,
            after_sale: AfterSale::default(),
            refund_failure: None,
            progress: None,
            stage: String::new(),
            version: 1,
            created_at: OffsetDateTime::UNIX_EPOCH,
            updated_at: OffsetDateTime::UNIX_EPOCH,
        }
    }

    /// Returns what its card pays.
    pub(crate) fn card_minor(&self) -> i64 {
        card_minor(self.total_minor)
    }

    #[cfg(test)]
    pub(crate) fn total(&self) -> Money {
        Money {
            minor: self.total_minor,
            currency: self.currency,
        }
    }

    pub(crate) fn units(&self) -> Units {
        units_of(&self.lines)
    }

    pub(crate) fn latest_saga_id(&self) -> SagaId {
        self.cancel_saga_id.unwrap_or(self.saga_id)
    }

    pub(crate) fn waits_for_customer(&self) -> bool {
        self.stage == CHALLENGE_STAGE
    }

    /// payment-service counts the time from when it gets the command, so its own deadline is a moment later.
    pub(crate) fn challenge_until(&self) -> Option<OffsetDateTime> {
        let progress = self.progress.as_ref().filter(|_| self.waits_for_customer());
        progress?.challenge_until
    }

    /// Increases with every change that a client can see: the versions of the order and of its saga.
    pub(crate) fn revision(&self) -> (i64, i64) {
        let saga = self.progress.as_ref();
        (self.version, saga.map_or(0, |saga| saga.version))
    }
}
