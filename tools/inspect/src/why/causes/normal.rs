//! Orders that need no operator: finished, or in progress.

use tercet_client::{
    service::Service,
    view::{money, shortage, span},
};
use tercet_order_model::{domain::OrderState, saga::steps::MARK_CANCELLING};
use tercet_saga::Status;

use super::{Cause, Facts, Finding, Live, order_name, overload, services::is_parked};
use crate::why::words::moment;

pub(super) const NO_MONEY_KEPT: &str = ", and no money is kept";

pub(super) fn state(facts: &Facts) -> Option<Finding> {
    let order = facts.order()?;
    let name = order_name(facts);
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
            let sentence =
                format!("{name} is CONFIRMED: paid, and its stock is sold{lost}{refused}.");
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
            let sentence =
                format!("{name} is CANCELLED: {why}; nothing is reserved{NO_MONEY_KEPT}.");
            Some(Finding::new(Cause::Cancelled, sentence).next(finished))
        }
        (_, Some(live)) if live.saga.waits_for_customer() => Some(challenged(live, &name)),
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
            let broker = facts.parts.broker.as_ref();
            let is_read = is_read && broker.is_ok_and(|it| it.group.is_some());
            let known = if is_read { "" } else { " that could be read" };
            let waits = live.waits();
            let blocked = match overload(facts) {
                Some(why) => format!("it waits behind other orders, and {why}"),
                None if is_parked(facts, live) => {
                    return Some(parked(
                        live,
                        cause,
                        &format!("{name} {because}{waits} for {since}"),
                    ));
                }
                None => format!("nothing{known} blocks it"),
            };
            let sentence = format!("{name} {because}{waits} for {since}; {blocked}.");
            Some(Finding::new(cause, sentence).next(live.next_action()))
        }
        _ => None,
    }
}

fn challenged(live: Live<'_>, name: &str) -> Finding {
    let since = span(live.saga.step_since.age());
    let sentence = format!("{name} waits for its customer's 3-D Secure for {since}.");
    Finding::new(Cause::Running, sentence).next(live.timeout())
}

fn parked(live: Live<'_>, cause: Cause, waits: &str) -> Finding {
    let (program, tried) = (live.program(), moment(live.saga.changed));
    let sentence = format!(
        "{waits}; it was parked at {tried}, when {program} was unreachable, and {program} answers now."
    );
    let variable = live
        .service()
        .map_or("", |it| it.facts().participant_url_variable);
    Finding::new(cause, sentence)
        .next(format!(
            "once order-service reaches {program}, it wakes the parked orders in batches, as fast as they finish"
        ))
        .next(format!("at the latest, {}", live.next_action()))
        .next(live.timeout())
        .advise(format!(
            "if the live sagas in tercet overview do not get fewer, order-service cannot reach {program}: check {variable}"
        ))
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
    let name = order_name(facts);
    let Some(order) = facts.order() else {
        let sentence =
            format!("{name} is named by other rows, but the order database does not have it.");
        let advice = "check ORDER_DATABASE_URL; if that database was restored, tercet audit lists what it lost";
        return Finding::new(Cause::Unexplained, sentence).advise(advice);
    };
    let (id, state) = (order.id, &order.state);
    let sentence = format!("{name} is {state}, and no rule explains why: please report this.");
    Finding::new(Cause::Unexplained, sentence)
        .advise(format!("tercet audit, and tercet saga show {id}"))
}
