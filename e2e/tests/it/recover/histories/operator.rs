//! Runs `tercet recover` as docs/operate/recovery.md describes it, with the options that the warehouse's records call for.

use serde_json::Value;
use tercet_contracts::order::v1::Order;
use tercet_inspect::records::ProcessorRecords;

use super::{
    history::{Caller, Decision},
    oracle::Rule,
    play::Play,
};
use crate::{fixture::Fixture, recover::scene};

/// A run is repeated while its open cases change or one is stalled, so a short `--wait` does not judge the machine's speed.
const EXECUTE: &str = "--reason restored --yes --wait 5";
const RUNS_MAX: usize = 5;

/// Recovers, and then checks that the cases that are left do not block `bystander`, a confirmed order without a history.
pub(super) async fn recover(fixture: &Fixture, plays: &mut [Play], bystander: &Order) {
    for _ in 0..RUNS_MAX {
        let left = run_until_unchanged(fixture, plays).await;
        let Err(reason) = fixture.claim(bystander).await else {
            return;
        };
        for play in plays.iter_mut() {
            leave_out_if_unfinished(play, &left, &reason);
        }
    }
    panic!("the warehouse stays blocked, although --except names every unfinished order");
}

/// The operator leaves out an order that blocks the warehouse, so that the other histories can go on.
fn leave_out_if_unfinished(play: &mut Play, left: &[Value], reason: &str) {
    let lines = lines_about(left, play);
    if let Some(line) = lines.iter().find(|it| it["state"] == "UNFINISHED") {
        let figures = format!("another order's claim gets {reason}; {}", line["found"]);
        play.faults.push((Rule::OtherOrdersAreBlocked, figures));
        // The command refuses an id that it does not know.
        if line["order_id"] == play.order.order_id {
            play.world.decision = Some(Decision::Except);
        }
    }
}

/// Returns the lines that are not done.
async fn run_until_unchanged(fixture: &Fixture, plays: &mut [Play]) -> Vec<Value> {
    let mut left = run(fixture, plays, "--dry-run").await;
    let mut stalled: Vec<_> = Vec::new();
    for round in 0..RUNS_MAX {
        for play in plays.iter_mut() {
            play.world.was_named |= !lines_about(&left, play).is_empty();
            for new in play
                .world
                .replacements
                .iter_mut()
                .filter(|it| it.is_shipped)
            {
                new.is_excepted |= says(&left, &new.order, "found", "the order is lost");
            }
            play.world.decision = play.world.decision.or(decide(play, &left));
            play.world.is_refund_wanted |= play.world.decision == Some(Decision::RefundShipped);
        }
        // Not before the first run, which records the parcels and the returns that came before.
        let has_repeated = round > 0 && repeat_unknown_returns(plays, &left).await;
        let before = left;
        left = run(fixture, plays, EXECUTE).await;
        let has_waited = left.iter().any(|it| it["state"] == "UNFINISHED");
        for play in plays.iter_mut().filter(|_| has_waited) {
            play.world.was_exchange_named_beside_a_wait |=
                lines_about(&left, play).into_iter().any(is_exchange);
        }
        let books = scene::books(fixture).await;
        stalled = plays
            .iter()
            .map(|it| stalled_case(it, &left, &books))
            .collect();
        let is_unchanged = round > 0 && !has_repeated && cases(&left) == cases(&before);
        if left.is_empty() || (is_unchanged && stalled.iter().all(Option::is_none)) {
            break;
        }
    }
    for (play, stalled) in plays.iter_mut().zip(stalled) {
        let lines = lines_about(&left, play);
        play.world.has_open_case = !lines.iter().copied().all(is_exchange);
        play.world.is_exchange_named = lines.iter().copied().any(is_exchange);
        play.world.unfinished = play.world.unfinished.take().or(stalled);
    }
    left
}

fn is_exchange(line: &Value) -> bool {
    line["action"].to_string().contains("tercet order replace")
}

/// What the run says of the play's case, if that has not ended although the card processor delays nothing.
fn stalled_case(play: &Play, left: &[Value], books: &ProcessorRecords) -> Option<String> {
    let lines = lines_about(left, play);
    let line = lines.iter().find(|it| it["state"] == "UNFINISHED")?;
    let account = books.of(play.order.payment_id.parse().unwrap());
    let is_pending = account.refunds.iter().any(|it| it.status == "pending");
    let is_delayed = is_pending || play.has_open_dispute || play.may_be_blocked;
    (!is_delayed).then(|| format!("{}: {}", line["found"], line["action"]))
}

/// The plan asks for returns whose events are lost too. The operator has the staff's records of them, and of the
/// parcels before them. Returns whether there was one.
async fn repeat_unknown_returns(plays: &mut [Play], lines: &[Value]) -> bool {
    let mut has_repeated = false;
    for play in plays {
        let is_request = |line: &&Value| {
            line["action"]
                .as_str()
                .unwrap()
                .contains("order return --key")
        };
        if lines_about(lines, play).iter().any(is_request) {
            play.caller = Caller::Recovery;
            play.repeat_all().await;
            play.caller = Caller::Program;
            has_repeated = true;
        }
    }
    has_repeated
}

/// The operator answers the plan's question, and keeps a lost order that has left without a trace on its topic.
fn decide(play: &Play, lines: &[Value]) -> Option<Decision> {
    let has = |field, text| says(lines, &play.order, field, text);
    if has("action", "--refund-shipped") {
        return Some(play.history.decision);
    }
    (play.world.has_shipped() && has("found", "the order is lost")).then_some(Decision::Except)
}

fn says(lines: &[Value], order: &Order, field: &str, text: &str) -> bool {
    let mut own = lines.iter().filter(|it| it["order_id"] == order.order_id);
    own.any(|it| it[field].as_str().unwrap().contains(text))
}

async fn run(fixture: &Fixture, plays: &[Play], options: &str) -> Vec<Value> {
    let mut words = vec![options];
    for play in plays {
        for new in play.world.replacements.iter().filter(|it| it.is_excepted) {
            words.extend(["--except", new.order.order_id.as_str()]);
        }
        match play.world.decision {
            Some(Decision::Except) => words.extend(["--except", play.order.order_id.as_str()]),
            Some(Decision::RefundShipped) => {
                words.extend(["--refund-shipped", play.order.order_id.as_str()]);
            }
            None => {}
        }
    }
    let (exit, output) = scene::recover(fixture, &words.join(" ")).await;
    let lines = output.as_array();
    let lines =
        lines.unwrap_or_else(|| panic!("tercet recover stopped with exit code {exit}: {output}"));
    lines
        .iter()
        .filter(|it| it["state"] != "DONE")
        .cloned()
        .collect()
}

/// Without their actions, which quote the latest error.
fn cases(lines: &[Value]) -> Vec<[&Value; 4]> {
    let fields = ["order_id", "payment_id", "state", "found"];
    lines
        .iter()
        .map(|line| fields.map(|it| &line[it]))
        .collect()
}

fn lines_about<'a>(lines: &'a [Value], play: &Play) -> Vec<&'a Value> {
    let is_own = |line: &&Value| {
        play.orders()
            .any(|it| line["order_id"] == it.order_id || line["payment_id"] == it.payment_id)
    };
    lines.iter().filter(is_own).collect()
}
