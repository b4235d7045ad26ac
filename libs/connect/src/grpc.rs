//! gRPC channels with TLS, and bearer tokens. A channel never uses an HTTP proxy.

use std::{io, net::SocketAddr, time::Duration};

use hyper_util::{client::legacy::connect::HttpConnector, rt::TokioIo};
use secrecy::{ExposeSecret as _, SecretString};
use tokio::{io::AsyncBufReadExt as _, net::TcpStream, time::timeout};
use tokio_rustls::{TlsConnector, client::TlsStream};
use tonic::{
    metadata::{AsciiMetadataValue, MetadataMap},
    transport::{Channel, Endpoint, Error, Uri},
};
use tower::{BoxError, ServiceExt as _, service_fn};

use crate::{
    Insecure, Invalid, Secret, Variables,
    exposure::check_destination,
    oidc::ClientCredentials,
    tls::{ClientTls, Names},
};

/// The variable of the token that is sent with each call.
pub const TOKEN: &str = "TERCET_TOKEN";

/// How long a new connection waits for the server's first bytes. Most servers send them immediately.
const PREFACE_TIMEOUT: Duration = Duration::from_millis(500);

/// How a client verifies a service, and proves who it is.
#[derive(Debug, Clone)]
pub struct Credentials {
    /// For `https://` addresses.
    pub tls: ClientTls,
    token: Option<Secret>,
    client: Option<ClientCredentials>,
    insecure: Option<Insecure>,
}

impl Credentials {
    /// Reads `GRPC_TLS_CA_FILE`, `GRPC_TLS_CLIENT_CERT_FILE`, `GRPC_TLS_CLIENT_KEY_FILE`, and [`TOKEN`] or
    /// `TERCET_OAUTH_…`. `address` is the name of the setting with the service's URL, for errors.
    pub fn read(variables: &Variables, address: &'static str) -> Result<Self, Invalid> {
        let token = Secret::read(variables, TOKEN)?;
        if token
            .as_ref()
            .is_some_and(|token| bearer(&token.get()).is_none())
        {
            return Err(Invalid::new(TOKEN, "must be one line of ASCII text"));
        }
        let client = ClientCredentials::read(variables, "TERCET_OAUTH_TOKEN_ENDPOINT_URL")?;
        if token.is_some() && client.is_some() {
            return Err(Invalid::new(
                TOKEN,
                "set only this or TERCET_OAUTH_CLIENT_ID",
            ));
        }
        Ok(Self {
            tls: ClientTls::read(variables, names(address))?,
            token,
            client,
            insecure: Insecure::allowed(variables)?,
        })
    }

    /// The same with another token.
    #[must_use]
    pub fn with_token(mut self, token: Secret) -> Self {
        self.token = Some(token);
        self.client = None;
        self
    }

    /// The client credentials, if the token comes from a provider.
    pub fn client(&self) -> Option<&ClientCredentials> {
        self.client.as_ref()
    }

    /// Whether calls carry a token.
    pub fn has_token(&self) -> bool {
        self.token.is_some() || self.client.is_some()
    }

    /// Checks that a token may be sent to `url`: with TLS, on the loopback, or because `AUTH_INSECURE` allows it.
    pub fn check_token_destination(&self, url: &str) -> Result<(), Invalid> {
        let url = url.parse::<Uri>().unwrap_or_default();
        let checked = check_destination((url.scheme_str(), url.host()), self.insecure);
        checked.map_err(|problem| Invalid::new(self.tls.names().address, problem))
    }

    /// Adds the token to a call, if there is one.
    pub fn authorize(&self, metadata: &mut MetadataMap) {
        let value = match &self.client {
            Some(client) => client.token().ok().and_then(|it| bearer(&it.text)),
            None => self.token.as_ref().and_then(|it| bearer(&it.get())),
        };
        if let Some(value) = value {
            metadata.insert("authorization", value);
        }
    }
}

/// The system's CAs, no certificate and no token.
impl Default for Credentials {
    fn default() -> Self {
        let tls = ClientTls::without_certificate(&Variables::default(), names("the URL"));
        Self {
            tls,
            token: None,
            client: None,
            insecure: None,
        }
    }
}

fn names(address: &'static str) -> Names<'static> {
    Names {
        address,
        ca: "GRPC_TLS_CA_FILE",
        certificate: "GRPC_TLS_CLIENT_CERT_FILE",
        key: "GRPC_TLS_CLIENT_KEY_FILE",
    }
}

fn bearer(token: &SecretString) -> Option<AsciiMetadataValue> {
    let token = token.expose_secret().trim_start_matches("Bearer ");
    let mut value: AsciiMetadataValue = format!("Bearer {token}").parse().ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// A channel that connects when it is first used. Each connection to an `https://` URL uses TLS with the present
/// content of the files, or fails.
pub fn channel(
    url: &str,
    tls: &ClientTls,
    configure: impl FnOnce(Endpoint) -> Endpoint,
) -> Result<Channel, Error> {
    lazy_channel(url, None, tls, configure)
}

/// A [`channel`] that connects to one of the addresses of the name in `url`. TLS verifies that name.
pub fn channel_at(
    url: &str,
    address: SocketAddr,
    tls: &ClientTls,
    configure: impl FnOnce(Endpoint) -> Endpoint,
) -> Result<Channel, Error> {
    lazy_channel(url, Some(address), tls, configure)
}

fn lazy_channel(
    url: &str,
    address: Option<SocketAddr>,
    tls: &ClientTls,
    configure: impl FnOnce(Endpoint) -> Endpoint,
) -> Result<Channel, Error> {
    let endpoint = Endpoint::from_shared(url.to_owned())?;
    let origin = endpoint.uri().clone();
    let at = |address: String| {
        Endpoint::from_shared(format!("http://{address}")).map(|it| it.origin(origin.clone()))
    };
    let address = address.map(|it| it.to_string());
    if origin.scheme_str() != Some("https") {
        let endpoint = address.map_or(Ok(endpoint), at)?;
        return Ok(configure(endpoint).connect_lazy());
    }
    // tonic's own TLS reads certificates only once. It is given the TCP address, so that it never adds its own.
    let host = origin.host().unwrap_or_default().to_owned();
    let port = origin.port_u16().unwrap_or(443);
    let endpoint = at(address.unwrap_or_else(|| format!("{host}:{port}")))?;
    let tls = tls.clone();
    let connector = service_fn(move |address| connect(address, host.clone(), tls.clone()));
    Ok(configure(endpoint).connect_with_connector_lazy(connector))
}

/// A connection failed because of certificates or TLS settings.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct TlsFailure(String);

async fn connect(
    address: Uri,
    host: String,
    tls: ClientTls,
) -> Result<TokioIo<TlsStream<TcpStream>>, BoxError> {
    let mut config = tls
        .config()
        .map_err(|error| TlsFailure(error.to_string()))?;
    config.alpn_protocols = vec![b"h2".into()];
    let name = ClientTls::server_name(&host)?;
    let socket = HttpConnector::new().oneshot(address).await?.into_inner();
    socket.set_nodelay(true)?;
    let handshake = async {
        let mut stream = TlsConnector::from(std::sync::Arc::new(config))
            .connect(name, socket)
            .await?;
        // In TLS 1.3 a server refuses a client's certificate after the handshake. Read later, the refusal would look
        // like a call that broke halfway.
        if let Ok(preface) = timeout(PREFACE_TIMEOUT, stream.fill_buf()).await {
            preface?;
        }
        io::Result::Ok(TokioIo::new(stream))
    };
    handshake
        .await
        .map_err(|error| match tls.names().explain(&error) {
            Some(reason) => TlsFailure(reason).into(),
            None => error.into(),
        })
}
