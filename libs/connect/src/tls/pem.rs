//! Certificates and keys in PEM files, and the cryptography that uses them.

use std::sync::Arc;

use rustls::{
    RootCertStore,
    crypto::CryptoProvider,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    sign::{CertifiedKey, SingleCertAndKey},
};

use crate::{File, Invalid, NO_TLS};

/// The program's own, if it has installed one. `variable` is what asks for TLS.
pub(super) fn provider(variable: &str) -> Result<Arc<CryptoProvider>, Invalid> {
    let provider = CryptoProvider::get_default().cloned();
    #[cfg(feature = "tls")]
    let provider =
        provider.or_else(|| Some(Arc::new(rustls::crypto::aws_lc_rs::default_provider())));
    provider.ok_or_else(|| Invalid::new(variable, NO_TLS))
}

pub(super) fn roots(file: &File) -> Result<RootCertStore, Invalid> {
    let mut roots = RootCertStore::empty();
    match roots.add_parsable_certificates(certificates(file)?) {
        (0, _) => Err(file.invalid("contains no valid CA certificate")),
        _ => Ok(roots),
    }
}

pub(super) fn identity(
    [certificate, key]: &[File; 2],
    provider: &CryptoProvider,
) -> Result<Arc<SingleCertAndKey>, Invalid> {
    let chain = certificates(certificate)?;
    let private = PrivateKeyDer::from_pem_slice(key.read_text()?.as_bytes())
        .map_err(|_| key.invalid("contains no unencrypted private key in PEM format"))?;
    match CertifiedKey::from_der(chain, private, provider) {
        Ok(identity) => Ok(Arc::new(identity.into())),
        Err(rustls::Error::InconsistentKeys(_)) => {
            Err(key.invalid("is not the key of the certificate"))
        }
        Err(rustls::Error::InvalidCertificate(error)) => {
            Err(certificate.invalid(format!("is not a usable X.509 v3 certificate: {error}")))
        }
        Err(error) => Err(key.invalid(format!("cannot be used: {error}"))),
    }
}

fn certificates(file: &File) -> Result<Vec<CertificateDer<'static>>, Invalid> {
    let text = file.read_text()?;
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let all = all.ok().filter(|all| !all.is_empty());
    all.ok_or_else(|| file.invalid("contains no certificate in PEM format"))
}
