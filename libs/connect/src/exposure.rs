//! Whether a port may listen beyond the loopback.

use std::net::SocketAddr;

use crate::{Invalid, Variables};

const INSECURE: &str = "AUTH_INSECURE";
const UNAUTHENTICATED: &str = "unauthenticated";
const PLAINTEXT_TOKENS: &str = "plaintext-tokens";

/// What makes a port unsafe beyond the loopback. `AUTH_INSECURE` can allow one of them. Neither includes the other, so
/// that a server which loses its `AUTH_OIDC_ISSUER` does not open to everyone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Insecure {
    /// Anyone who reaches the port can use it.
    Unauthenticated,
    /// The port takes tokens without TLS.
    PlaintextTokens,
}

/// A port would be unsafe on this address, and `AUTH_INSECURE` does not allow that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("cannot listen on {address}: beyond the loopback, {}; see tercet explain access", .weakness.advice())]
pub struct Exposed {
    address: SocketAddr,
    weakness: Insecure,
}

impl Insecure {
    /// Reads what `AUTH_INSECURE` allows.
    pub fn allowed(variables: &Variables) -> Result<Option<Self>, Invalid> {
        let chosen = variables.choice(INSECURE, &[UNAUTHENTICATED, PLAINTEXT_TOKENS])?;
        Ok(chosen.map(|value| match value {
            UNAUTHENTICATED => Self::Unauthenticated,
            _ => Self::PlaintextTokens,
        }))
    }

    /// Checks that a port with this weakness may listen on `address`.
    pub fn check(self, address: SocketAddr, allowed: Option<Self>) -> Result<(), Exposed> {
        if is_loopback(address) || allowed == Some(self) {
            return Ok(());
        }
        Err(Exposed {
            address,
            weakness: self,
        })
    }

    fn advice(self) -> String {
        match self {
            Self::Unauthenticated => format!(
                "anyone could use this port. Turn on authentication, \
                 or set {INSECURE}={UNAUTHENTICATED} if only trusted callers can reach it"
            ),
            Self::PlaintextTokens => format!(
                "tokens would arrive in clear text. Turn on TLS, \
                 or set {INSECURE}={PLAINTEXT_TOKENS} if the network encrypts them"
            ),
        }
    }
}

/// Checks that a token or a secret may be sent to this host. Either value of `AUTH_INSECURE` says that the network is
/// trusted.
#[cfg(feature = "oidc")]
pub(crate) fn check_destination(
    (scheme, host): (Option<&str>, Option<&str>),
    allowed: Option<Insecure>,
) -> Result<(), String> {
    let host = host.unwrap_or_default().trim_matches(['[', ']']);
    let is_local = host.eq_ignore_ascii_case("localhost")
        || host
            .parse()
            .is_ok_and(|ip| is_loopback(SocketAddr::new(ip, 0)));
    if scheme == Some("https") || is_local || allowed.is_some() {
        return Ok(());
    }
    Err(format!(
        "a credential would go to {host} in clear text. Use https://, \
         or set {INSECURE}={PLAINTEXT_TOKENS} if the network encrypts it"
    ))
}

fn is_loopback(address: SocketAddr) -> bool {
    address.ip().to_canonical().is_loopback()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_addresses_need_no_choice() {
        let is_allowed = |address: &str| {
            let checked = Insecure::Unauthenticated.check(address.parse().unwrap(), None);
            checked.is_ok()
        };
        let local = ["127.0.0.1:1", "127.8.0.2:1", "[::1]:1", "[::ffff:7f00:1]:1"];
        assert_eq!(local.map(is_allowed), [true; 4]);
        let others = ["0.0.0.0:1", "[::]:1", "10.0.0.1:1", "[::ffff:0:0]:1"];
        assert_eq!(others.map(is_allowed), [false; 4]);
    }
}
