//! The participant. Each handler takes effect once, however often its command arrives.

use tercet_sdk::{Call, Config, Result, Service, sqlx, untyped::Reply};

const SEATS: &str = "CREATE TABLE seats (name text PRIMARY KEY, booking uuid, has_ticket bool NOT NULL DEFAULT false);
    INSERT INTO seats (name) VALUES ('A1'), ('A2'), ('A3')";

pub fn service(config: Config) -> Service {
    Service::new(config)
        .migration(SEATS)
        .command("hold", hold)
        .undo("release", release)
        .command("issue", issue)
}

async fn hold(call: Call<'_>, seat: String) -> Result<Reply> {
    let take = sqlx::query("UPDATE seats SET booking = $1 WHERE name = $2 AND booking IS NULL");
    let taken = take
        .bind(call.subject_id)
        .bind(&seat)
        .execute(call.db)
        .await?;
    Ok(match taken.rows_affected() {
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

async fn issue(call: Call<'_>, seat: String) -> Result<Reply> {
    let issue = sqlx::query("UPDATE seats SET has_ticket = true WHERE name = $1");
    issue.bind(seat).execute(call.db).await?;
    Ok(Reply::done())
}
