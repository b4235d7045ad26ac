//! Says why a handshake failed, and which variable to check.

use std::{error::Error, io};

use rustls::{AlertDescription as Alert, CertificateError as Certificate};

/// The names of a client's settings.
#[derive(Debug, Clone, Copy)]
pub struct Names<'a> {
    /// The server's address.
    pub address: &'a str,
    /// The file of the trusted CAs.
    pub ca: &'a str,
    /// The file of the client's certificate.
    pub certificate: &'a str,
    /// The file of its key.
    pub key: &'a str,
}

impl Names<'_> {
    /// The TLS error among the causes of `error`, if there is one. The text is the same for each attempt.
    pub fn explain(&self, error: &(dyn Error + 'static)) -> Option<String> {
        let Self {
            address,
            ca,
            certificate,
            ..
        } = self;
        Some(match find(error)? {
            rustls::Error::InvalidCertificate(problem) => match problem {
                Certificate::UnknownIssuer | Certificate::BadSignature => {
                    format!("the server's certificate is from an unknown CA; check {ca}")
                }
                Certificate::Expired | Certificate::ExpiredContext { .. } => {
                    format!("the server's certificate has expired; renew it, or check {address}")
                }
                Certificate::NotValidYet | Certificate::NotValidYetContext { .. } => {
                    format!(
                        "the server's certificate is not valid yet; check the clocks and {address}"
                    )
                }
                Certificate::NotValidForName | Certificate::NotValidForNameContext { .. } => {
                    format!(
                        "the server's certificate is for another host name; check {address} ({problem})"
                    )
                }
                _ => format!("the server's certificate is not valid ({problem}); check {ca}"),
            },
            rustls::Error::AlertReceived(Alert::CertificateRequired) => {
                format!("the server requires a client certificate; set {certificate}")
            }
            rustls::Error::AlertReceived(
                alert @ (Alert::BadCertificate
                | Alert::CertificateExpired
                | Alert::CertificateRevoked
                | Alert::CertificateUnknown
                | Alert::DecryptError
                | Alert::UnknownCA
                | Alert::UnsupportedCertificate),
            ) => format!(
                "the server refused the client certificate ({alert:?}); check {certificate}"
            ),
            rustls::Error::InvalidMessage(_) => {
                format!("the server does not use TLS; check {address}")
            }
            other => format!("TLS failed: {other}; check {address}"),
        })
    }
}

fn find<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a rustls::Error> {
    // `source` of an I/O error skips the error that it wraps.
    match error.downcast_ref().and_then(io::Error::get_ref) {
        Some(wrapped) => find(wrapped),
        None => error.downcast_ref().or_else(|| find(error.source()?)),
    }
}
