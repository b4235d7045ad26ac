//! `tercet`: see `tercet --help`.

use std::process::ExitCode;

#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> ExitCode {
    tercet_connect::environment::unquote_all(&[
        "ORDER_",
        "PAYMENT_",
        "INVENTORY_",
        "GATEWAY_",
        "CONSOLE_",
    ]);
    #[cfg(feature = "harness")]
    tercet_harness::stack::use_this_program();
    tercet_cli::run().await
}
