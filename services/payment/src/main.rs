//! Starts payment-service.

use std::process::ExitCode;

#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> ExitCode {
    tercet_service_kit::settings::unquote_all(&["PAYMENT_"]);
    tercet_payment::run(std::env::args_os()).await
}
