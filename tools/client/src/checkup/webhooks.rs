//! The webhook endpoints whose events do not arrive without an operator.

use tercet_order_model::webhooks::EndpointState;

use super::{Check, Purpose};

/// The threshold of the alert `WebhooksUndelivered`.
const UNDELIVERED_SECONDS_MAX: f64 = 3_600.0;

/// `None` if the endpoint needs nothing.
pub fn webhook_problem(endpoint: &EndpointState) -> Option<Check> {
    let name = &endpoint.name;
    let problem = |found: &str, remedy: String| {
        Check::problem(Purpose::Running, format!("webhook {name}"), found, remedy)
    };
    let resend = format!("fix the receiver, then run tercet webhook resend {name} --reason WHY");
    if endpoint.is_removed {
        let found = "it has undelivered events, but ORDER_WEBHOOKS no longer names it";
        let remedy = format!(
            "if ENDPOINT is the same receiver under a new name, run tercet webhook resend ENDPOINT --from {name} --reason WHY; if nobody needs its events, tercet webhook discard {name} --reason WHY"
        );
        return endpoint.undelivered_seconds.map(|_| problem(found, remedy));
    }
    if endpoint.is_detached {
        let warning = Check::warning(
            Purpose::Running,
            format!("webhook {name}"),
            "tercet detach has disabled it; its events are kept",
            format!(
                "name the copy's own receiver in ORDER_WEBHOOKS, then run tercet webhook resend {name} --reason WHY"
            ),
        );
        return endpoint.undelivered_seconds.and(Some(warning));
    }
    if endpoint.is_disabled {
        let found = "it is disabled, because it answered 410 Gone; its events are kept";
        return Some(problem(found, resend));
    }
    let found = "an event is undelivered for over an hour; tercet webhook list shows why";
    let is_late = endpoint.undelivered_seconds? > UNDELIVERED_SECONDS_MAX;
    is_late.then(|| problem(found, resend))
}
