//! Money after the sale: what is owed, what is disputed, and what the customer has got twice.

use tercet_client::view::{debt_cause, money};
use tercet_payment_model::recovery::MAY_BE_REPAID;

use super::{Cause, Facts, Finding, order_name};

pub(super) fn owed(facts: &Facts) -> Option<Finding> {
    let payment = facts
        .payment()
        .filter(|payment| payment.balance().debt() > 0)?;
    let (order, id) = (order_name(facts), payment.id);
    let owed = money(payment.balance().debt(), &payment.currency);
    let reason = payment.refund_failure.as_deref().unwrap_or("no reason");
    let sentence = format!(
        "{order} has a debt, because {}: the customer waits for {owed}.",
        debt_cause(reason)
    );
    let finding = Finding::new(Cause::RefundFailed, sentence);
    if payment.is_open() {
        return Some(finding.next("payment-service is making another refund"));
    }
    let mut finding = finding.next("nothing: it is not retried without an operator");
    // `repaid` is refused during a dispute too, but only after the operator has sent the money.
    if payment.disputed_minor > 0 {
        return Some(finding.advise(
            "answer the dispute, and pay nothing until it has ended: a lost dispute pays the customer",
        ));
    }
    let amount = owed.split(' ').next().unwrap_or_default();
    if reason == MAY_BE_REPAID {
        finding = finding.advise(format!(
            "first check in your own records whether it was paid, because a restore may have lost that; \
             if it was, run only: tercet payment repaid {id} {amount} --reason HOW"
        ));
    }
    let again = format!(
        "if the card works: tercet payment refund {id} {amount} --reason WHY; repeat it only with the --id that it prints"
    );
    let otherwise = format!(
        "or, if tercet payment check {id} still shows the debt, pay the customer in another way, \
         then: tercet payment repaid {id} {amount} --reason HOW"
    );
    Some(finding.advise(again).advise(otherwise))
}

/// A dispute names no goods, so this asks, and names no amount to pay.
pub(super) fn unclear(facts: &Facts) -> Option<Finding> {
    let payment = facts
        .payment()
        .filter(|payment| payment.balance().unclear() > 0)?;
    let unclear = money(payment.balance().unclear(), &payment.currency);
    let sentence = format!(
        "{} has a lost dispute, which counts as a refund of {unclear}. Was it about the goods that came back?",
        order_name(facts)
    );
    let finding =
        Finding::new(Cause::DebtUnclear, sentence).next("nothing: no debt is recorded for it");
    Some(finding.advise(
        "read the dispute on the card processor's page; if it was about other goods, see tercet explain REFUND_BEYOND_DEBT",
    ))
}

pub(super) fn overpaid(facts: &Facts) -> Option<Finding> {
    let payment = facts
        .payment()
        .filter(|payment| payment.balance().overpaid() > 0)?;
    let sum = |minor| money(minor, &payment.currency);
    let sentence = format!(
        "{} was refunded, and its dispute is lost too: the customer has {} for {}.",
        order_name(facts),
        sum(payment.captured_minor + payment.balance().overpaid()),
        sum(payment.captured_minor)
    );
    let finding = Finding::new(Cause::Overpaid, sentence);
    Some(finding.advise(
        "show the refund to the card processor's support, or ask the customer for the difference",
    ))
}

pub(super) fn disputed(facts: &Facts) -> Option<Finding> {
    let payment = facts
        .payment()
        .filter(|payment| payment.disputed_minor > 0)?;
    let amount = money(payment.disputed_minor, &payment.currency);
    let sentence = format!(
        "{} is disputed by the cardholder: {amount} is withdrawn, and no refund is possible meanwhile.",
        order_name(facts)
    );
    let finding = Finding::new(Cause::Disputed, sentence);
    let finding = finding.next("when the dispute is won or lost, the ledger records it");
    Some(finding.advise(if payment.disputed_minor > payment.balance().remaining() {
        "answer the dispute on the card processor's page, and show the refund: otherwise the customer is paid twice"
    } else {
        "answer or accept the dispute on the card processor's page"
    }))
}
