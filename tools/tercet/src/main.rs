//! `tercet`: see `tercet --help`.

use std::process::ExitCode;

use tercet_client::service::Service;

#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> ExitCode {
    let services = Service::ALL.map(|service| service.variable(""));
    let prefixes = services
        .iter()
        .map(String::as_str)
        .chain(["GATEWAY_", "CONSOLE_"]);
    tercet_connect::environment::unquote_all(&prefixes.collect::<Vec<_>>());
    // It initialises OpenSSL, which must happen before the harness creates a client without these settings.
    drop(tercet_connect::kafka::KafkaSettings::default());
    #[cfg(feature = "harness")]
    tercet_harness::stack::use_this_program();
    tercet_cli::run().await
}
