//! The simulator's own view of its records, for the demo and for tests. A real card processor does not have it.

use std::{collections::BTreeMap, time::Duration};

use anyhow::Context as _;
use serde::Deserialize;
use uuid::Uuid;

use crate::{Account, Charge, Dispute, GatewayRefund, ProcessorRecords};

const TIMEOUT: Duration = Duration::from_secs(30);

impl ProcessorRecords {
    /// Reads them from the simulator.
    pub async fn fetch(gateway_url: &str) -> anyhow::Result<Self> {
        let url = format!("{}/sim/books", gateway_url.trim_end_matches('/'));
        let answer = async {
            let client = crate::client(&url, TIMEOUT)?;
            let answer = client.get(&url).send().await?.error_for_status()?;
            anyhow::Ok(answer.json::<Pages>().await?)
        };
        let answer = answer.await;
        let pages = answer.with_context(|| format!("the card processor's records at {url}"))?;
        Ok(pages.into())
    }
}

/// As the simulator writes them.
#[derive(Debug, Deserialize)]
struct Pages {
    intents: Vec<IntentLine>,
    charges: Vec<ChargeLine>,
    refunds: Vec<Line<GatewayRefund>>,
    #[serde(default)]
    disputes: Vec<Line<DisputeLine>>,
}

#[derive(Debug, Deserialize)]
struct DisputeLine {
    balance_transactions: Option<Vec<Transaction>>,
    #[serde(flatten)]
    dispute: Dispute,
}

#[derive(Debug, Deserialize)]
struct Transaction {
    amount: i64,
}

impl From<DisputeLine> for Dispute {
    fn from(line: DisputeLine) -> Self {
        let mut dispute = line.dispute;
        if let Some(moved) = line
            .balance_transactions
            .filter(|_| dispute.status != "won")
        {
            dispute.amount = -moved.iter().map(|it| it.amount).sum::<i64>();
        }
        dispute
    }
}

#[derive(Debug, Deserialize)]
struct IntentLine {
    id: String,
    payment_id: Option<Uuid>,
    status: String,
}

#[derive(Debug, Deserialize)]
struct ChargeLine {
    payment_id: Option<Uuid>,
    #[serde(flatten)]
    charge: Charge,
}

#[derive(Debug, Deserialize)]
struct Line<T> {
    intent: String,
    unchanged_for_ms: Option<u64>,
    #[serde(flatten)]
    object: T,
}

impl From<Pages> for ProcessorRecords {
    fn from(pages: Pages) -> Self {
        let mut payments: BTreeMap<Uuid, Account> = BTreeMap::new();
        let (mut owners, mut strays) = (BTreeMap::new(), Vec::new());
        for intent in pages.intents {
            // An intent without a payment moved no money yet; if it did, its charge is the stray.
            if let Some(payment) = intent.payment_id {
                owners.insert(intent.id.clone(), payment);
                let account = payments.entry(payment).or_default();
                account.intents.insert(intent.id, intent.status);
            }
        }
        for ChargeLine { payment_id, charge } in pages.charges {
            match payment_id {
                Some(payment) => payments.entry(payment).or_default().charges.push(charge),
                None => strays.push(charge.id),
            }
        }
        for line in pages.refunds {
            let Some(account) = owners.get(&line.intent).and_then(|id| payments.get_mut(id)) else {
                strays.push(line.object.id);
                continue;
            };
            account.refunds.push(line.object);
            account.changed(
                line.unchanged_for_ms
                    .map_or(Duration::MAX, Duration::from_millis),
            );
        }
        for line in pages.disputes {
            if let Some(account) = owners.get(&line.intent).and_then(|id| payments.get_mut(id)) {
                account.disputes.push(line.object.into());
                account.changed(
                    line.unchanged_for_ms
                        .map_or(Duration::MAX, Duration::from_millis),
                );
            }
        }
        Self { payments, strays }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn charges_and_refunds_find_their_payment() {
        let payment = Uuid::from_u128(7);
        let pages: Pages = serde_json::from_value(json!({
            "captures": 1, "captured": { "eur": 500 },
            "intents": [{ "id": "pi_1", "payment_id": payment, "status": "succeeded" }],
            "charges": [{ "id": "ch_1", "intent": "pi_1", "payment_id": payment, "amount": 500,
                          "currency": "eur", "idempotency_key": "charge:7", "created": 1 }],
            "refunds": [
                { "id": "re_1", "intent": "pi_1", "amount": 500, "status": "failed",
                  "idempotency_key": "7" },
                { "id": "re_2", "intent": "pi_1", "amount": 500, "status": "succeeded",
                  "idempotency_key": "7:r1" },
                { "id": "re_3", "intent": "pi_9", "amount": 1, "status": "succeeded",
                  "idempotency_key": null },
            ],
        }))
        .unwrap();
        let books = ProcessorRecords::from(pages);
        assert_eq!(books.of(payment).captured(), 500);
        assert_eq!(books.of(payment).refunded(), 500);
        assert_eq!(books.strays, ["re_3"]);
        assert_eq!(books.of(Uuid::from_u128(8)), &Account::default());
    }

    #[test]
    fn disputes_count_with_their_balance_transactions() {
        let dispute = |status, moved: &[i64]| {
            let moved: Vec<_> = moved.iter().map(|it| json!({ "amount": it })).collect();
            let line = json!({ "status": status, "amount": 500, "balance_transactions": moved });
            Dispute::from(serde_json::from_value::<DisputeLine>(line).unwrap())
        };
        let account = Account {
            disputes: vec![
                dispute("needs_response", &[]),
                dispute("lost", &[-500, 120]),
                dispute("prevented", &[]),
                dispute("prevented", &[-7]),
            ],
            ..Account::default()
        };
        assert_eq!((account.disputed(), account.charged_back()), (0, 387));
    }
}
