//! The participant. Each handler takes effect once, however often its command arrives.

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Call, Config, Outcome, Outside, OutsideCall, Result, Service, Uuid, sqlx,
};

use crate::bank;
use crate::office::undo_named;

const SEATS: &str = "CREATE TABLE seats (name text PRIMARY KEY, booking uuid, paid_by uuid);
    INSERT INTO seats (name) VALUES ('A1'), ('A2'), ('A3')";

pub const CHARGE: Action<i64, Uuid> = Action::new("venue", "charge");
pub const ISSUE: Action<Ticket> = Action::new("venue", "issue");

pub fn service(config: Config) -> Service {
    let bank = Outside::new();
    Service::new(config)
        .migration(SEATS)
        .handle(Action::new("venue", "hold"), hold)
        .handle_undo(undo_named("venue", "release"), release)
        .handle_outside(CHARGE, &bank, charge)
        .handle_outside_undo(undo_named("venue", "refund"), &bank, refund)
        .handle(ISSUE, issue)
}

// These change only `call.db`, the transaction that also stores the reply.

async fn hold(call: Call<'_>, seat: String) -> Result<Outcome> {
    let take = sqlx::query("UPDATE seats SET booking = $1 WHERE name = $2 AND booking IS NULL");
    let take = take.bind(call.subject_id).bind(&seat);
    Ok(match take.execute(call.db).await?.rows_affected() {
        0 => Outcome::refused("NOT_FREE", format!("the seat {seat} is not free")),
        _ => Outcome::Done(()),
    })
}

/// Runs only if `hold` took effect.
async fn release(call: Call<'_>, seat: String) -> Result {
    let free = sqlx::query("UPDATE seats SET booking = NULL WHERE name = $1");
    free.bind(seat).execute(call.db).await?;
    Ok(())
}

#[derive(Serialize, Deserialize)]
pub struct Ticket {
    pub seat: String,
    /// The result of the step `pay`.
    pub charge: Uuid,
}

async fn issue(call: Call<'_>, ticket: Ticket) -> Result<Outcome> {
    let issue = sqlx::query("UPDATE seats SET paid_by = $1 WHERE name = $2");
    let issue = issue.bind(ticket.charge).bind(ticket.seat);
    issue.execute(call.db).await?;
    Ok(Outcome::Done(()))
}

// These call another system. They may run several times, so `call.id` is their idempotency key.

async fn charge(call: OutsideCall, cents: i64) -> Result<Outcome<Uuid>> {
    let charge = bank::charge(&call.id, call.subject_id, cents).await?;
    Ok(Outcome::Done(charge))
}

/// Also runs if `charge` has failed, because it may have taken the money first.
async fn refund(call: OutsideCall, cents: i64) -> Result {
    let charge = match call.result_for(CHARGE)? {
        Some(charge) => charge,
        // The same key returns that charge. If there was none, this uses the key up, so a late request does nothing.
        None => bank::charge(&call.id, call.subject_id, cents).await?,
    };
    bank::refund(charge).await
}
