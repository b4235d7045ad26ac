//! Keeps other web sites from using the JSON port through a browser, and lets programs pass.

use http::{HeaderMap, HeaderValue, Method, StatusCode};
use tercet_connect::{Invalid, Variables};
use url::Url;

use crate::cross_site::{self, Sender, header};

#[derive(Debug, Clone)]
pub(super) struct Guard {
    /// Of the variables.
    prefix: String,
    hosts: Vec<String>,
    /// A page that rebinds its name has no token, so such a server needs no list of hosts.
    pub(super) has_tokens: bool,
    /// Their pages may call the port.
    pub(super) origins: Vec<HeaderValue>,
}

impl Guard {
    pub(super) fn read(variables: &Variables, prefix: &str) -> Result<Self, Invalid> {
        Ok(Self {
            prefix: prefix.to_owned(),
            hosts: list(variables, &format!("{prefix}_HOSTS"), cross_site::host_name)?,
            has_tokens: false,
            origins: list(variables, &format!("{prefix}_CORS_ORIGINS"), origin)?,
        })
    }

    /// The status and the message for a request that is refused.
    pub(super) fn check(
        &self,
        method: &Method,
        headers: &HeaderMap,
    ) -> Result<(), (StatusCode, String)> {
        let prefix = &self.prefix;
        let serves_any_host = self.has_tokens && self.hosts.is_empty();
        if !serves_any_host && !cross_site::is_known_host(headers, &self.hosts) {
            let message = format!("unknown host name: add it to {prefix}_HOSTS");
            return Err((StatusCode::MISDIRECTED_REQUEST, message));
        }
        let origin = headers.get("origin");
        let is_allowed = method.is_safe()
            || cross_site::sender(headers) != Sender::OtherOrigin
            || origin.is_some_and(|origin| self.origins.contains(origin))
            || needs_preflight(headers);
        if is_allowed {
            return Ok(());
        }
        let message =
            format!("request from another site rejected: add its origin to {prefix}_CORS_ORIGINS");
        Err((StatusCode::FORBIDDEN, message))
    }
}

/// A browser sends these headers to another origin only after a CORS preflight has allowed it. If this server has not
/// done that, a proxy in front of it has. Basic credentials do not count, because a browser adds them automatically.
fn needs_preflight(headers: &HeaderMap) -> bool {
    let begins_with = |name: &str, start: &str| {
        let value = header(headers, name).get(..start.len());
        value.is_some_and(|value| value.eq_ignore_ascii_case(start))
    };
    begins_with("content-type", "application/json") || begins_with("authorization", "bearer ")
}

fn list<T>(
    variables: &Variables,
    name: &str,
    parse: fn(&str) -> Result<T, &'static str>,
) -> Result<Vec<T>, Invalid> {
    let listed = variables.get(name).unwrap_or_default().split([',', ' ']);
    listed
        .filter(|text| !text.is_empty())
        .map(|text| parse(text).map_err(|why| Invalid::new(name, format!("{text:?}: {why}"))))
        .collect()
}

fn origin(text: &str) -> Result<HeaderValue, &'static str> {
    let url = Url::parse(text)
        .ok()
        .filter(|url| url.path() == "/" && url.origin().is_tuple() && !text.contains('*'));
    url.and_then(|url| url.origin().ascii_serialization().parse().ok())
        .ok_or("it is not an origin, such as https://shop.example")
}
