//! Starts the card processor simulator.

use std::process::ExitCode;

#[tokio::main]
async fn main() -> ExitCode {
    tercet_service_kit::settings::unquote_all(&["GATEWAY_"]);
    tercet_gateway_sim::run(std::env::args_os()).await
}
