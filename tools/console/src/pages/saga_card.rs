//! What the page of an order and the page of a saga both show of a saga: `templates/saga_card.html`.

use serde_json::{Value, json};
use tercet_client::{admin::End, view::WholeSagaView};
use tercet_contracts::payment::v1::GatewayCall;
use tercet_service_kit::clock::{Clock as _, SystemClock};

use crate::{
    pictures::{lanes, outline::Outline, steps},
    refusals::{close_order_refusal, close_refusal, compensate_refusal, skip_refusal},
    visit::Visit,
};

/// `calls` are those to the card processor, if the page has them.
pub(super) fn of(visit: &Visit, whole: &WholeSagaView, calls: Option<&[GatewayCall]>) -> Value {
    let (saga, log) = (&whole.saga, &whole.log);
    let (outline, close_refusal) = if visit.is_order(saga) {
        (
            Outline::of_order(saga),
            close_order_refusal(whole, End::Done),
        )
    } else {
        (Outline::of(whole), close_refusal(whole))
    };
    let jaeger = visit.console.settings.jaeger_url.as_ref();
    json!({
        "saga": saga,
        "is_delayed": whole.is_delayed(),
        "awaits_decision": whole.awaits_decision(),
        "stuck_cause": whole.stuck_cause,
        "failure_message": whole.failure_message,
        "compensate_refusal": compensate_refusal(whole),
        "skip_refusal": skip_refusal(whole),
        "close_refusal": close_refusal,
        "trace_url": jaeger.map(|url| format!("{}/trace/{}", url.trim_end_matches('/'), saga.trace_id)),
        "steps": steps::of(saga, log, &outline),
        "is_partial": outline.is_partial(),
        "lanes": lanes::of(saga, log, &outline, calls, SystemClock.now()),
        "outcomes": outcomes(whole, &outline),
    })
}

/// The steps that have a result or an error, in the order in which they run.
fn outcomes(whole: &WholeSagaView, outline: &Outline<'_>) -> Vec<Value> {
    let mut names: Vec<_> = outline.step_names().collect();
    // A long timeline leaves out its middle, so an outline that was made of it may lack steps.
    for name in whole.results.keys().chain(whole.last_errors.keys()) {
        if !names.contains(&name.as_str()) {
            names.push(name);
        }
    }
    let row = |name: &str| {
        let result = whole.results.get(name).and_then(indented);
        let error = whole.last_errors.get(name);
        (result.is_some() || error.is_some())
            .then(|| json!({ "step": name, "result": result, "error": error }))
    };
    names.into_iter().filter_map(row).collect()
}

/// `None` for null, which is what a saga without data and a step without a result have.
pub(super) fn indented(value: &Value) -> Option<String> {
    (!value.is_null()).then(|| format!("{value:#}"))
}
