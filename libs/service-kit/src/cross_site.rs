//! Recognises the requests that another web site sends through a visitor's browser.
//!
//! A port on the loopback interface or in a private network is still reachable from every page that a browser there
//! opens. Such a page has two ways in:
//!
//! 1. It posts a form, or calls `fetch`. It cannot read the response, but the request has its effect (CSRF). The
//!    browser says where the request comes from, which [`sender`] reads.
//! 2. It points its own name to the port's address (DNS rebinding). The browser then treats the port as a part of
//!    that site, and lets it read the responses. Only the `Host` header shows this, which [`is_known_host`] checks.

use std::net::IpAddr;

use http::{HeaderMap, uri::Authority};

/// Who has sent a request, by the headers that a browser sets and no page can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sender {
    /// No browser, for example curl.
    Program,
    /// A page of the server itself.
    SameOrigin,
    /// Any other page, also one on another port of the same host.
    OtherOrigin,
}

/// The sender of a request that may change something. A browser's `GET` may lack both headers.
pub fn sender(headers: &HeaderMap) -> Sender {
    let is_own = |origin: &str| {
        let parts = origin.split_once("://");
        parts.is_some_and(|(scheme, host)| {
            // A proxy may add the default port, which an origin never has.
            let (own, port) = (
                header(headers, "host"),
                if scheme == "https" { ":443" } else { ":80" },
            );
            host.eq_ignore_ascii_case(own.strip_suffix(port).unwrap_or(own))
        })
    };
    // Browsers leave out `Sec-Fetch-Site` over plain HTTP to other hosts than localhost.
    match (header(headers, "sec-fetch-site"), header(headers, "origin")) {
        ("", "") => Sender::Program,
        ("same-origin", _) => Sender::SameOrigin,
        ("", origin) if is_own(origin) => Sender::SameOrigin,
        _ => Sender::OtherOrigin,
    }
}

/// Whether the `Host` header is one of `names`, `localhost` or an IP address. No other site can own the last two.
pub fn is_known_host(headers: &HeaderMap, names: &[String]) -> bool {
    let host = header(headers, "host").parse::<Authority>();
    host.is_ok_and(|authority| {
        let name = authority.host();
        is_address(name)
            || name.eq_ignore_ascii_case("localhost")
            || names.iter().any(|known| name.eq_ignore_ascii_case(known))
    })
}

fn is_address(host: &str) -> bool {
    host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
}

/// Parses one name of a setting that lists the known hosts.
///
/// # Errors
/// It has a scheme, a port or a wildcard.
pub fn host_name(text: &str) -> Result<String, &'static str> {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-._".contains(letter);
    let name = Some(text.trim()).filter(|name| is_address(name) || name.chars().all(is_allowed));
    name.map(str::to_owned)
        .ok_or("write a host name without scheme and port, such as tercet.example.com")
}

/// The value of a header. Empty if it is missing or not ASCII.
pub fn header<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    let value = headers.get(name).and_then(|value| value.to_str().ok());
    value.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use http::{HeaderName, HeaderValue};

    use super::*;

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for &(name, value) in pairs {
            headers.insert(
                HeaderName::from_static(name),
                HeaderValue::from_static(value),
            );
        }
        headers
    }

    #[test]
    fn listed_host_may_be_an_address_without_a_port() {
        assert_eq!(host_name("[fd00::7]").as_deref(), Ok("[fd00::7]"));
        host_name("[fd00::7]:8080").unwrap_err();
    }

    #[test]
    fn only_addresses_localhost_and_listed_names_are_known() {
        let names = ["console.example".to_owned()];
        let is_known = |host| is_known_host(&headers(&[("host", host)]), &names);
        let known = [
            "localhost:8080",
            "127.0.0.1",
            "[::1]:80",
            "Console.Example:443",
        ];
        assert_eq!(known.map(is_known), [true; 4]);
        let unknown = [
            "",
            "other.example",
            "localhost.other.example",
            "127.0.0.1.other.example",
        ];
        assert_eq!(unknown.map(is_known), [false; 4]);
    }

    #[test]
    fn fetch_metadata_or_else_the_origin_names_the_sender() {
        for (site, origin, expected) in [
            ("", "", Sender::Program),
            ("", "http://localhost:8081", Sender::SameOrigin),
            ("same-origin", "https://proxy.example", Sender::SameOrigin),
            ("", "http://localhost:3000", Sender::OtherOrigin),
            ("", "null", Sender::OtherOrigin),
            ("same-site", "http://localhost:8081", Sender::OtherOrigin),
            ("cross-site", "", Sender::OtherOrigin),
        ] {
            let host = ("host", "localhost:8081");
            let sent = headers(&[host, ("sec-fetch-site", site), ("origin", origin)]);
            assert_eq!(sender(&sent), expected, "{site} {origin}");
        }
        for (host, expected) in [
            ("Shop:80", Sender::SameOrigin),
            ("shop:443", Sender::OtherOrigin),
        ] {
            let sent = headers(&[("host", host), ("origin", "http://shop")]);
            assert_eq!(sender(&sent), expected, "{host}");
        }
    }
}
