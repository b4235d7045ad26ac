//! The TLS settings of a client.

use std::{
    io::{self, Read as _},
    net::{TcpStream, ToSocketAddrs as _},
    sync::{Arc, LazyLock},
    time::Duration,
};

use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned, pki_types::ServerName};

use super::{Names, pem};
use crate::{File, Invalid, Variables};

const DIAGNOSIS_TIMEOUT: Duration = Duration::from_secs(1);

/// `SSL_CERT_FILE` and `SSL_CERT_DIR` replace them.
static SYSTEM_ROOTS: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    Arc::new(roots)
});

/// The CAs that a client trusts, and its own certificate. With a CA file it trusts only that; without, the system's.
#[derive(Debug, Clone)]
pub struct ClientTls {
    names: Names<'static>,
    ca: Option<File>,
    identity: Option<[File; 2]>,
}

impl ClientTls {
    /// Reads the variables `names`, and checks their files.
    pub fn read(variables: &Variables, names: Names<'static>) -> Result<Self, Invalid> {
        let tls = Self {
            identity: variables.file_pair(names.certificate, names.key)?,
            ..Self::without_certificate(variables, names)
        };
        if !tls.files().is_empty() {
            tls.config()?;
        }
        Ok(tls)
    }

    /// Reads only the variable of the CA file, and checks nothing.
    pub fn without_certificate(variables: &Variables, names: Names<'static>) -> Self {
        Self {
            names,
            ca: variables.file(names.ca),
            identity: None,
        }
    }

    /// The names of its variables.
    pub fn names(&self) -> Names<'static> {
        self.names
    }

    /// The files of [`config`](Self::config), for [`Reloading`](crate::Reloading).
    pub fn files(&self) -> Vec<File> {
        self.ca
            .iter()
            .chain(self.identity.iter().flatten())
            .cloned()
            .collect()
    }

    /// The configuration with the present content of the files.
    pub fn config(&self) -> Result<ClientConfig, Invalid> {
        let provider = pem::provider(self.names.address)?;
        let roots = match &self.ca {
            Some(file) => Arc::new(pem::roots(file)?),
            None => Arc::clone(&SYSTEM_ROOTS),
        };
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(|error| Invalid::new(self.names.address, error))?
            .with_root_certificates(roots);
        Ok(match &self.identity {
            Some(files) => builder.with_client_cert_resolver(pem::identity(files, &provider)?),
            None => builder.with_no_client_auth(),
        })
    }

    /// Makes a handshake with `host:port` and explains its TLS error, for clients that do not report theirs. Blocks.
    pub fn diagnose(&self, address: &str) -> Option<String> {
        let config = Arc::new(self.config().ok()?);
        let name = Self::server_name(address.rsplit_once(':')?.0).ok()?;
        let mut addresses = address.to_socket_addrs().ok()?;
        let socket =
            addresses.find_map(|it| TcpStream::connect_timeout(&it, DIAGNOSIS_TIMEOUT).ok())?;
        socket.set_read_timeout(Some(DIAGNOSIS_TIMEOUT)).ok()?;
        let mut stream = StreamOwned::new(ClientConnection::new(config, name).ok()?, socket);
        // In TLS 1.3 a server refuses a client's certificate after the handshake.
        self.names.explain(&stream.read(&mut [0]).err()?)
    }

    pub(crate) fn server_name(host: &str) -> io::Result<ServerName<'static>> {
        ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(io::Error::other)
    }
}
