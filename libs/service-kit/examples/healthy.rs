//! A gRPC server starts, reports its health, and shuts down gracefully.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use std::time::Duration;

use tercet_service_kit::{
    client,
    server::{self, ErrorDomain},
    shutdown,
};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

const DOMAIN: ErrorDomain = ErrorDomain::new("example.com");

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let shutdown = shutdown::Shutdown::on_signals(Duration::from_secs(20))?;
    let (listener, address) = server::bind("127.0.0.1:0".parse()?).await?;
    let grpc = server::GrpcServer::new(DOMAIN); // and `.service(…)` for each generated server
    let mut tasks = shutdown::Tasks::new(shutdown.clone());
    tasks.intake("grpc", grpc.serve(listener, shutdown.clone()));

    let client = async {
        let channel = client::channel(&format!("http://{address}"))?;
        let watch = HealthCheckRequest::default();
        let mut health = HealthClient::new(channel).watch(watch).await?.into_inner();
        println!("{:?}", health.message().await?);
        shutdown.begin(); // like SIGTERM
        println!("{:?}", health.message().await?);
        Ok(())
    };
    let (stopped, result) = tokio::join!(tasks.run(), client);
    println!("stopped: {stopped:?}");
    result
}
