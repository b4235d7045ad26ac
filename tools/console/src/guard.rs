//! Keeps other web sites from using the console through an operator's browser.

use std::sync::Arc;

use axum::{
    extract::{Request, State},
    http::{HeaderMap, HeaderValue, StatusCode},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use tercet_service_kit::cross_site::{Sender, header, is_known_host, sender};

use crate::state::Console;

const HEADERS: [(&str, &str); 5] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
         form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    // Not `no-referrer`: with it, browsers send `Origin: null`.
    ("referrer-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cache-control", "no-store"),
];
/// A year. Not for subdomains, which may belong to others.
const HSTS: (&str, &str) = ("strict-transport-security", "max-age=31536000");

pub(crate) async fn check(
    State(console): State<Arc<Console>>,
    mut request: Request,
    next: Next,
) -> Response {
    // HTTP/2 has the host in `:authority`.
    if let Some(Ok(host)) = request.uri().authority().map(|host| host.as_str().parse()) {
        request.headers_mut().insert("host", host);
    }
    let headers = request.headers();
    let hsts = is_https(&console, headers).then_some(HSTS);
    let mut response = if !is_known_host(headers, &console.settings.hosts) {
        let text = "unknown host name: add it to the console's setting CONSOLE_HOSTS\n";
        (StatusCode::MISDIRECTED_REQUEST, text).into_response()
    } else if !request.method().is_safe() && sender(headers) != Sender::SameOrigin {
        let text =
            "request from another site rejected: send the form from the console's own page\n";
        (StatusCode::FORBIDDEN, text).into_response()
    } else {
        next.run(request).await
    };
    for (name, value) in HEADERS.into_iter().chain(hsts) {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Whether the browser uses HTTPS, to the console or to the first proxy. Anybody can send these headers, but that
/// only makes the sender's own response stricter.
pub(crate) fn is_https(console: &Console, headers: &HeaderMap) -> bool {
    let first = |name| header(headers, name).split(',').next().unwrap_or_default();
    let is = |text: &str, word| text.trim().replace('"', "").eq_ignore_ascii_case(word);
    console.has_tls
        || is(first("x-forwarded-proto"), "https")
        || first("forwarded")
            .split(';')
            .any(|it| is(it, "proto=https"))
}
