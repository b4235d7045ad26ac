//! The web console of the demo. It runs in this process: it keeps no data, so a restart would show nothing.

use std::time::Duration;

use anyhow::Context as _;
use tercet_client::{failure::Failure, service::PerService};
use tercet_console::{Server, Settings};
use tokio_util::sync::CancellationToken;

use super::{
    clients::Clients,
    playground::Player,
    ports::{self, Reservations},
};
use crate::stack::Part;

/// Of the console's actions.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Serves the console while `demo` runs, which gets its URL.
pub(super) async fn serve_during<T>(
    clients: &Clients<'_>,
    demo: impl AsyncFnOnce(Option<String>) -> T,
) -> Result<T, Failure> {
    let (stack, player) = (clients.stack(), Player::new(clients));
    let (playground, requests) = player.playground();
    let remotes = PerService::from_fn(|service| stack.remote(Part::of(service))).transpose()?;
    let mut reservations = Reservations::default();
    let settings = Settings::of_demo(
        reservations.reserve(ports::CONSOLE),
        clients.traces().page(),
    );
    let console = Server::bind(settings, remotes, CALL_TIMEOUT).await?;
    let console = console.with_playground(playground);
    let (url, stop) = (console.url().to_owned(), CancellationToken::new());
    let demo = async {
        let _stops_the_console = stop.drop_guard_ref();
        demo(Some(url)).await
    };
    let playing = stop.run_until_cancelled(player.serve(requests));
    let (result, served, _) = tokio::join!(demo, console.run(stop.clone()), playing);
    served.context("the console stopped")?;
    Ok(result)
}
