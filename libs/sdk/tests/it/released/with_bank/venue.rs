//! The participant. Each handler takes effect once, however often its command arrives.

use serde::Deserialize;
use tercet_sdk::{Call, Config, Outside, OutsideCall, Result, Service, Uuid, sqlx, untyped::Reply};

use crate::bank;

const SEATS: &str = "CREATE TABLE seats (name text PRIMARY KEY, booking uuid, paid_by uuid);
    INSERT INTO seats (name) VALUES ('A1'), ('A2'), ('A3')";

pub fn service(config: Config) -> Service {
    let bank = Outside::new();
    Service::new(config)
        .migration(SEATS)
        .command("hold", hold)
        .undo("release", release)
        .outside_command("charge", &bank, charge)
        .outside_undo("refund", &bank, refund)
        .command("issue", issue)
}

// These change only `call.db`, the transaction that also stores the reply.

async fn hold(call: Call<'_>, seat: String) -> Result<Reply> {
    let take = sqlx::query("UPDATE seats SET booking = $1 WHERE name = $2 AND booking IS NULL");
    let take = take.bind(call.subject_id).bind(&seat);
    Ok(match take.execute(call.db).await?.rows_affected() {
        0 => Reply::refused("NOT_FREE", format!("the seat {seat} is not free")),
        _ => Reply::done(),
    })
}

/// Runs only if `hold` took effect.
async fn release(call: Call<'_>, seat: String) -> Result {
    let free = sqlx::query("UPDATE seats SET booking = NULL WHERE name = $1");
    free.bind(seat).execute(call.db).await?;
    Ok(())
}

#[derive(Deserialize)]
struct Ticket {
    seat: String,
    /// The result of the step `pay`.
    charge: Uuid,
}

async fn issue(call: Call<'_>, ticket: Ticket) -> Result<Reply> {
    let issue = sqlx::query("UPDATE seats SET paid_by = $1 WHERE name = $2");
    let issue = issue.bind(ticket.charge).bind(ticket.seat);
    issue.execute(call.db).await?;
    Ok(Reply::done())
}

// These call another system. They may run several times, so `call.id` is their idempotency key.

async fn charge(call: OutsideCall, cents: i64) -> Result<Reply> {
    Reply::done_with(bank::charge(&call.id, call.subject_id, cents).await?)
}

/// Also runs if `charge` has failed, because it may have taken the money first.
async fn refund(call: OutsideCall, cents: i64) -> Result {
    let charge = match call.result()? {
        Some(charge) => charge,
        // The same key returns that charge. If there was none, this uses the key up, so a late request does nothing.
        None => bank::charge(&call.id, call.subject_id, cents).await?,
    };
    bank::refund(charge).await
}
