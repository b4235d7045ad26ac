//! A failure in the words of the shop.

use tercet_client::failure::{Exit, Failure};

/// A service's own message does not name it, so an outage is put in words here.
pub(crate) fn message(failure: &Failure) -> String {
    let service = failure
        .endpoint
        .as_deref()
        .and_then(|endpoint| endpoint.split(' ').next());
    match service.filter(|_| failure.exit == Exit::Unreachable) {
        Some(service) if failure.has_reason("TEMPORARILY_UNAVAILABLE") => {
            format!("{service} is running, but cannot use its database")
        }
        Some(service) => format!("{service} is down or does not answer"),
        None if failure.has_reason("INVALID_REQUEST") && !failure.details.is_empty() => {
            "something that you have entered is not possible".to_owned()
        }
        None => failure.what.clone(),
    }
}

/// Of a refusal, the fields that are wrong. Only a fault needs the service's own answer.
pub(crate) fn details(failure: &Failure) -> Vec<String> {
    if matches!(failure.exit, Exit::Failed | Exit::Unreachable) {
        let cause = Some(&failure.what).filter(|what| **what != message(failure));
        return cause
            .into_iter()
            .chain(&failure.endpoint)
            .cloned()
            .collect();
    }
    // Any other refusal's message says it all.
    if failure.endpoint.is_some() && !failure.has_reason("INVALID_REQUEST") {
        return Vec::new();
    }
    let field = |(name, problem): &(String, String)| format!("{}: {problem}", label(name));
    failure.details.iter().map(field).collect()
}

/// `Amount` for `amount_minor`, and `Quantity` for `lines[0].quantity`.
fn label(field: &str) -> String {
    let name = field.rsplit('.').next().unwrap_or(field);
    match name.trim_end_matches("_minor").trim_end_matches("_id") {
        "sku" => "SKU".to_owned(),
        "lines" => "Goods".to_owned(),
        "actor" => "Your name".to_owned(),
        "on_hand_delta" => "Change".to_owned(),
        name => crate::wording::words(&name.to_uppercase()),
    }
}
