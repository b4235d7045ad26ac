//! The rows of a finished order, and the rules over them.

use tercet_client::view::{basket, money};

use super::{Check, NONE};
use crate::records::{Account, Order, Payment, Reservation, StockMovement};

/// The expected result for the customer's money.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Money {
    /// Captured once and kept; only an operator may have refunded any of it.
    Kept,
    /// Never captured.
    Untouched,
    /// Captured once, and the customer has all of it back.
    Back,
    /// One of the last two: a race decides.
    UntouchedOrBack,
}

/// An order that has finished, and what else is stored about it.
#[derive(Debug, Clone, Copy)]
pub struct Ended<'a> {
    pub order: &'a Order,
    pub payment: Option<&'a Payment>,
    pub account: &'a Account,
    pub reservation: Option<&'a Reservation>,
    /// The reservation's changes of the stock.
    pub moved: &'a [StockMovement],
}

impl Ended<'_> {
    /// The payment is in one of `states`; `none` means that there is no payment.
    pub fn payment(&self, states: &[&str]) -> Check {
        let state = self.payment.map_or(NONE, |payment| &payment.state);
        Check::one_of("payment", states, state)
    }

    /// The reservation is in one of `states`; `none` means that there is no reservation.
    pub fn reservation(&self, states: &[&str]) -> Check {
        let state = self.reservation.map_or(NONE, |it| &it.state);
        Check::one_of("hold", states, state)
    }

    /// The reservation is about exactly what was ordered.
    pub fn basket(&self) -> Check {
        let reserved = self.reservation.map(|it| basket(&it.lines));
        let reserved = reserved.unwrap_or_default();
        Check::equal("basket", basket(&self.order.lines), reserved)
    }

    /// The card processor's records show what must have happened to the money.
    pub fn processor(&self, expected: Money) -> Check {
        let (card_minor, account) = (self.order.card_minor(), self.account);
        let currency = self.order.currency.as_str();
        let expected = if card_minor == 0 {
            Money::Untouched
        } else {
            expected
        };
        let is_exact = |currency: &str| currency.eq_ignore_ascii_case(&self.order.currency);
        let is_paid = matches!(&account.charges[..],
            [charge] if charge.amount == card_minor && is_exact(&charge.currency));
        let refunds = account.succeeded_refunds();
        let by_saga = refunds.filter(|refund| !refund.is_by_operator()).count();
        let repaid = self.payment.map_or(0, |payment| payment.repaid_minor);
        let missing = card_minor - account.refunded();
        let is_back = is_paid
            && (0..=repaid + account.charged_back()).contains(&missing)
            && by_saga <= account.saga_refunds_max();
        let is_untouched = account.captured() == 0 && account.refunded() == 0;
        let holds = match expected {
            Money::Kept => is_paid && by_saga == 0,
            Money::Untouched => is_untouched,
            Money::Back => is_back,
            Money::UntouchedOrBack => is_untouched || is_back,
        };
        let expected = match expected {
            Money::Kept => movements((1, card_minor), (0, 0), currency),
            Money::UntouchedOrBack if account.captured() == 0 => {
                movements((0, 0), (0, 0), currency)
            }
            Money::Untouched => movements((0, 0), (0, 0), currency),
            Money::Back | Money::UntouchedOrBack => {
                movements((1, card_minor), (1, card_minor), currency)
            }
        };
        let charged = account.charges.first();
        let found = movements(
            (account.charges.len(), account.captured()),
            (account.succeeded_refunds().count(), account.refunded()),
            &charged.map_or(currency.to_owned(), |it| it.currency.to_uppercase()),
        );
        Check {
            what: "processor",
            expected,
            found: if account.has_open_hold() {
                found + ", an open hold"
            } else {
                found
            },
            holds: holds && !account.has_open_hold(),
        }
    }

    /// If the order `is_sold`, its stock is gone; else nothing has changed.
    pub fn stock(&self, is_sold: bool) -> Check {
        let lines = self.order.lines.iter().filter(|_| is_sold);
        let sold = lines.map(|(sku, quantity)| StockMovement {
            sku: sku.clone(),
            on_hand: -quantity,
            reserved: 0,
        });
        Check::equal("stock", stock(&sold.collect::<Vec<_>>()), stock(self.moved))
    }
}

fn stock(moved: &[StockMovement]) -> String {
    let mut changes = Vec::new();
    for movement in moved {
        let sku = &movement.sku;
        if movement.on_hand != 0 {
            changes.push(format!("{} × {sku} sold", -movement.on_hand));
        }
        if movement.reserved != 0 {
            changes.push(format!("{} × {sku} still reserved", movement.reserved));
        }
    }
    if changes.is_empty() {
        "unchanged".to_owned()
    } else {
        changes.join(", ")
    }
}

/// The payment says of the money what the card processor's records say.
pub fn ledger(payment: &Payment, account: &Account) -> Check {
    let sums = |captured, refunded, disputed, lost| {
        let sum = |minor| money(minor, &payment.currency);
        let sums = format!("{} captured, {} refunded", sum(captured), sum(refunded));
        match (disputed, lost) {
            (0, 0) => sums,
            _ => format!(
                "{sums}, {} disputed, {} charged back",
                sum(disputed),
                sum(lost)
            ),
        }
    };
    let (disputed, lost) = (account.disputed(), account.charged_back());
    let expected = sums(account.captured(), account.refunded(), disputed, lost);
    let (disputed, lost) = (payment.disputed_minor, payment.charged_back_minor);
    let found = sums(
        payment.captured_minor,
        payment.refunded_minor,
        disputed,
        lost,
    );
    Check::equal("ledger", expected, found)
}

/// Of charges and of refunds, how many there are and their sum.
fn movements(charges: (usize, i64), refunds: (usize, i64), currency: &str) -> String {
    let several = |(count, sum): (usize, i64), one: &str| match count {
        0 => format!("no {one}"),
        1 => format!("1 {one} of {}", money(sum, currency)),
        count => format!("{count} {one}s of {}", money(sum, currency)),
    };
    format!(
        "{}, {}",
        several(charges, "charge"),
        several(refunds, "refund")
    )
}
