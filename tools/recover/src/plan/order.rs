//! The next step for the order itself: its saga, its claim, its parcels and its returns.

use tercet_client::service::Service;
use tercet_inspect::exchange;
use tercet_inventory_model::State;
use tercet_order_model::{
    OrderState,
    domain::{AfterSale, Change, Return},
    recovery::Order,
};
use tercet_payment_model::{
    HoldStage,
    recovery::{Payment, is_return_id},
};
use uuid::Uuid;

use super::{ask, stock};
use crate::{facts::Facts, step::Step};

pub(super) const REPEATING: Step = Step::Wait("its saga repeats lost steps");

pub(super) fn step(facts: &Facts, order: &Order) -> Option<Step> {
    match order.state()? {
        OrderState::Pending => {
            let story = facts.story();
            let has_failed =
                story.is_some_and(|story| story.is_cancelled && story.confirmation.is_none());
            let is_due = order.is_stuck_after_restore() || (has_failed && order.can_turn_back());
            is_due.then_some(Step::Compensate)
        }
        OrderState::Confirmed => after_the_sale(facts, order),
        OrderState::Cancelling => None,
        // The audit needs them, to find a customer who has both the goods and the money.
        OrderState::Cancelled => {
            let mut merged = order.after_sale.clone();
            merged.replacements.extend(&facts.replacements);
            (merged != order.after_sale).then_some(Step::RestoreAfterSale(merged))
        }
    }
}

/// The steps come in the order in which they can have happened, so a cancellation takes back only the rest.
fn after_the_sale(facts: &Facts, order: &Order) -> Option<Step> {
    let merged = with_lost_changes(facts, order);
    if merged != order.after_sale {
        return Some(Step::RestoreAfterSale(merged));
    }
    if let Some(id) = return_that_cannot_be_repeated_yet(facts, order) {
        return Some(ask(
            format!(
                "the lost refund of return {id} is pending, and a dispute has taken the money since"
            ),
            "run this again when the card processor has ended that refund",
        ));
    }
    if order.live_saga.is_some() {
        return None;
    }
    let mut returns = order.after_sale.returns.iter();
    if let Some(pending) = returns.find(|taken| taken.is_pending()) {
        return Some(Step::RepeatReturn(pending.clone()));
    }
    if has_lost_its_cancellation(facts, order) {
        let is_due = stock::lost_returns(facts).is_empty();
        return is_due.then(|| Step::Cancel(lost_cancel_saga(facts, order)));
    }
    let id = unknown_return(facts, order)?;
    Some(ask(
        format!("return {id} has moved money or stock, and no event says which units it took"),
        "repeat it with tercet order return --key FIRST_KEY --accept-restored, and run this again",
    ))
}

fn with_lost_changes(facts: &Facts, order: &Order) -> AfterSale {
    let mut merged = order.after_sale.clone();
    merged.replacements.extend(&facts.replacements);
    let Some(story) = facts.story() else {
        return merged;
    };
    if let Some(is_claimed) = facts.lost_value(|story| story.is_claimed) {
        merged.is_claimed = is_claimed;
        merged.packer.clone_from(&story.after_sale.packer);
    }
    for parcel in &story.after_sale.shipments {
        merged.apply(Change::Shipment(parcel.clone()));
    }
    // One that the order has is left to its saga.
    let published = story.after_sale.returns.iter();
    let lost = published.filter(|taken| order.after_sale.find_return(taken.id).is_none());
    merged.returns.extend(lost.cloned());
    for taken in &story.after_sale.returns {
        if let Some(link) = &taken.link {
            merged.apply(Change::Link(taken.id, link.clone()));
        }
    }
    merged
}

/// It judges the order as it will be, so that the plan names it before the replacement is undone.
pub(super) fn failed_exchange(facts: &Facts, order: &Order) -> Option<Step> {
    if !facts.has_undone_replacement || order.state()? != OrderState::Confirmed {
        return None;
    }
    let mut sale = with_lost_changes(facts, order);
    // The refund of the difference may be pending for days.
    for taken in sale.returns.iter_mut().filter(|taken| taken.is_pending()) {
        taken.refunded_minor = Some(taken.amount_minor);
    }
    let found = exchange::describe(&sale.failed_exchange()?, &order.currency);
    Some(Step::FailedExchange(found))
}

/// After a lost dispute the payment has nothing left to send, so it would not ask the card processor. The return would
/// end with a refund of nothing, while its first refund may still arrive.
fn return_that_cannot_be_repeated_yet(facts: &Facts, order: &Order) -> Option<Uuid> {
    let open = facts.payment.as_ref().and_then(|it| it.open_refund_id);
    let charged_back = facts.charges.iter().filter(|it| it.charged_back_minor > 0);
    let mut pending = charged_back.flat_map(|it| &it.pending_ids).copied();
    pending.find(|id| {
        let known = order.after_sale.find_return(*id);
        is_return_id(*id) && open != Some(*id) && known.is_none_or(Return::is_pending)
    })
}

/// A return that a participant or the card processor has, although its event was never published.
fn unknown_return(facts: &Facts, order: &Order) -> Option<Uuid> {
    let payment = facts.payment.as_ref();
    let is_by_operator =
        |id: &Uuid| payment.is_some_and(|payment| payment.operator_refund_ids.contains(id));
    let refunded = facts.charges.iter().flat_map(|charge| &charge.refund_ids);
    let refunded = refunded.chain(payment.and_then(|payment| payment.open_refund_id.as_ref()));
    let refunded = refunded.filter(|id| is_return_id(**id) && !is_by_operator(id));
    let restocked = facts
        .reservation
        .iter()
        .flat_map(|reservation| &reservation.return_ids);
    // After a lost dispute a return moves no money, so only the payment's topic has it.
    let published = facts.published.get(&Service::Payment).into_iter();
    let credited = published.flat_map(|published| &published.return_ids);
    let mut ids = refunded.chain(restocked).chain(credited).copied();
    ids.find(|id| order.after_sale.find_return(*id).is_none())
}

fn has_lost_its_cancellation(facts: &Facts, order: &Order) -> bool {
    let reservation = facts.reservation.as_ref();
    lost_cancel_saga(facts, order).is_some()
        || reservation.is_some_and(|reservation| reservation.state() == Some(State::Returned))
        || facts.story().is_some_and(|story| story.is_cancelled)
}

/// A saga that has begun to cancel the order, is lost, and is not known to have been refused.
fn lost_cancel_saga(facts: &Facts, order: &Order) -> Option<Uuid> {
    let refunding = facts
        .payment
        .as_ref()
        .and_then(|payment| payment.refund_saga_id);
    let published = facts.story().and_then(|story| story.cancel_saga_id);
    let is_refused = |id: &Uuid| {
        let story = facts.story();
        story.is_some_and(|story| !story.is_cancelled && story.finished_saga_ids.contains(id))
    };
    let mut ids = [published, refunding].into_iter().flatten();
    ids.find(|id| !order.saga_ids.contains(id) && !is_refused(id))
}

/// Whether the order has a saga that does more than wait for its participant, as for a challenge or a pending refund.
pub(super) fn is_running(facts: &Facts, order: &Order) -> bool {
    order.live_saga.is_some_and(|saga| !saga.is_acked) || has_missed_an_outcome(facts, order)
}

pub(super) fn continue_saga(facts: &Facts, order: &Order) -> Option<Step> {
    let saga = order.live_saga?;
    let is_due = has_missed_an_outcome(facts, order) || (order.is_paused && !saga.is_acked);
    is_due.then_some(if saga.is_busy {
        REPEATING
    } else {
        Step::ContinueSaga(saga)
    })
}

/// `--except` would hand such a saga to its timer, which could undo what the order has published.
pub(super) fn keep_paused(facts: &Facts, order: &Order) -> Option<Step> {
    let saga = order.live_saga.filter(|_| order.is_paused)?;
    has_missed_an_outcome(facts, order).then(|| {
        ask(
            "its saga had gone further in the lost time, so it stays paused",
            format!(
                "run this without --except for it, or use tercet saga retry {} --accept-restored",
                saga.id
            ),
        )
    })
}

fn has_missed_an_outcome(facts: &Facts, order: &Order) -> bool {
    let story = order.live_saga.zip(facts.story());
    let has_finished =
        story.is_some_and(|(saga, story)| story.finished_saga_ids.contains(&saga.id));
    let is_challenge_over = facts.payment.as_ref().is_some_and(|payment| {
        payment
            .open_hold()
            .is_none_or(|stage| stage > HoldStage::Challenged)
    });
    has_finished || (order.waits_for_customer() && is_challenge_over)
}

/// An order ignores its payment's events up to the version that it has seen, and a restored payment uses those again.
/// A restored order has missed some.
pub(super) fn show_payment(facts: &Facts, order: &Order) -> Option<Step> {
    let payment = facts.payment.as_ref()?;
    let sale = &order.after_sale;
    let is_owed = payment.owed_minor > 0;
    let told_owed = facts.lost_value(|story| story.has_refund_failure);
    let due = with_balance(sale, payment);
    let told_withdrawn = facts.lost_value(|story| story.withdrawn_minor);
    let has_other_debt = order.has_refund_failure != is_owed || told_owed == Some(!is_owed);
    let has_other_withdrawal = order.state() == Some(OrderState::Confirmed)
        && (sale.withdrawn_minor != due.withdrawn_minor
            || told_withdrawn.is_some_and(|told| told != due.unaccounted_minor()));
    let is_ahead = order.payment_version.max(sale.withdrawn_version) > payment.version;
    // `RestoreCredit` publishes nothing. So an event that is still on its way may count a return's money as withdrawn.
    let may_get_outdated_event = payment.returned_minor > 0
        && !facts.recovered.is_empty()
        && sale.withdrawn_version < payment.version;
    let has_other_version = is_ahead || may_get_outdated_event;
    let known = sale.known_refunds(
        (order.state() == Some(OrderState::Cancelled)).then_some(order.card_minor),
        order.cancel_saga_id.is_some(),
        order.has_refund_failure,
    );
    (Some(known) != due.refunds || has_other_debt || has_other_withdrawal || has_other_version)
        .then_some(Step::ShowPayment)
}

/// `sale` with the sums of its payment.
pub(crate) fn with_balance(sale: &AfterSale, payment: &Payment) -> AfterSale {
    let (mut sale, balance) = (sale.clone(), payment.balance());
    sale.withdrawn_version = payment.version;
    sale.withdrawn_minor = balance.withdrawn();
    let refunds = sale.refunds.get_or_insert_default();
    refunds.paid_back_minor = balance.paid_back();
    refunds.owed_minor = balance.owed;
    sale
}

/// Whether the recovery can end with the order cancelled. A paused saga that goes forward can still be refused.
pub(super) fn may_be_undone(facts: &Facts, order: &Order) -> bool {
    let is_confirmed = facts
        .story()
        .is_some_and(|story| story.confirmation.is_some());
    match order.state() {
        Some(OrderState::Cancelling | OrderState::Cancelled) => true,
        Some(OrderState::Pending)
            if !is_confirmed && (order.is_paused || order.is_stuck_after_restore()) =>
        {
            true
        }
        _ => order.is_live() && order.is_compensating() || has_lost_its_cancellation(facts, order),
    }
}

/// What the returns that have not ended are to refund.
pub(super) fn returning_minor(facts: &Facts, order: &Order) -> i64 {
    let returns = with_lost_changes(facts, order).returns;
    let pending = returns.iter().filter(|taken| taken.is_pending());
    pending.map(|taken| taken.amount_minor).sum()
}
