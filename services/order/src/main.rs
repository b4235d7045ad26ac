//! The program `order-service`.

use std::process::ExitCode;

#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> ExitCode {
    tercet_service_kit::settings::unquote_all(&["ORDER_", "PAYMENT_"]);
    tercet_order::run(std::env::args_os()).await
}
