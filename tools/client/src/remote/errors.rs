//! A gRPC status as text: what is wrong, which service says so, and what to do; from its google.rpc details.

use std::error::Error as _;

use tercet_contracts::ERROR_PAGES;
use tercet_grpc_status::{ProxyAnswer, causes, code_name};
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

use crate::failure::{Exit, Failure};

/// Scripts repeat these calls while they exit with [`Exit::Unreachable`].
const WAIT_FOR_RECOVERY: [&str; 5] = [
    "CancelOrder",
    "ClaimOrder",
    "ReleaseClaim",
    "ReportShipment",
    "ReturnLines",
];
const RECOVERY_ADVICE: [&str; 3] = [
    "run tercet recover first",
    "an operator who has checked what happened after the backup can add --accept-restored",
    "tercet explain RECOVERY_PENDING",
];

/// Explains a failed call of `method` of `service` at `url`.
pub(super) fn explain(service: &str, url: &str, method: &str, status: &Status) -> Failure {
    // It counts as an outage. But its code is kept, because a participant in another language gives no reason either.
    let bare_code = Some(status.code()).filter(|code| {
        *code != Code::Unavailable && status.source().is_none() && ProxyAnswer::may_be(status)
    });
    let status = &match status.code() {
        code if bare_code.is_some() => {
            let answer = format!("{} {}", code_name(code), status.message());
            ProxyAnswer::Other(answer.trim_end().to_owned()).into()
        }
        Code::Internal if is_reset(status) => {
            ProxyAnswer::Other("a reset of the call's stream".to_owned()).into()
        }
        _ => ProxyAnswer::reveal(status.clone()),
    };
    let details = status.get_error_details();
    let reason = details.error_info().map(|info| info.reason.clone());
    let answer = match &reason {
        Some(reason) => format!("{} {reason}", code_name(status.code())),
        None => code_name(bare_code.unwrap_or(status.code())).to_owned(),
    };
    let exit = exit_for(status.code());
    let mut failure = Failure::new(exit, what(exit, service, status));
    failure.endpoint = Some(format!("{service} at {url}, {method}: {answer}"));
    failure.details = parts(&details);
    failure.advice = advice(exit, service, &details);
    if let Some(info) = details
        .error_info()
        .filter(|it| it.reason == "RECOVERY_PENDING")
    {
        // For an operator it is a refusal, which the override ends. Other callers can only wait.
        let can_override = info
            .metadata
            .get("can_override")
            .is_some_and(|it| it == "true");
        if can_override || !WAIT_FOR_RECOVERY.contains(&method) {
            failure.exit = Exit::Refused;
        }
        failure.advice = RECOVERY_ADVICE.map(str::to_owned).into();
    }
    let is_sku = |field: &str| field.ends_with("].sku");
    if reason.as_deref() == Some("STOCK_NOT_FOUND")
        || failure.details.iter().any(|(field, _)| is_sku(field))
    {
        failure
            .advice
            .insert(0, "tercet product list shows the SKUs".to_owned());
    }
    if status.code() == Code::Unauthenticated {
        failure.advice.insert(
            0,
            "set TERCET_TOKEN, or TERCET_OAUTH_CLIENT_ID, or GRPC_TLS_CLIENT_CERT_FILE and GRPC_TLS_CLIENT_KEY_FILE"
                .to_owned(),
        );
    } else if status.code() == Code::Unimplemented {
        failure.advice.insert(0, format!(
            "{service} is of an older release than this command, or its URL is that of another service"
        ));
    } else if ProxyAnswer::of(status) == Some(ProxyAnswer::Http(431)) {
        failure.what = format!("the token is too large for {service}, or for a proxy before it");
        let advice = "a service takes 64 KiB of headers: let the issuer leave out groups";
        failure.advice.push(advice.to_owned());
    } else if reason.is_none() && exit == Exit::Failed && url.starts_with("http://") {
        failure.advice.push(format!(
            "if {service} uses TLS, its URL must begin with https://; a proxy before it needs HTTP/2"
        ));
    }
    failure
}

fn is_reset(status: &Status) -> bool {
    let mut of_http2 = causes(status).filter_map(|error| error.downcast_ref::<h2::Error>());
    of_http2.any(|error| error.is_reset() && error.is_remote())
}

fn exit_for(code: Code) -> Exit {
    match code {
        Code::NotFound => Exit::NotFound,
        Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled => Exit::Unreachable,
        Code::InvalidArgument
        | Code::AlreadyExists
        | Code::PermissionDenied
        | Code::Unauthenticated
        | Code::ResourceExhausted
        | Code::FailedPrecondition
        | Code::Aborted
        | Code::OutOfRange => Exit::Refused,
        Code::Ok | Code::Unknown | Code::Unimplemented | Code::Internal | Code::DataLoss => {
            Exit::Failed
        }
    }
}

fn what(exit: Exit, service: &str, status: &Status) -> String {
    match (exit, status.message()) {
        (Exit::Unreachable, message) if status.get_details_error_info().is_none() => {
            format!("{service} did not answer: {message}")
        }
        (_, "") => format!("{service} gave no reason"),
        (_, message) => message.to_owned(),
    }
}

fn parts(details: &ErrorDetails) -> Vec<(String, String)> {
    let mut parts = Vec::new();
    if let Some(bad) = details.bad_request() {
        let fields = bad.field_violations.iter();
        parts.extend(fields.map(|v| (v.field.clone(), v.description.clone())));
    }
    if let Some(failed) = details.precondition_failure() {
        let violations = failed.violations.iter();
        parts.extend(violations.map(|v| (v.subject.clone(), v.description.clone())));
    }
    parts
}

fn advice(exit: Exit, service: &str, details: &ErrorDetails) -> Vec<String> {
    let mut advice = Vec::new();
    if let Some(delay) = details.retry_info().and_then(|info| info.retry_delay) {
        advice.push(format!(
            "send it again in {} s, under the same key",
            delay.as_secs_f64()
        ));
    } else if exit == Exit::Unreachable {
        advice.push(format!(
            "is {service} running, and is its URL right? Then send it again"
        ));
    }
    if let Some(help) = details.help() {
        let links = help.links.iter();
        advice.extend(links.map(|link| reading(&link.url)));
    }
    advice
}

/// A path in the repository is of no use to someone who has only the program.
fn reading(url: &str) -> String {
    let page = url.strip_prefix(ERROR_PAGES);
    match page.and_then(|it| it.strip_suffix(".md")) {
        Some(reason) => format!("tercet explain {reason}"),
        None => format!("read {url}"),
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::HashMap, time::Duration};

    use super::*;

    fn failure(code: Code, message: &str, details: ErrorDetails) -> Failure {
        let status = Status::with_error_details(code, message, details);
        explain(
            "order-service",
            "http://127.0.0.1:50051",
            "PlaceOrder",
            &status,
        )
    }

    #[test]
    fn every_bad_field_is_listed() {
        let mut details = ErrorDetails::new();
        details
            .set_error_info("INVALID_BASKET", "tercet.dev", HashMap::new())
            .add_bad_request_violation("currency", "must be EUR")
            .add_bad_request_violation("lines[0].quantity", "must be 1 or more");
        let failure = failure(
            Code::InvalidArgument,
            "the basket cannot be ordered",
            details,
        );
        assert_eq!(failure.exit, Exit::Refused);
        assert_eq!(failure.details.len(), 2);
        assert_eq!(
            failure.endpoint.as_deref(),
            Some(
                "order-service at http://127.0.0.1:50051, PlaceOrder: \
                 INVALID_ARGUMENT INVALID_BASKET"
            )
        );
    }

    #[test]
    fn retry_delay_and_help_link_become_advice() {
        let mut details = ErrorDetails::new();
        details
            .set_error_info("ORDER_CONFIRMING", "tercet.dev", HashMap::new())
            .set_retry_info(Some(Duration::from_millis(500)))
            .add_help_link(
                "what it means",
                "https://tercet.dev/errors/ORDER_CONFIRMING",
            )
            .add_help_link("what it means", "docs/errors/ORDER_CONFIRMING.md");
        let failure = failure(Code::Aborted, "the order is being confirmed", details);
        assert_eq!(
            failure.advice,
            [
                "send it again in 0.5 s, under the same key",
                "read https://tercet.dev/errors/ORDER_CONFIRMING",
                "tercet explain ORDER_CONFIRMING"
            ]
        );
    }

    #[test]
    fn missing_answer_is_not_a_refusal() {
        let failure = failure(Code::Unavailable, "tcp connect error", ErrorDetails::new());
        assert_eq!(failure.exit, Exit::Unreachable);
        assert_eq!(
            failure.what,
            "order-service did not answer: tcp connect error"
        );
        assert_eq!(failure.advice.len(), 1);
    }

    #[test]
    fn bare_unimplemented_is_an_outage_and_keeps_its_code() {
        let status = Status::unimplemented("Method not found!");
        let failure = explain("inventory-service", "http://stock", "GetOverview", &status);
        assert_eq!(failure.exit, Exit::Unreachable);
        assert!(failure.has_reason("UNIMPLEMENTED"), "{failure:?}");
    }

    #[test]
    fn only_a_broken_connection_gets_advice_about_tls() {
        let missing = "grpc-status header missing, mapped from HTTP status code";
        for (code, message, expected) in [
            (Code::Unknown, "transport error", "TLS"),
            (Code::Unknown, "", "is its URL right"),
            (Code::Unimplemented, "", "is its URL right"),
            (Code::Unknown, &format!("{missing} 431"), "64 KiB"),
            (
                Code::Internal,
                &format!("{missing} 400"),
                "is its URL right",
            ),
        ] {
            let mut status = Status::new(code, message);
            if expected == "TLS" {
                status.set_source(std::sync::Arc::new(std::io::Error::other(message)));
            }
            let advice = explain("order-service", "http://order", "GetOrder", &status).advice;
            assert!(
                advice.len() == 1 && advice[0].contains(expected),
                "{advice:?}"
            );
        }
    }

    #[test]
    fn pending_recovery_is_retried_unless_the_caller_can_override() {
        for (method, can_override, exit) in [
            ("CancelOrder", Some("false"), Exit::Unreachable),
            ("ClaimOrder", None, Exit::Unreachable),
            ("CancelOrder", Some("true"), Exit::Refused),
            ("PlaceOrder", Some("false"), Exit::Refused),
        ] {
            let metadata = can_override.map(|it| ("can_override".to_owned(), it.to_owned()));
            let metadata: HashMap<_, _> = metadata.into_iter().collect();
            let details = ErrorDetails::with_error_info("RECOVERY_PENDING", "tercet.dev", metadata);
            let status = Status::with_error_details(Code::Unavailable, "restored", details);
            let failure = explain("order-service", "", method, &status);
            assert_eq!(failure.exit, exit, "{method} {can_override:?}");
            assert!(!failure.is_outcome_unknown());
        }
    }

    #[test]
    fn unknown_id_has_its_own_exit_code() {
        let failure = failure(Code::NotFound, "there is no order 7", ErrorDetails::new());
        assert_eq!(failure.exit, Exit::NotFound);
    }
}
