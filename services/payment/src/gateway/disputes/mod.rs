//! Stripe's dispute object: its balance transactions say how much money has moved, and its status whether that is
//! final.

pub(super) mod events;

use serde::Deserialize;
use tercet_payment_model::is_exchange_adjustment;

use super::wire::time;
use crate::domain::{self, Currency, DisputeState, Money, Reason};

#[derive(Deserialize)]
pub(super) struct Dispute {
    pub(super) id: String,
    status: String,
    amount: i64,
    currency: String,
    #[serde(default)]
    reason: String,
    pub(super) payment_intent: Option<String>,
    #[serde(default)]
    created: i64,
    /// Stripe always sends the list. Without it, the status decides.
    balance_transactions: Option<Vec<Transaction>>,
}

#[derive(Deserialize)]
struct Transaction {
    /// Without the fee. In the currency of the account's balance, which may not be that of the dispute.
    amount: i64,
    currency: String,
    /// An amount in the dispute's currency, times this, is `amount`.
    exchange_rate: Option<f64>,
    description: Option<String>,
    #[serde(default)]
    created: i64,
}

impl Dispute {
    /// A question of the card's issuer that has moved no money.
    pub(super) fn is_inquiry(&self) -> bool {
        let mut transactions = self.balance_transactions.iter().flatten();
        self.status.starts_with("warning_")
            && transactions.all(|transaction| transaction.amount == 0)
    }

    /// `None` for an amount or a currency that is not valid.
    pub(super) fn into_domain(self) -> Option<domain::disputes::dispute::Dispute> {
        let currency = Currency::parse(&self.currency.to_ascii_uppercase()).ok()?;
        let amount = Money::new(self.amount, currency).ok()?;
        let movements = self.movements()?;
        let mut dispute = domain::disputes::dispute::Dispute {
            id: self.id,
            amount,
            state: DisputeState::Open,
            processor_status: Some(Reason::from_code(&self.status)),
            reason: Reason::from_code(&self.reason),
            movements,
            created_at: time(self.created),
        };
        dispute.state = match (self.status.as_str(), dispute.withheld_minor()) {
            ("won" | "prevented" | "warning_closed", 0) => DisputeState::Won,
            // The money is about to come back. It must not count as the customer's.
            ("won", _) if dispute.reinstated_minor() == 0 => DisputeState::Open,
            ("lost" | "won" | "prevented" | "warning_closed", _) => DisputeState::Lost,
            // needs_response, under_review, and any status that Stripe may add.
            _ => DisputeState::Open,
        };
        Some(dispute)
    }

    /// In the dispute's currency, oldest first. `None`: the amount is not known.
    fn movements(&self) -> Option<Vec<i64>> {
        let Some(transactions) = &self.balance_transactions else {
            return match self.status.as_str() {
                "needs_response" | "under_review" | "lost" => Some(vec![-self.amount]),
                "won" => Some(vec![-self.amount, self.amount]),
                "prevented" => Some(Vec::new()),
                _ => None,
            };
        };
        // One with only a fee has the amount 0.
        let mut moving: Vec<_> = transactions
            .iter()
            .filter(|transaction| transaction.amount != 0)
            .collect();
        let largest = moving
            .iter()
            .map(|transaction| transaction.amount.unsigned_abs())
            .max()
            .unwrap_or_default();
        moving.retain(|transaction| {
            !is_exchange_adjustment(
                transaction.description.as_deref(),
                transaction.amount,
                largest,
            )
        });
        moving.sort_by_key(|transaction| (transaction.created, transaction.amount > 0));
        let withdrawal = moving.iter().find(|transaction| transaction.amount < 0);
        let converted = moving
            .iter()
            .map(|transaction| self.convert(transaction, withdrawal.copied()));
        converted.collect()
    }

    /// The transaction's amount in the dispute's currency. Gains and losses from the exchange rate are not recorded,
    /// as for a charge.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_precision_loss,
        reason = "a card amount has eight digits, and the result is rounded"
    )]
    fn convert(&self, transaction: &Transaction, withdrawal: Option<&Transaction>) -> Option<i64> {
        if transaction.currency.eq_ignore_ascii_case(&self.currency) {
            return Some(transaction.amount);
        }
        let whole = self.amount * transaction.amount.signum();
        let rate = match transaction.exchange_rate.filter(|rate| *rate > 0.0) {
            Some(rate) => rate,
            None if self.status == "won" => return Some(whole),
            None => withdrawal?.amount.unsigned_abs() as f64 / self.amount as f64,
        };
        // Stripe has rounded the amount, so converting it back can miss the disputed amount.
        let is_whole = (whole as f64 * rate - transaction.amount as f64).abs() <= 1.0;
        let part = (transaction.amount as f64 / rate).round() as i64;
        Some(if is_whole { whole } else { part })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use DisputeState::{Lost, Open, Won};

    fn dispute(status: &str, transactions: &Value) -> Dispute {
        let object = json!({
            "id": "du_1", "status": status, "amount": 5_000, "currency": "eur",
            "balance_transactions": transactions,
        });
        serde_json::from_value(object).unwrap()
    }

    fn read(status: &str, transactions: &Value) -> (DisputeState, Vec<i64>) {
        let found = dispute(status, transactions).into_domain().unwrap();
        (found.state, found.movements)
    }

    fn in_euros(amounts: &[i64]) -> Value {
        let transaction = |amount| json!({"amount": amount, "currency": "eur", "fee": 2_000});
        amounts.iter().map(transaction).collect()
    }

    #[test]
    fn movements_are_the_balance_transactions_whatever_the_status() {
        for (status, amounts, state) in [
            ("needs_response", &[][..], Open),
            ("under_review", &[-5_000], Open),
            ("lost", &[], Lost),
            ("lost", &[-4_900], Lost),
            ("lost", &[-5_000, 1_200], Lost),
            ("won", &[-5_000], Open),
            ("won", &[-5_000, 5_000], Won),
            ("won", &[-5_000, 1_200], Lost),
            ("prevented", &[], Won),
            ("prevented", &[-5_000], Lost),
            ("prevented", &[-5_000, 5_000], Won),
            ("warning_under_review", &[-5_000], Open),
            ("in_arbitration", &[-5_000], Open),
        ] {
            let found = read(status, &in_euros(amounts));
            assert_eq!(found, (state, amounts.to_vec()), "{status}");
        }
    }

    #[test]
    fn fees_and_the_order_of_the_list_change_nothing() {
        let found = read("won", &in_euros(&[5_000, 0, -5_000]));
        assert_eq!(found, (Won, vec![-5_000, 5_000]));
    }

    #[test]
    fn adjustment_for_the_exchange_rate_is_not_owed_to_the_customer() {
        for (amount, movements) in [
            (50, vec![-5_000]),
            (-50, vec![-5_000]),
            (1_200, vec![-5_000, 1_200]),
        ] {
            let mut transactions = in_euros(&[-5_000, amount]);
            transactions[1]["description"] = json!("Adjustment of lost dispute for ch_1");
            assert_eq!(read("lost", &transactions), (Lost, movements));
        }
    }

    #[test]
    fn inquiry_is_ignored_unless_it_moves_money() {
        assert!(dispute("warning_closed", &in_euros(&[0])).is_inquiry());
        assert!(!dispute("warning_closed", &in_euros(&[-1])).is_inquiry());
        assert!(!dispute("prevented", &in_euros(&[])).is_inquiry());
    }

    #[test]
    fn transactions_in_another_currency_are_converted_back() {
        let pounds = |amount: i64, rate: Option<f64>| json!({"amount": amount, "currency": "gbp", "exchange_rate": rate});
        // 4,257 / 0.8513 rounds to 5,001.
        let out = pounds(-4_257, Some(0.8513));
        let won = json!([out, pounds(4_400, Some(0.88))]);
        assert_eq!(read("won", &won), (Won, vec![-5_000, 5_000]));
        let partly = json!([out, pounds(880, Some(0.88))]);
        assert_eq!(read("lost", &partly), (Lost, vec![-5_000, 1_000]));

        let out = pounds(-4_000, None);
        let won = json!([out, pounds(3_900, None)]);
        assert_eq!(read("won", &won), (Won, vec![-5_000, 5_000]));
        let partly = json!([out, pounds(1_000, None)]);
        assert_eq!(read("lost", &partly), (Lost, vec![-5_000, 1_250]));
    }

    #[test]
    fn without_the_list_only_a_known_status_moves_money() {
        assert_eq!(read("lost", &Value::Null), (Lost, vec![-5_000]));
        assert!(
            dispute("in_arbitration", &Value::Null)
                .into_domain()
                .is_none()
        );
    }
}
