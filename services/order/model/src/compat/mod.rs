//! Former names, for programs that were written for an earlier release.

#![allow(
    non_upper_case_globals,
    reason = "former variants; they still work as patterns"
)]

pub(crate) mod order;
pub(crate) mod saga;

use sqlx::PgConnection;

use crate::{
    domain::{AfterSale, FailedExchange, OrderState},
    recovery::Order,
};
use saga::cancel_order::Reply;

impl OrderState {
    /// Renamed to [`is_finished`](Self::is_finished).
    #[deprecated(since = "0.1.1", note = "renamed to `is_finished`")]
    pub const fn has_ended(self) -> bool {
        self.is_finished()
    }
}

impl AfterSale {
    /// The amount of [`failed_exchange`](Self::failed_exchange), and 0 if that is unknown.
    pub fn unfinished_exchange_minor(&self) -> i64 {
        match self.failed_exchange() {
            Some(FailedExchange::Due(minor)) => minor,
            Some(FailedExchange::Unknown(_)) | None => 0,
        }
    }
}

impl Reply {
    /// Renamed to [`PaymentRefunded`](Self::PaymentRefunded).
    #[deprecated(since = "0.1.1", note = "renamed to `PaymentRefunded`")]
    pub const MoneyIsBack: Self = Self::PaymentRefunded;
}

impl crate::rows::Saga {
    /// Renamed to [`is_live`](Self::is_live).
    #[deprecated(since = "0.1.1", note = "renamed to `is_live`")]
    pub fn is_open(&self) -> bool {
        self.is_live()
    }

    /// Renamed to [`was_closed`](Self::was_closed).
    #[deprecated(since = "0.1.1", note = "renamed to `was_closed`")]
    pub fn was_closed_by_a_person(&self) -> bool {
        self.was_closed()
    }
}

/// Makes an order show what its payment owes at `payment_version`, unless it has changed since it was read. Returns
/// the version of the event that the caller must store, if what the order shows has changed.
///
/// It also lowers the version of the withdrawn amount, or the order would ignore a restored payment's next events.
pub async fn set_refund_failure(
    connection: &mut PgConnection,
    order: &Order,
    failure: Option<&str>,
    payment_version: i64,
) -> sqlx::Result<Option<i64>> {
    let update = sqlx::query_scalar(
        "UPDATE orders SET refund_failure = $3, payment_version = $4, updated_at = now(),
                version = version + ((refund_failure IS NULL) <> ($3 IS NULL))::int,
                after_sale = CASE WHEN (after_sale->>'withdrawn_version')::bigint > $4
                                  THEN after_sale || jsonb_build_object('withdrawn_version', $4)
                                  ELSE after_sale END
          WHERE id = $1 AND version = $2 RETURNING version",
    );
    let update = update.bind(order.id).bind(order.version);
    let version = update.bind(failure).bind(payment_version);
    let version: Option<i64> = version.fetch_optional(connection).await?;
    Ok(version.filter(|version| *version > order.version))
}
