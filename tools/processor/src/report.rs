//! The balance transactions, in the form of Stripe's itemized report. Its own reports need a key that can write.

use std::io::Write;

use futures::TryStreamExt as _;
use serde::Deserialize;
use serde_json::Value;
use tercet_money::{Currency, Money};
use tercet_payment_model::is_dispute_adjustment;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use crate::{Api, periods::Period};

const HEADINGS: [&str; 12] = [
    "balance_transaction_id",
    "created_utc",
    "currency",
    "gross",
    "reporting_category",
    "source_id",
    "payment_intent_id",
    "payment_metadata[payment_id]",
    "refund_metadata[refund_id]",
    "customer_facing_currency",
    "customer_facing_amount",
    "description",
];

#[derive(Deserialize)]
struct Transaction {
    id: String,
    #[serde(with = "time::serde::timestamp")]
    created: OffsetDateTime,
    currency: String,
    amount: i64,
    reporting_category: String,
    description: Option<String>,
    /// A charge, a refund, a dispute, a payout, …
    source: Value,
}

impl Api {
    /// Writes the transactions from the first time and before the second, as CSV.
    pub async fn write_report(
        &self,
        period: [Option<OffsetDateTime>; 2],
        file: impl Write,
    ) -> anyhow::Result<()> {
        let [start, end] = period.map(|at| at.map(OffsetDateTime::unix_timestamp));
        let filter = [("expand[]".to_owned(), "data.source".to_owned())];
        let mut csv = csv::Writer::from_writer(file);
        csv.write_record(HEADINGS)?;
        let mut transactions = self.list_periods::<Transaction>(
            "balance_transactions",
            &filter,
            Period { start, end },
        );
        while let Some(transaction) = transactions.try_next().await? {
            csv.write_record(transaction.row()?)?;
        }
        Ok(csv.flush()?)
    }
}

impl Transaction {
    fn row(self) -> anyhow::Result<[String; HEADINGS.len()]> {
        let text = |path| self.source.pointer(path).and_then(Value::as_str);
        let text = |path| text(path).unwrap_or_default().to_owned();
        // Only the source has the amount before a conversion.
        let currency = Some(text("/currency")).filter(|it| !it.is_empty() && *it != self.currency);
        let amount = self.source.get("amount").and_then(Value::as_i64);
        let amount = currency.as_ref().zip(amount);
        let amount =
            amount.map(|(currency, minor)| decimal(minor * self.amount.signum(), currency));
        Ok([
            self.id,
            self.created.format(&Rfc3339)?,
            self.currency.clone(),
            decimal(self.amount, &self.currency),
            self.reporting_category,
            text("/id"),
            text("/payment_intent"),
            text("/metadata/payment_id"),
            text("/metadata/refund_id"),
            currency.unwrap_or_default(),
            amount.unwrap_or_default(),
            self.description
                .filter(|it| is_dispute_adjustment(it))
                .unwrap_or_default(),
        ])
    }
}

fn decimal(minor: i64, currency: &str) -> String {
    let currency = Currency::parse(&currency.to_ascii_uppercase());
    currency.map_or(minor.to_string(), |currency| {
        Money { minor, currency }.decimal()
    })
}
