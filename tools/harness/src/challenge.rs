//! The customer's part of 3-D Secure, for the demo and the benchmark.

use anyhow::{Context as _, ensure};
use tercet_client::remote::Remote;
use tercet_contracts::order::v1::{GetOrderRequest, order::State};

use crate::stack::{Part, Stack};

/// Its bank always asks for a challenge.
pub(crate) const CARD: &str = "pm_card_threeDSecure2Required";

/// The ID of the order's payment, if its challenge is open. An error if the order is no longer pending.
pub(crate) async fn find_open(orders: &Remote, order_id: &str) -> anyhow::Result<Option<String>> {
    let request = orders.request(GetOrderRequest {
        order_id: order_id.to_owned(),
        ..Default::default()
    });
    let answer = orders
        .order_service()
        .get_order(request)
        .await
        .context("GetOrder")?;
    let order = answer
        .into_inner()
        .order
        .context("GetOrder returned no order")?;
    ensure!(
        order.state() == State::Pending,
        "order {order_id} has no challenge: {}",
        order.stage
    );
    Ok(order.challenge_required.then_some(order.payment_id))
}

/// Authenticates at the simulated bank. `false`: the challenge is not open.
pub(crate) async fn pass(
    http: &reqwest::Client,
    stack: &Stack,
    payment_id: &str,
) -> anyhow::Result<bool> {
    let bank = stack.url(Part::Gateway);
    let url = format!("{bank}/sim/authenticate/{payment_id}?result=succeeded");
    let answer = http.post(&url).send().await;
    match answer.and_then(reqwest::Response::error_for_status) {
        Err(error) if error.status() == Some(reqwest::StatusCode::BAD_REQUEST) => Ok(false),
        answer => answer.map(|_| true).with_context(|| format!("POST {url}")),
    }
}
