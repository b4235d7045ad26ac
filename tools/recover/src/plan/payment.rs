//! The next step for an order's money.

use std::collections::BTreeSet;

use tercet_client::{service::Service, view::money};
use tercet_order_model::{domain::Return, recovery::Order};
use tercet_payment_model::{HoldStage, Status, recovery::Payment};

use super::{Wanted, ask, order::REPEATING};
use crate::{facts::Facts, processor::Charge, step::Step};

/// A paused payment goes on only if no other step moves it.
pub(super) fn step(facts: &Facts, wanted: Wanted<'_>) -> Option<Step> {
    match repair(facts, wanted) {
        step @ (None | Some(Step::Wait(_))) => continue_paused(facts).or(step),
        step => step,
    }
}

pub(super) fn continue_paused(facts: &Facts) -> Option<Step> {
    let payment = facts.payment.as_ref()?;
    payment.is_paused.then_some(Step::ContinuePayment)
}

fn repair(facts: &Facts, wanted: Wanted<'_>) -> Option<Step> {
    let captured = facts.payment.as_ref().filter(|it| it.captured_minor > 0);
    let recorded = captured.and_then(|it| it.intent_id.as_deref());
    let kept = facts.charges.iter().filter(|it| it.kept_minor() > 0);
    let intents = kept.map(|it| it.capture.intent_id.as_str()).chain(recorded);
    let intents: BTreeSet<&str> = intents.collect();
    if intents.len() > 1 {
        let intents = Vec::from_iter(intents).join(", ");
        let keep = recorded.unwrap_or("one");
        return Some(ask(
            format!("it was charged more than once: {intents}"),
            format!("refund all but {keep} on the card processor's page, and run this again"),
        ));
    }
    let is_current = |it: &&Charge| intents.iter().all(|id| *id == it.capture.intent_id);
    let charge = facts.charges.iter().find(is_current);
    if let Some(step) = hold(facts, charge, wanted) {
        return Some(step);
    }
    match &facts.payment {
        Some(payment) => stored(facts, payment, charge, wanted),
        None => missing(facts, charge, wanted),
    }
}

/// A saga does not repeat its hold, and a payment rarely reads it again.
fn hold(facts: &Facts, charge: Option<&Charge>, wanted: Wanted<'_>) -> Option<Step> {
    let hold = facts.hold.as_ref();
    let release = hold
        .filter(|it| !it.is_canceled)
        .map(|it| Step::ReleaseHold(it.intent.clone()));
    let Some(payment) = &facts.payment else {
        let intent = charge.map(|it| &it.capture).or(hold.map(|it| &it.intent));
        return match wanted {
            // A repeated charge would be a second one if the card processor has forgotten its key.
            Wanted::Open(order) if order.relies_on_hold() || order.is_paused => {
                intent.cloned().map(Step::RestorePayment)
            }
            Wanted::Open(_) => release.map(|_| REPEATING),
            Wanted::Undone => release,
            Wanted::Kept(_) => None,
        };
    };
    let has_ended = charge.is_some() || hold.is_some_and(|it| it.is_canceled);
    let is_closed = matches!(payment.state()?, Status::Declined | Status::Voided);
    match payment.open_hold() {
        None => release.filter(|_| is_closed && payment.intent_id.is_none()),
        // Its undo reads the intent.
        Some(_) if matches!(wanted, Wanted::Undone) => None,
        Some(HoldStage::Challenged) if has_ended || !hold?.is_challenged => {
            Some(Step::ContinuePayment)
        }
        Some(HoldStage::Held) if has_ended => Some(Step::ContinuePayment),
        Some(_) => None,
    }
}

fn missing(facts: &Facts, charge: Option<&Charge>, wanted: Wanted<'_>) -> Option<Step> {
    let charge = match (wanted, charge) {
        // Its saga sends the charge again, or its undo.
        (Wanted::Open(_), _) | (Wanted::Undone, None) => return None,
        (Wanted::Kept(order), None) if order.card_minor == 0 => return None,
        (Wanted::Kept(_), None) => return Some(no_charge()),
        (Wanted::Kept(_) | Wanted::Undone, Some(charge)) => charge,
    };
    let capture = charge.capture.clone();
    let (intent, amount) = (
        &capture.intent_id,
        money(capture.amount_minor, &capture.currency),
    );
    Some(match &facts.order {
        Some(order)
            if (order.card_minor, &order.currency) == (capture.amount_minor, &capture.currency) =>
        {
            Step::RestorePayment(capture)
        }
        Some(_) => ask(
            format!("its payment is lost, and {intent} has another amount, {amount}"),
            "compare both on the card processor's page",
        ),
        None if charge.kept_minor() == 0 => return None,
        // An earlier release did not name the installation, and another one may use the same account.
        None if facts.is_foreign() => ask(
            format!("only the card processor has {intent} over {amount}"),
            "if it is this shop's, refund it on the card processor's page",
        ),
        None => Step::RefundLostPayment(capture, charge.kept_minor()),
    })
}

fn stored(
    facts: &Facts,
    payment: &Payment,
    charge: Option<&Charge>,
    wanted: Wanted<'_>,
) -> Option<Step> {
    let is_undoing = payment.is_undoing();
    let is_pending = has_pending_refund(facts);
    match (payment.state()?, wanted) {
        (Status::Declined | Status::Voided, Wanted::Kept(_)) => Some(match charge {
            None => no_charge(),
            Some(_) => ask(
                format!("it was charged, and its payment is {}", payment.state),
                format!(
                    "tercet payment reopen {} refunds it; then cancel the order with --accept-restored",
                    payment.id
                ),
            ),
        }),
        // An undo asks the card processor only if the payment's rows show an intent, and those may be lost.
        (Status::Declined | Status::Voided, _) => {
            charge.map(|it| Step::ReopenPayment(it.capture.clone(), it.kept_minor()))
        }
        (_, Wanted::Open(_)) => None,
        (Status::Refunding, Wanted::Kept(_)) if !is_pending => None,
        (Status::Charging | Status::OutcomeUnknown, Wanted::Undone) if !is_undoing => {
            undo(payment, charge)
        }
        (Status::Charging | Status::OutcomeUnknown, _) => {
            Some(Step::Wait("its payment is being checked"))
        }
        (Status::Refunding, Wanted::Undone) if payment.disputed_minor > 0 => Some(disputed()),
        // A failed refund has its own alert and commands, and a pending one can take days.
        (Status::Refunding, Wanted::Undone)
            if payment.owed_minor + payment.pending_minor > 0 || (is_pending && is_undoing) =>
        {
            None
        }
        // The first refusal may be an old one, which the card processor has stored under the key.
        (Status::Refunding, Wanted::Undone)
            if payment.open_refund_refusals > 1 && !payment.is_paused =>
        {
            let amount = money(payment.open_refund_minor, &payment.currency);
            Some(ask(
                format!("the card processor refuses to refund {amount}"),
                format!(
                    "settle it there, and run this again; payment {} keeps trying",
                    payment.id
                ),
            ))
        }
        (Status::Refunding, Wanted::Undone) => Some(Step::Wait("its payment is being refunded")),
        _ if payment.is_being_checked => Some(Step::Wait("its payment is being checked")),
        _ if charge.is_some_and(|it| has_missed(payment, it)) => Some(Step::CheckPayment),
        (_, Wanted::Kept(_)) => None,
        // The debts come first, because no saga refunds one that may have been repaid.
        (_, Wanted::Undone) => {
            restore_credit(facts, wanted).or_else(|| refund_rest(facts, payment, charge))
        }
    }
}

fn refund_rest(facts: &Facts, payment: &Payment, charge: Option<&Charge>) -> Option<Step> {
    let balance = payment.balance();
    if balance.remaining() <= balance.owed || balance.credited() >= balance.captured {
        // A lost dispute stands for the refund. If the bank reverses it, the money must be owed.
        let must_remember = balance.charged_back > 0 && balance.entitled() > 0;
        let mut due = balance;
        due.returned = balance.captured;
        return must_remember.then_some(Step::RestoreCredit(due));
    }
    if !payment.failed_refunds.is_empty() && balance.owed == 0 && published_credit(facts) == 0 {
        return Some(ask(
            "a refund has failed, and no event says whether the customer was repaid",
            format!(
                "if not, send the rest with tercet payment refund {} AMOUNT --beyond-debt --accept-restored",
                payment.id
            ),
        ));
    }
    undo(payment, charge)
}

/// The card processor has the refunds, but not what they were for. The order has its completed returns, and the
/// payment's topic has the sum with the debts.
pub(super) fn restore_credit(facts: &Facts, wanted: Wanted<'_>) -> Option<Step> {
    let payment = facts.payment.as_ref()?;
    let balance = payment.balance();
    let returned: i64 = match wanted {
        Wanted::Open(_) => return None,
        Wanted::Undone => 0,
        Wanted::Kept(order) => {
            let returns = order.after_sale.returns.iter();
            let completed =
                returns.filter(|taken| taken.is_completed() && !facts.is_closed(order, taken.id));
            completed.map(|taken| taken.amount_minor).sum()
        }
    };
    let mut due = balance;
    due.returned = balance.returned.max(returned);
    // A check has taken the refunds and debts of the lost returns for goodwill.
    due.goodwill = (balance.goodwill - (due.returned - balance.returned)).max(0);
    if published_credit(facts) > due.credited() {
        due.goodwill = published_credit(facts) - due.returned;
    }
    if due == balance || balance.is_undone {
        return None;
    }
    let is_refunding = payment.state() == Some(Status::Refunding) && !has_pending_refund(facts);
    Some(if is_refunding {
        Step::Wait("its payment is being refunded")
    } else {
        Step::RestoreCredit(due)
    })
}

fn published_credit(facts: &Facts) -> i64 {
    let published = facts.published.get(&Service::Payment);
    published.map_or(0, |published| published.credited_minor)
}

fn has_pending_refund(facts: &Facts) -> bool {
    facts.charges.iter().any(|charge| charge.pending_minor > 0)
}

/// What the open refund of a paused payment is to send, unless it counts as that of a pending return.
pub(super) fn paused_minor(facts: &Facts, order: &Order) -> i64 {
    let is_pending = |id| {
        order
            .after_sale
            .find_return(id)
            .is_some_and(Return::is_pending)
    };
    let paused = facts.payment.as_ref().filter(|payment| payment.is_paused);
    let paused = paused.filter(|payment| !payment.open_refund_id.is_some_and(is_pending));
    paused.map_or(0, |payment| payment.open_refund_minor)
}

fn has_missed(payment: &Payment, charge: &Charge) -> bool {
    charge.refunded_minor > payment.refunded_minor
        || (charge.disputed_minor, charge.charged_back_minor)
            != (payment.disputed_minor, payment.charged_back_minor)
        || charge
            .reversed_refunds
            .iter()
            .any(|it| !payment.failed_refunds.contains(it))
}

/// Also of a charge that is not captured yet.
fn unreturned(payment: &Payment) -> i64 {
    payment.amount_minor
        - payment.refunded_minor
        - payment.repaid_minor
        - payment.charged_back_minor
}

/// What a refund of the rest would send, at most. A charge that is still open may be captured first.
pub(super) fn refundable(facts: &Facts) -> Option<(i64, &str)> {
    let payment = facts.payment.as_ref();
    let repaid = payment.map_or(0, |it| it.repaid_minor);
    let charges = facts.charges.iter();
    let listed = charges.map(|it| {
        (
            it.kept_minor() - it.charged_back_minor - repaid,
            &*it.capture.currency,
        )
    });
    let open = payment.filter(|it| !matches!(it.state(), Some(Status::Declined | Status::Voided)));
    // Only its saga captures a hold.
    let open = open.filter(|it| it.open_hold().is_none_or(|it| it == HoldStage::Capturing));
    listed
        .max()
        .or(open.map(|it| (unreturned(it), &*it.currency)))
}

fn undo(payment: &Payment, charge: Option<&Charge>) -> Option<Step> {
    let minor = match charge {
        Some(it) if it.kept_minor() == 0 && it.pending_minor > 0 => {
            return Some(Step::Wait("its refund is pending at the card processor"));
        }
        Some(it) => it.kept_minor(),
        None => payment.captured_minor - payment.refunded_minor,
    };
    if payment.disputed_minor > 0 {
        return Some(disputed());
    }
    Some(Step::Refund {
        saga_id: payment.charge_saga_id?,
        minor: minor.min(unreturned(payment)),
        currency: payment.currency.clone(),
    })
}

fn no_charge() -> Step {
    ask(
        "neither its payment nor the card processor shows a charge",
        "check that PAYMENT_GATEWAY_KEY is this shop's; if it is, ask the customer to pay",
    )
}

fn disputed() -> Step {
    let next = "tercet payment disputes; run this again when the dispute is closed";
    ask("its charge is disputed", next)
}
