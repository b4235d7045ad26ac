//! Exits with 0 if the program at `LISTEN_ADDR` passes gRPC's health check. Compose
//! runs this in each container.

use anyhow::{Result, ensure};
use mini::{grpc, service::variable};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let address = variable("LISTEN_ADDR")?.replace("0.0.0.0", "127.0.0.1");
    let mut health = HealthClient::new(grpc::channel(&address)?);

    let answer = health.check(grpc::request(HealthCheckRequest::default())).await?;
    let status = answer.get_ref().status();
    ensure!(status == ServingStatus::Serving, "{address} is {status:?}");
    Ok(())
}
