//! A client reads all details that a server writes.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::time::Duration;

use tercet_grpc_status::{
    Code, Decoded, ErrorDomain, FieldViolations, Precondition, Problem, Reason, Resource, decode,
};
use tonic::Status;

const DOMAIN: ErrorDomain =
    ErrorDomain::new("tercet.dev").with_help_pages("https://tercet.dev/errors/");
const NOT_CANCELLABLE: Reason = Reason::new("ORDER_NOT_CANCELLABLE");
const INVALID_REQUEST: Reason = Reason::new("INVALID_REQUEST");

#[test]
fn all_details_are_decoded() {
    let sent = Problem::new(
        DOMAIN,
        Code::FailedPrecondition,
        NOT_CANCELLABLE,
        "order 7 is finished",
    )
    .with("order_id", "7")
    .resource("Order", "7")
    .precondition("STATE", "orders/7", "the order is CONFIRMED")
    .retry_after(Duration::from_millis(1500))
    .help("the states of an order", "https://tercet.dev/orders")
    .into_status();

    // A client receives the trailers, not the value.
    let received = Status::from_header_map(&headers(&sent)).unwrap();
    let decoded = decode(&received);

    assert_eq!(decoded.code, Code::FailedPrecondition);
    assert_eq!(decoded.message, "order 7 is finished");
    assert_eq!(decoded.reason, "ORDER_NOT_CANCELLABLE");
    assert_eq!(decoded.domain, "tercet.dev");
    assert_eq!(
        decoded.metadata.get("order_id").map(String::as_str),
        Some("7")
    );
    assert_eq!(decoded.retry_after, Some(Duration::from_millis(1500)));
    assert_eq!(
        decoded.resource,
        Some(Resource {
            kind: "Order".into(),
            name: "7".into()
        })
    );
    let state = Precondition {
        kind: "STATE".into(),
        subject: "orders/7".into(),
        description: "the order is CONFIRMED".into(),
    };
    assert_eq!(decoded.preconditions, [state]);
    assert_eq!(
        decoded.help,
        [
            "https://tercet.dev/errors/ORDER_NOT_CANCELLABLE.md",
            "https://tercet.dev/orders"
        ]
    );
    assert!(!decoded.is_transient());
}

#[test]
fn all_invalid_fields_are_listed() {
    let mut violations = FieldViolations::default();
    violations.check(true, "customer_id", "must be given");
    violations.check(false, "currency", "must be an ISO 4217 code");
    let quantity = violations.take("lines[0].quantity", "x".parse::<u32>());
    assert_eq!(quantity, None);

    let status = violations
        .into_result()
        .unwrap_err()
        .into_problem(DOMAIN, INVALID_REQUEST)
        .into_status();
    let fields: Vec<_> = decode(&status)
        .violations
        .into_iter()
        .map(|v| v.field)
        .collect();
    assert_eq!(status.code(), Code::InvalidArgument);
    assert_eq!(fields, ["currency", "lines[0].quantity"]);
    assert!(
        status.message().contains("must be an ISO 4217 code"),
        "{}",
        status.message()
    );
}

#[test]
fn a_status_without_details_is_decoded() {
    let decoded = decode(&Status::unavailable("sent by a proxy"));
    assert_eq!(decoded.reason, "");
    assert!(decoded.is_transient());
}

fn headers(status: &Status) -> http::HeaderMap {
    let mut headers = http::HeaderMap::new();
    status.add_header(&mut headers).unwrap();
    headers
}

/// Returns what a client reads, after a proxy with nginx's default of 4 kB for a response's headers.
fn through_a_proxy(status: &Status) -> Decoded {
    let headers = headers(status);
    let bytes = |(name, value): (&http::HeaderName, &http::HeaderValue)| {
        name.as_str().len() + value.len() + 32 // as HTTP/2 counts them
    };
    let size: usize = headers.iter().map(bytes).sum();
    assert!(size < 4_000, "{size}");
    decode(&Status::from_header_map(&headers).unwrap())
}

#[test]
fn any_status_fits_into_4_kb_of_headers() {
    let long = "ü ".repeat(5_000);
    let mut problem = Problem::new(DOMAIN, Code::InvalidArgument, INVALID_REQUEST, &long)
        .with("name", &long)
        .resource("Order", &long);
    for line in 0..10_000 {
        problem = problem.bad_field(format!("lines[{line}].sku"), "is wrong");
        problem = problem.precondition("STOCK", format!("lines[{line}]"), "is missing");
    }
    let decoded = through_a_proxy(&problem.into_status());
    assert_eq!(decoded.reason, "INVALID_REQUEST");
    assert!(decoded.message.starts_with("ü ü") && decoded.message.ends_with("..."));
    assert_eq!(decoded.violations[0].description, "is wrong");
    assert_eq!(decoded.preconditions[0].subject, "lines[0]");
}

#[test]
fn a_hundred_invalid_fields_fit_into_4_kb_of_headers() {
    let mut violations = FieldViolations::default();
    for line in 0..50 {
        let sku = format!("lines[{line}].sku");
        violations.add(sku, "may contain only letters, digits, '-', '_' and '.'");
        let quantity = format!("lines[{line}].quantity");
        violations.add(quantity, "must be at most 1000000 pieces of one SKU");
    }
    let sent = violations
        .into_problem(DOMAIN, INVALID_REQUEST)
        .into_status();

    let decoded = through_a_proxy(&sent);
    assert_eq!(decoded.violations.len(), 100);
    assert_eq!(decoded.violations[99].field, "lines[49].quantity");
    assert!(!decoded.violations[0].description.is_empty());
}
