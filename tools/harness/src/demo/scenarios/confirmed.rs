use anyhow::{Context as _, ensure};
use futures::FutureExt as _;
use tercet_client::view::OrderView;
use tercet_contracts::order::v1 as pb;
use tokio_stream::StreamExt as _;

use super::{GREEN_TEA, MUG, Outcome, Scenario};
use crate::demo::{clients::OrderService, ending::Ending, retry::retry, scenario_run::ScenarioRun};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "confirmed",
    title: "Confirmed",
    story: "Stock is reserved, the card is charged, the stock is committed. The client follows the order \
            with WatchOrder.",
    run: |run| scenario(run).boxed_local(),
};

async fn scenario(run: &ScenarioRun<'_>) -> anyhow::Result<Outcome> {
    let placed = run
        .place(&[(GREEN_TEA, 2), (MUG, 1)], "pm_card_visa")
        .await?;
    let watched = watch(run, &placed.order_id).await?;
    let order = run.finished(&placed.order_id).await?;
    ensure!(
        watched == order,
        "WatchOrder and GetOrder differ: {watched:?} and {order:?}"
    );
    Ok(Outcome::new(order, Ending::CONFIRMED))
}

/// Watches the order until the server ends the stream, as it must for a finished order. A broken stream is
/// opened again.
async fn watch(run: &ScenarioRun<'_>, order_id: &str) -> anyhow::Result<OrderView> {
    let watched = retry(async || watch_once(run, order_id).await).await;
    watched.context("WatchOrder")
}

async fn watch_once(run: &ScenarioRun<'_>, order_id: &str) -> anyhow::Result<OrderView> {
    let message = pb::WatchOrderRequest {
        order_id: order_id.to_owned(),
    };
    let mut orders = run
        .clients()
        .orders(OrderService::LongReservation)
        .order_service();
    let mut changes = orders.watch_order(message).await?.into_inner();
    let mut last = None;
    while let Some(change) = changes.next().await {
        last = change?.order.map(OrderView::from);
    }
    last.context("the stream had no order")
}
