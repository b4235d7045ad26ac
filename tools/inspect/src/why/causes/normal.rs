//! Orders that need no operator: finished, or in progress.

use tercet_client::{
    service::Service,
    view::{money, shortage, span},
};
use tercet_order_model::{domain::OrderState, saga::cancel_order::MARK_CANCELLING};
use tercet_saga::Status;

use super::{Cause, Facts, Finding, Live, order_name, overload};
use crate::why::words::moment;

pub(super) fn state(facts: &Facts) -> Option<Finding> {
    let order = facts.order()?;
    let (name, since) = (order_name(facts), moment(order.changed));
    let finished = "nothing: it has finished";
    match (order.state(), Live::of(facts)) {
        (Some(OrderState::Confirmed), None) => {
            let refused = refused_cancel(facts);
            let lost = facts.payment().filter(|it| it.charged_back_minor > 0);
            let lost = lost.map_or_else(String::new, |it| {
                format!(
                    "; a lost dispute took {} back",
                    money(it.charged_back_minor, &it.currency)
                )
            });
            let sentence = format!(
                "{name} is CONFIRMED since {since}: paid, and its stock is sold{lost}{refused}."
            );
            Some(Finding::new(Cause::Confirmed, sentence).next(finished))
        }
        (Some(OrderState::Cancelled), None) => {
            let reason = order.reason().unwrap_or("no reason");
            let message = order
                .cancel_reason
                .as_ref()
                .map(|it| it.message.trim_end_matches('.'));
            let why = match message.unwrap_or_default() {
                "" => reason.to_owned(),
                message => format!("{message} ({reason})"),
            };
            let missing = order.cancel_reason.iter().flat_map(|it| &it.missing_lines);
            let missing = missing.map(|it| shortage(&it.sku, it.requested, it.available));
            let why = [why]
                .into_iter()
                .chain(missing)
                .collect::<Vec<_>>()
                .join("; ");
            let sentence = format!(
                "{name} is CANCELLED since {since}: {why}; nothing is reserved, and no money is kept."
            );
            Some(Finding::new(Cause::Cancelled, sentence).next(finished))
        }
        (_, Some(live)) => {
            let since = span(live.saga.step_since.age());
            let (cause, because) = if live.saga.status() == Some(Status::Compensating) {
                let reason = live.saga.failure_reason.as_deref().unwrap_or("no reason");
                let because = format!("is being undone because of {reason} and ");
                (Cause::Compensating, because)
            } else {
                (Cause::Running, String::new())
            };
            let is_read = Service::participants().all(|it| facts.not_read(it).is_none());
            let known = if is_read { "" } else { " that could be read" };
            let waits = live.waits();
            let blocked = match overload(facts) {
                Some(why) => format!("it waits behind other orders, and {why}"),
                None => format!("nothing{known} blocks it"),
            };
            let sentence = format!("{name} {because}{waits} since {since}; {blocked}.");
            Some(Finding::new(cause, sentence).next(live.next_action()))
        }
        _ => None,
    }
}

/// Why an order stayed confirmed although it was to be cancelled: its latest saga then is the one that failed.
fn refused_cancel(facts: &Facts) -> String {
    let cancel = facts.saga().filter(|saga| saga.step == MARK_CANCELLING);
    let reason = cancel.and_then(|saga| saga.failure_reason.as_deref());
    reason.map_or_else(String::new, |reason| {
        format!("; cancelling it failed, because its refund was refused ({reason})")
    })
}

/// If no rule holds.
pub(super) fn unexplained(facts: &Facts) -> Finding {
    let (name, state) = (
        order_name(facts),
        facts.order().map(|order| order.state.as_str()),
    );
    let state = state.unwrap_or("in an unknown state");
    let sentence = format!("{name} is {state}, and no rule explains why: please report this.");
    Finding::new(Cause::Unexplained, sentence).advise("tercet audit, and tercet saga show ID")
}
