//! The same API with TLS on a second address: `GATEWAY_TLS_ADDR`, `GATEWAY_TLS_CERT_FILE`, `GATEWAY_TLS_KEY_FILE`.

use std::io;

use axum::Router;
use tercet_connect::{Variables, tls::ServerTls};
use tercet_service_kit::server::{bind, http_listener};
use tokio_util::sync::CancellationToken;

/// Serves until `shutdown`. Returns immediately if the variables are not set.
pub(crate) async fn serve(router: Router, shutdown: CancellationToken) -> io::Result<()> {
    let variables = Variables::from_env();
    let address = variables
        .parse("GATEWAY_TLS_ADDR")
        .map_err(io::Error::other)?;
    let tls = ServerTls::read(&variables, "GATEWAY_TLS", "http/1.1").map_err(io::Error::other)?;
    if address.is_some() != tls.is_some() {
        return Err(io::Error::other(
            "GATEWAY_TLS_ADDR and GATEWAY_TLS_CERT_FILE must be set together",
        ));
    }
    let Some(address) = address else {
        return Ok(());
    };
    crate::exposure::check_exposure(address)?;
    let (listener, _) = bind(address).await?;
    axum::serve(http_listener(listener, tls)?, router)
        .with_graceful_shutdown(shutdown.cancelled_owned())
        .await
}
