//! The demo's page for placing orders and causing faults. The console only passes each request to the demo.

use axum::response::Redirect;
use serde_json::json;
use tercet_client::failure::{Exit, Failure};
use tokio::sync::oneshot;

use super::not_found;
use crate::{
    page::{Answer, Page},
    playground::{Play, Playground},
    visit::Visit,
};

pub(crate) async fn show(visit: Visit) -> Answer {
    let Playground { cards, parts, .. } =
        visit.console.playground.as_ref().ok_or_else(not_found)?;
    let data = json!({
        "cards": cards,
        "parts": parts,
        "pause_seconds": Playground::PAUSE.as_secs(),
        "has_traces": visit.console.settings.jaeger_url.is_some(),
    });
    Ok(Page::new("playground.html", data))
}

pub(crate) async fn play(visit: Visit) -> Answer<Redirect> {
    let playground = visit.console.playground.as_ref().ok_or_else(not_found)?;
    let part = playground
        .parts
        .iter()
        .position(|it| it == visit.get("part"));
    let card = playground.cards.iter().find(|it| *it == visit.get("card"));
    let play = match visit.get("play") {
        "order" => card.cloned().map(Play::Order),
        "kill" => part.map(Play::Kill),
        "order-and-kill" => part.map(Play::OrderAndKill),
        "pause" => part.map(Play::Pause),
        "stuck" => Some(Play::MakeStuck),
        "allow-refunds" => Some(Play::AllowRefunds),
        _ => None,
    };
    let play =
        play.ok_or_else(|| Failure::usage("the playground has no such action, card or part"))?;
    let (reply, answer) = oneshot::channel();
    // Without a receiver the reply is dropped, which the next line reports.
    let _ = playground.requests.send((play, reply)).await;
    let ended = |_| Failure::new(Exit::Unreachable, "the demo has ended");
    Ok(match answer.await.map_err(ended)?? {
        Some(order_id) => Redirect::to(&format!("/orders/{order_id}")),
        None => Redirect::to("/playground?played=1"),
    })
}
