//! Starts payment-service.

use std::process::ExitCode;

#[tokio::main]
async fn main() -> ExitCode {
    tercet_service_kit::settings::unquote_all(&["PAYMENT_"]);
    tercet_payment::run(std::env::args_os()).await
}
