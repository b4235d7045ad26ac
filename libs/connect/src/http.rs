//! HTTP clients with TLS, and the rule for proxies.

use std::net::IpAddr;

use reqwest::{Client, ClientBuilder, Url};

use crate::{Invalid, tls::ClientTls};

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
