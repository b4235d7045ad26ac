//! The venue is the participant. Each of its handlers takes effect once, however often its command arrives.

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Call, Config, Outcome, Outside, OutsideCall, Result, Service, Uuid, sqlx,
};

use crate::bank;

// Each handler is declared once, with the types of its argument and its result. The names are stored with the sagas.

pub const HOLD: Action<String> = Action::new("venue", "hold").as_step("hold-seat");
pub const CHARGE: Action<i64, Uuid> = Action::new("venue", "charge").as_step("pay");
pub const ISSUE: Action<Ticket> = Action::new("venue", "issue").as_step("issue-ticket");

#[derive(Serialize, Deserialize)]
pub struct Ticket {
    pub seat: String,
    pub charge: Uuid,
}

const SEATS: &str = "CREATE TABLE seats (name text PRIMARY KEY, booking uuid, paid_by uuid);
    INSERT INTO seats (name) VALUES ('A1'), ('A2'), ('A3')";

pub fn service(config: Config) -> Service {
    let bank = Outside::new();
    Service::new(config)
        .migration(SEATS)
        .handle(HOLD, hold)
        .handle_undo(HOLD, release)
        .handle_outside(CHARGE, &bank, charge)
        .handle_outside_undo(CHARGE, &bank, refund)
        .handle(ISSUE, issue)
}

// These change only `call.db`, the transaction that also stores the reply.

async fn hold(call: Call<'_>, seat: String) -> Result<Outcome> {
    let taken = sqlx::query("UPDATE seats SET booking = $1 WHERE name = $2 AND booking IS NULL")
        .bind(call.subject_id)
        .bind(&seat)
        .execute(call.db)
        .await?;
    Ok(match taken.rows_affected() {
        0 => Outcome::refused("NOT_FREE", format!("the seat {seat} is not free")),
        _ => Outcome::Done(()),
    })
}

/// Frees the seat. This undo runs only if `hold` took effect.
async fn release(call: Call<'_>, seat: String) -> Result {
    sqlx::query("UPDATE seats SET booking = NULL WHERE name = $1")
        .bind(seat)
        .execute(call.db)
        .await?;
    Ok(())
}

async fn issue(call: Call<'_>, ticket: Ticket) -> Result<Outcome> {
    sqlx::query("UPDATE seats SET paid_by = $1 WHERE name = $2")
        .bind(ticket.charge)
        .bind(ticket.seat)
        .execute(call.db)
        .await?;
    Ok(Outcome::Done(()))
}

// These call another system. They may run several times, so `call.id` is their idempotency key.

async fn charge(call: OutsideCall, cents: i64) -> Result<Outcome<Uuid>> {
    let charge = bank::charge(&call.id, call.subject_id, cents).await?;
    Ok(Outcome::Done(charge))
}

/// Refunds the charge. This undo also runs if `charge` has failed, because that call may have taken the money first.
async fn refund(call: OutsideCall, cents: i64) -> Result {
    let charge = match call.result_for(CHARGE)? {
        Some(charge) => charge,
        // The same key returns that charge. If there was none, this uses the key up, so a late request does nothing.
        None => bank::charge(&call.id, call.subject_id, cents).await?,
    };
    bank::refund(charge).await
}
