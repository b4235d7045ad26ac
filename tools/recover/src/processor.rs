//! What the card processor has held, captured, refunded and withheld since a time.

use std::collections::BTreeMap;

use tercet_payment_model::recovery::Capture;
use tercet_processor::{Account, Books, History, objects::Intent};
use time::OffsetDateTime;
use uuid::Uuid;

/// An intent that has succeeded, with its refunds and disputes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Charge {
    pub(crate) capture: Capture,
    pub(crate) refunded_minor: i64,
    pub(crate) pending_minor: i64,
    pub(crate) disputed_minor: i64,
    pub(crate) charged_back_minor: i64,
    /// The ids of the refunds that failed after their money had left the account.
    pub(crate) reversed_refunds: Vec<String>,
    /// Our ids of the refunds whose money has left the account, or is about to.
    pub(crate) refund_ids: Vec<Uuid>,
    /// Those of them that are pending.
    pub(crate) pending_ids: Vec<Uuid>,
}

impl Charge {
    /// What is neither refunded nor being refunded.
    pub(crate) fn kept_minor(&self) -> i64 {
        self.capture.amount_minor - self.refunded_minor - self.pending_minor
    }
}

/// By payment id.
#[derive(Default)]
pub(crate) struct Charges {
    pub(crate) captured: BTreeMap<Uuid, Vec<Charge>>,
    pub(crate) holds: BTreeMap<Uuid, Hold>,
}

/// The intent of a hold that is not captured.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Hold {
    pub(crate) intent: Capture,
    pub(crate) is_challenged: bool,
    pub(crate) is_canceled: bool,
}

/// The installation's charges that were created, or have changed, at `since` or later.
pub(crate) async fn charges(
    mut books: Books,
    since: OffsetDateTime,
    note: &(dyn Fn(&str) + Sync),
) -> anyhow::Result<Charges> {
    books.read_events(Some(since), note).await?;
    books.read(Some(since), note).await?;
    let mut charges = Charges::default();
    for id in books.payment_ids() {
        let id = id?;
        for history in &books.of(id)? {
            let intent = &history.intent;
            if intent.is_captured() {
                charges
                    .captured
                    .entry(id)
                    .or_default()
                    .push(charge(id, history));
            } else if intent.is_uncaptured_hold() {
                let hold = Hold {
                    intent: capture(id, intent, intent.amount),
                    is_challenged: intent.status == "requires_action",
                    is_canceled: intent.status == "canceled",
                };
                charges.holds.insert(id, hold);
            }
        }
    }
    Ok(charges)
}

fn charge(payment_id: Uuid, history: &History) -> Charge {
    let mut account = Account::default();
    history.add_to(
        &mut account,
        (payment_id, tercet_client::settings::now()),
        |_| false,
    );

    let pending = history.refunds.iter().filter(|it| it.status() == "pending");
    let reversed = history.refunds.iter().filter(|it| it.is_reversed());
    let reversed_refunds: Vec<_> = reversed.map(|it| it.id.clone()).collect();
    let sent = account.refunds.iter();
    let sent =
        sent.filter(|refund| refund.status != "failed" || reversed_refunds.contains(&refund.id));
    let ours =
        sent.filter_map(|it| Some((it.refund_id.as_ref()?.parse::<Uuid>().ok()?, &it.status)));
    let ours: Vec<_> = ours.collect();
    let pending_ids = ours.iter().filter(|(_, status)| *status == "pending");
    Charge {
        refund_ids: ours.iter().map(|(id, _)| *id).collect(),
        pending_ids: pending_ids.map(|(id, _)| *id).collect(),
        capture: capture(payment_id, &history.intent, history.intent.amount_received),
        refunded_minor: account.refunded(),
        pending_minor: pending.map(|it| it.amount).sum(),
        disputed_minor: account.disputed(),
        charged_back_minor: account.charged_back(),
        reversed_refunds,
    }
}

fn capture(payment_id: Uuid, intent: &Intent, minor: i64) -> Capture {
    Capture {
        payment_id,
        intent_id: intent.id.clone(),
        amount_minor: minor,
        currency: intent.currency.to_uppercase(),
        created: intent.created,
    }
}
