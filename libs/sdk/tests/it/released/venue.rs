//! The participant. Each handler takes effect once, however often its command arrives.

use tercet_sdk::{Action, Call, Config, Outcome, Result, Service, sqlx};

use crate::office::undo_named;

const SEATS: &str = "CREATE TABLE seats (name text PRIMARY KEY, booking uuid, has_ticket bool NOT NULL DEFAULT false);
    INSERT INTO seats (name) VALUES ('A1'), ('A2'), ('A3')";

pub fn service(config: Config) -> Service {
    Service::new(config)
        .migration(SEATS)
        .handle(Action::new("venue", "hold"), hold)
        .handle_undo(undo_named("venue", "release"), release)
        .handle(Action::new("venue", "issue"), issue)
}

async fn hold(call: Call<'_>, seat: String) -> Result<Outcome> {
    let take = sqlx::query("UPDATE seats SET booking = $1 WHERE name = $2 AND booking IS NULL");
    let taken = take
        .bind(call.subject_id)
        .bind(&seat)
        .execute(call.db)
        .await?;
    Ok(match taken.rows_affected() {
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

async fn issue(call: Call<'_>, seat: String) -> Result<Outcome> {
    let issue = sqlx::query("UPDATE seats SET has_ticket = true WHERE name = $1");
    issue.bind(seat).execute(call.db).await?;
    Ok(Outcome::Done(()))
}
