//! Money moves once each way, under the right key, and the card processor's records agree.

use std::time::Duration;

use tercet_client::view::{debt_cause, money};
use tercet_order_model::domain::OrderState;

use crate::{
    audit::{Evidence, Finding},
    ending,
};

pub(super) fn captured_is_confirmed(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (payment_id, account) in &evidence.books.payments {
        if account.captured() == account.refunded() {
            continue;
        }
        let about = |what: &str| Finding::about("payment", payment_id, what);
        let Some(payment) = evidence.payments.get(payment_id) else {
            // Never too young: the card processor's records were read before the payments.
            findings.push(about(
                "money was captured for a payment that does not exist",
            ));
            continue;
        };
        let otherwise = payment.repaid_minor
            + payment.owed_minor
            + payment.pending_minor
            + account.charged_back();
        if (1..=otherwise).contains(&(account.captured() - account.refunded()))
            || evidence.is_changing(payment.id, settle)
        {
            continue;
        }
        let Some(order) = evidence.orders.get(&payment.order_id) else {
            if payment.changed.age() >= settle && !evidence.archived.ids.contains(payment_id) {
                let finding = about("money was captured for an order that does not exist");
                findings.push(finding.with("order", payment.order_id));
            }
            continue;
        };
        let is_in_flight = evidence
            .saga_of(order)
            .is_some_and(|saga| saga.is_live() || saga.was_closed() || saga.changed.age() < settle);
        if !is_in_flight && order.state() != Some(OrderState::Confirmed) {
            let sentence = format!(
                "money was captured and kept, and the order is {}",
                order.state
            );
            findings.push(about(&sentence).with("order", order.id));
        }
    }
    findings.extend(evidence.books.strays.iter().map(|id| {
        let sentence = "the card processor moved money that names no payment";
        Finding::about("gateway", id, sentence)
    }));
    findings
}

pub(super) fn charged_once(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (payment_id, account) in &evidence.books.payments {
        let about = |what: String| Finding::about("payment", payment_id, what);
        let count = account.charges.len();
        if count > 1 {
            findings.push(about(format!("charged {count} times")));
        }
        let own_key = format!("charge:{payment_id}");
        for charge in &account.charges {
            let key = charge.idempotency_key.as_deref().unwrap_or("no key");
            // The next keys follow a stored 500.
            let first = key.split_once(":r").map_or(key, |(first, _)| first);
            if first != own_key && first != format!("capture:{payment_id}") {
                let finding = about(format!("charged under {key}, not under {own_key}"));
                findings.push(finding.with("charge", &charge.id));
            }
        }
    }
    findings
}

pub(super) fn refunded_once(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    let accounts = evidence.books.payments.iter();
    let findings = accounts.filter_map(|(payment_id, account)| {
        let by_saga = account
            .succeeded_refunds()
            .filter(|it| !it.is_by_operator());
        let (count, captured, refunded) = (by_saga.count(), account.captured(), account.refunded());
        let sentence = if count > account.saga_refunds_max() {
            format!("refunded {count} times")
        } else if refunded > captured {
            format!("{captured} captured and {refunded} refunded")
        } else {
            return None;
        };
        Some(Finding::about("payment", payment_id, sentence))
    });
    findings.collect()
}

pub(super) fn refund_key(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (payment_id, account) in &evidence.books.payments {
        let own_key = payment_id.to_string();
        let next_keys = format!("{own_key}:r");
        // In the order in which they were sent.
        let mut made = 0;
        for refund in account.refunds.iter().filter(|it| !it.is_by_operator()) {
            let key = refund.idempotency_key.as_deref().unwrap_or_default();
            if key != own_key && !(key.starts_with(&next_keys) && made < account.saga_refunds_max())
            {
                let sentence = format!("refund sent under {key:?}, not under the payment's id");
                let finding = Finding::about("payment", payment_id, sentence);
                findings.push(finding.with("refund", &refund.id));
            }
            made += usize::from(refund.status != "failed");
        }
    }
    findings
}

pub(super) fn books_agree(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    let payments = evidence.payments.values();
    let settled = payments.filter(|it| !it.is_open() && it.changed.age() >= settle);
    let settled = settled.filter(|it| !evidence.is_changing(it.id, settle));
    let findings = settled.filter_map(|payment| {
        let check = ending::ledger(payment, evidence.books.of(payment.id));
        let sentence = format!("{}, but {}", payment.state, check.sentence());
        let finding = Finding::about("payment", payment.id, sentence);
        (!check.holds).then(|| finding.with("order", payment.order_id))
    });
    findings.collect()
}

pub(super) fn nothing_is_owed(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    let payments = evidence.payments.values();
    let owing = payments.filter(|it| it.owed_minor > 0 && it.changed.age() >= settle);
    let findings = owing.map(|payment| {
        let owed = money(payment.owed_minor, &payment.currency);
        let why = debt_cause(payment.refund_failure.as_deref().unwrap_or_default());
        let sentence = format!("{why}, and the customer waits for {owed}");
        Finding::about("payment", payment.id, sentence).with("order", payment.order_id)
    });
    findings.collect()
}

pub(super) fn order_shows_failure(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    let findings = evidence.orders.values().filter_map(|order| {
        let payment = evidence.payments.get(&order.payment_id)?;
        let sentence = match (payment.owed_minor > 0, order.refund_failure.is_some()) {
            _ if payment.changed.age().min(order.changed.age()) < settle => return None,
            (true, false) => "a refund failed, and the order does not show it",
            (false, true) => "the order shows a failed refund, and nothing is owed",
            _ => return None,
        };
        Some(Finding::about("order", order.id, sentence).with("payment", payment.id))
    });
    findings.collect()
}
