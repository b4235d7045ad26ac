//! The TLS settings of a server.

use std::sync::Arc;

use rustls::{ServerConfig, server::WebPkiClientVerifier};

use super::pem;
use crate::{Invalid, Reloading, Variables};

/// A server's certificate, and the CAs of its clients. Rotated files apply to new connections.
#[derive(Debug, Clone)]
pub struct ServerTls {
    config: Reloading<ServerConfig>,
    requires_client_certificate: bool,
}

impl ServerTls {
    /// Reads `{prefix}_CERT_FILE`, `_KEY_FILE`, `_CLIENT_CA_FILE` and `_REQUIRE_CLIENT_CERT`. `None`: no TLS.
    /// `protocol` is offered by ALPN: `h2` or `http/1.1`.
    pub fn read(
        variables: &Variables,
        prefix: &str,
        protocol: &'static str,
    ) -> Result<Option<Self>, Invalid> {
        let [certificate, key, ca, require] = [
            "CERT_FILE",
            "KEY_FILE",
            "CLIENT_CA_FILE",
            "REQUIRE_CLIENT_CERT",
        ]
        .map(|name| format!("{prefix}_{name}"));
        let (clients, is_required) = (variables.file(&ca), variables.flag(&require)?);
        if is_required == Some(true) && clients.is_none() {
            return Err(Invalid::new(&ca, format!("is missing; {require} needs it")));
        }
        let Some(identity) = variables.file_pair(&certificate, &key)? else {
            return match clients {
                Some(_) => Err(Invalid::new(
                    &certificate,
                    format!("is missing; {ca} needs it"),
                )),
                None => Ok(None),
            };
        };
        let requires_client_certificate = clients.is_some() && is_required != Some(false);
        let files: Vec<_> = identity.iter().chain(&clients).cloned().collect();
        let config = Reloading::new(files, move || {
            let provider = pem::provider(&certificate)?;
            let verifier = match &clients {
                None => WebPkiClientVerifier::no_client_auth(),
                Some(file) => {
                    let roots = Arc::new(pem::roots(file)?);
                    let mut builder =
                        WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider));
                    if is_required == Some(false) {
                        builder = builder.allow_unauthenticated();
                    }
                    builder.build().map_err(|error| file.invalid(error))?
                }
            };
            let mut config = ServerConfig::builder_with_provider(Arc::clone(&provider))
                .with_safe_default_protocol_versions()
                .map_err(|error| Invalid::new(&certificate, error))?
                .with_client_cert_verifier(verifier)
                .with_cert_resolver(pem::identity(&identity, &provider)?);
            config.alpn_protocols = vec![protocol.into()];
            Ok(config)
        })?;
        Ok(Some(Self {
            config,
            requires_client_certificate,
        }))
    }

    /// The configuration for the next connection.
    pub fn config(&self) -> Arc<ServerConfig> {
        self.config.get()
    }

    /// Whether a client without a certificate of the client CA is refused.
    pub fn requires_client_certificate(&self) -> bool {
        self.requires_client_certificate
    }
}
