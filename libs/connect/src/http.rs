//! HTTP clients with TLS, and the rule for proxies.

use std::{
    net::IpAddr,
    time::{Duration, SystemTime},
};

use reqwest::{
    Client, ClientBuilder, Url,
    header::{HeaderMap, RETRY_AFTER},
};

use crate::{Invalid, tls::ClientTls};

/// Returns the pause that a response at the time `now` asks for, in whole seconds. `Retry-After` has seconds or an HTTP
/// date, and any other text is ignored.
pub fn retry_after(headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    Some(Duration::from_secs(if is_number {
        text.parse().unwrap_or(u64::MAX)
    } else {
        let date = httpdate::parse_http_date(text).ok()?;
        let left = date.duration_since(now).unwrap_or_default();
        left.as_secs() + u64::from(left.subsec_nanos() > 0)
    }))
}

/// A client for `url`, with the present content of the files of `tls`. It follows `HTTPS_PROXY`, `HTTP_PROXY` and
/// `NO_PROXY` unless the host [`is_internal`].
pub fn client(
    url: &Url,
    tls: &ClientTls,
    configure: impl FnOnce(ClientBuilder) -> ClientBuilder,
) -> Result<Client, Invalid> {
    let mut builder = match url.scheme() {
        #[cfg(feature = "tls")]
        "https" => Client::builder()
            .tls_backend_preconfigured(tls.config()?)
            .https_only(true),
        #[cfg(not(feature = "tls"))]
        "https" => return Err(Invalid::new(tls.names().address, crate::NO_TLS)),
        _ => clear_text(),
    };
    if url.host_str().is_some_and(is_internal) {
        builder = builder.no_proxy();
    }
    configure(builder)
        .build()
        .map_err(|error| Invalid::new(tls.names().address, error))
}

/// For `http://` URLs. It does not load the system's CAs, which takes time and fails if there are none.
pub fn clear_text() -> ClientBuilder {
    let builder = Client::builder();
    #[cfg(feature = "tls")]
    let builder = builder.tls_certs_only([]);
    builder
}

/// Whether a host is on this machine or in a private network, judged by its name alone.
pub fn is_internal(host: &str) -> bool {
    match host
        .trim_matches(['[', ']'])
        .parse()
        .map(|ip: IpAddr| ip.to_canonical())
    {
        Ok(IpAddr::V4(ip)) => ip.is_loopback() || ip.is_private() || ip.is_unspecified(),
        Ok(IpAddr::V6(ip)) => ip.is_loopback() || ip.is_unique_local() || ip.is_unspecified(),
        Err(_) => (host.trim_end_matches('.').rsplit_once('.'))
            .is_none_or(|(_, last)| matches!(last, "svc" | "local" | "localhost" | "internal")),
    }
}

#[cfg(test)]
mod tests {
    use super::is_internal;

    #[test]
    fn only_local_and_cluster_hosts_are_internal() {
        for host in [
            "localhost",
            "127.0.0.1",
            "[::1]",
            "[::]",
            "[fd00::7]",
            "[::ffff:a01:203]",
            "10.1.2.3",
            "gateway-sim",
            "a.b.svc.cluster.local.",
        ] {
            assert!(is_internal(host), "{host}");
        }
        for host in [
            "api.example.com",
            "203.0.113.7",
            "[::ffff:203.0.113.7]",
            "[2001:db8::7]",
            "local.example.com",
        ] {
            assert!(!is_internal(host), "{host}");
        }
    }
}
