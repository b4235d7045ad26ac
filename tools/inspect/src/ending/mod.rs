//! How an order must have ended: the rules over everything that is stored about it. The audit applies them
//! to every order that has finished, the demo to each of its scenarios.

mod ended;

use tercet_inventory_model::State;
use tercet_order_model::domain::OrderState;
use tercet_payment_model::Status;

pub use ended::{Ended, Money, ledger};
pub use tercet_client::checkup::rule::Check;

/// In place of the state of a row that does not exist.
pub(crate) const NONE: &str = "none";

/// How one order must end. States are given by their stored names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ending {
    pub order: &'static str,
    /// Why it was cancelled; empty unless it was.
    pub because: &'static str,
    /// The states that are right; empty if there must be no payment.
    pub payment: &'static [&'static str],
    pub money: Money,
    pub reservation: &'static str,
}

impl Ending {
    pub const CONFIRMED: Self = Self {
        order: OrderState::Confirmed.as_str(),
        because: "",
        payment: &[Status::Charged.as_str()],
        money: Money::Kept,
        reservation: State::Committed.as_str(),
    };

    /// Cancelled before the card was charged.
    pub const fn cancelled(because: &'static str) -> Self {
        Self {
            order: OrderState::Cancelled.as_str(),
            because,
            payment: &[],
            money: Money::Untouched,
            reservation: State::Released.as_str(),
        }
    }

    /// Applies every rule.
    pub fn judge<'a>(&self, ended: impl Into<Ended<'a>>) -> Vec<Check> {
        let ended = ended.into();
        let reason = ended.order.reason().unwrap_or_default();
        let state = |state: &str, reason: &str| match reason {
            "" => state.to_owned(),
            reason => format!("{state}, {reason}"),
        };
        let expected = state(self.order, self.because);
        let payment = match self.payment {
            [] => &[NONE],
            states => states,
        };
        let mut checks = vec![
            Check::equal("order", expected, state(&ended.order.state, reason)),
            ended.payment(payment),
            ended.processor(self.money),
            ended.reservation(&[self.reservation]),
            ended.stock(self.order == OrderState::Confirmed.as_str()),
        ];
        checks.extend(ended.payment.map(|payment| ledger(payment, ended.account)));
        checks
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        fixture,
        records::{
            Account, CancelReason, Charge, GatewayRefund, Order, Payment, Reservation,
            StockMovement,
        },
    };

    struct Facts {
        order: Order,
        payment: Option<Payment>,
        account: Account,
        reservation: Reservation,
        moved: Vec<StockMovement>,
    }

    fn charge() -> Charge {
        Charge {
            id: "ch_1".into(),
            amount: 500,
            currency: "eur".into(),
            idempotency_key: None,
        }
    }

    fn moved(on_hand: i64, reserved: i64) -> Vec<StockMovement> {
        let sku = "CUP".into();
        vec![StockMovement {
            sku,
            on_hand,
            reserved,
        }]
    }

    fn confirmed() -> Facts {
        Facts {
            order: fixture::order("CONFIRMED"),
            payment: Some(fixture::payment("CHARGED", 500)),
            account: Account {
                charges: vec![charge()],
                ..Account::default()
            },
            reservation: fixture::reservation("COMMITTED"),
            moved: moved(-1, 0),
        }
    }

    fn broken(ending: &Ending, facts: &Facts) -> Vec<String> {
        let checks = ending.judge(Ended {
            order: &facts.order,
            payment: facts.payment.as_ref(),
            account: &facts.account,
            reservation: Some(&facts.reservation),
            moved: &facts.moved,
        });
        let broken = checks.iter().filter(|check| !check.holds);
        broken.map(Check::sentence).collect()
    }

    #[test]
    fn correct_ending_breaks_no_rule() {
        assert_eq!(broken(&Ending::CONFIRMED, &confirmed()), [""; 0]);
    }

    #[test]
    fn second_charge_shows_in_the_processor_s_records() {
        let mut facts = confirmed();
        facts.account.charges.push(charge());
        assert_eq!(
            broken(&Ending::CONFIRMED, &facts),
            [
                "processor: expected 1 charge of 5.00 EUR, no refund, \
                 found 2 charges of 10.00 EUR, no refund",
                "ledger: expected 10.00 EUR captured, 0.00 EUR refunded, \
                 found 5.00 EUR captured, 0.00 EUR refunded",
            ]
        );
    }

    #[test]
    fn stock_must_not_stay_reserved() {
        let mut facts = confirmed();
        facts.moved = moved(0, 1);
        assert_eq!(
            broken(&Ending::CONFIRMED, &facts),
            ["stock: expected 1 × CUP sold, found 1 × CUP still reserved"]
        );
    }

    #[test]
    fn captured_money_must_be_refunded_once() {
        let mut facts = confirmed();
        facts.order = fixture::order("CANCELLED");
        facts.order.cancel_reason = Some(CancelReason {
            reason: "CANCELLED_BY_CUSTOMER".into(),
            message: String::new(),
            missing_lines: Vec::new(),
        });
        facts.reservation = fixture::reservation("RELEASED");
        facts.moved.clear();
        let ending = Ending {
            payment: &["REFUNDED", "VOIDED"],
            money: Money::UntouchedOrBack,
            ..Ending::cancelled("CANCELLED_BY_CUSTOMER")
        };
        assert_eq!(
            broken(&ending, &facts),
            [
                "payment: expected REFUNDED or VOIDED, found CHARGED",
                "processor: expected 1 charge of 5.00 EUR, 1 refund of 5.00 EUR, \
                 found 1 charge of 5.00 EUR, no refund",
            ]
        );
        facts.account.refunds = vec![GatewayRefund {
            id: "re_1".into(),
            amount: 500,
            status: "succeeded".into(),
            idempotency_key: None,
            refund_id: Some("ours".into()),
        }];
        let refunded = Payment {
            refunded_minor: 500,
            ..fixture::payment("REFUNDED", 500)
        };
        facts.payment = Some(refunded);
        assert_eq!(broken(&ending, &facts), [""; 0]);
    }

    #[test]
    fn missing_payment_counts_as_a_state() {
        let facts = Facts {
            order: fixture::order("CANCELLED"),
            payment: None,
            account: Account::default(),
            reservation: fixture::reservation("REFUSED"),
            moved: Vec::new(),
        };
        let ending = Ending {
            reservation: "REFUSED",
            ..Ending::cancelled("OUT_OF_STOCK")
        };
        assert_eq!(
            broken(&ending, &facts),
            ["order: expected CANCELLED, OUT_OF_STOCK, found CANCELLED"]
        );
    }
}
