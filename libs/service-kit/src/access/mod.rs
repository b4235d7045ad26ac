//! Who may call what. A caller proves its name and roles by a JWT or a client certificate, and a table gives each
//! method its roles. Without `AUTH_OIDC_ISSUER`, `AUTH_JWKS_FILE` and `AUTH_CERTIFICATE_ROLES`, every call is
//! allowed, so such a server listens only on the loopback unless [`Insecure`](tercet_connect::Insecure) allows more.

mod authenticator;
mod caller;
mod claims;
mod jwt;
mod key_set;
mod keys;

pub use authenticator::{Authenticator, bearer};
pub use caller::{Caller, actor};

/// Each method, as `package.Service/Method`, with the roles that may call it. All other methods are denied.
pub type Methods = &'static [(&'static str, &'static [&'static str])];

/// The role of the one service that sends the commands of sagas. No credential grants it: it is the caller with the
/// role `service` and the name `AUTH_ORCHESTRATOR`.
pub const ORCHESTRATOR: &str = "orchestrator";
