//! Starts inventory-service.

use std::process::ExitCode;

#[tokio::main]
async fn main() -> ExitCode {
    tercet_service_kit::settings::unquote_all(&["INVENTORY_"]);
    tercet_inventory::run(std::env::args_os()).await
}
