//! The owner of a lease cannot know that it still has it. The receiver of its writes can.

use anyhow::{Context as _, Result};
use sqlx::PgConnection;
use tercet_command_guard::{Admission, CommandKey, admit_forward};
use uuid::Uuid;

use crate::{
    kit::Db,
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "expired-lock",
    summary: "fencing token: the owner of a lease pauses, and two workers write",
    story: "A worker takes a lease on a job, so that a crash cannot block the job for ever. Then it pauses: its \
            machine is migrated, or its network is cut. The lease expires, and another worker takes the job. The \
            first one continues, with no sign that any time has passed.",
    schema: &[
        "CREATE TABLE job (lease_until timestamptz NOT NULL, epoch bigint NOT NULL);
         INSERT INTO job VALUES ('-infinity', 0);
         CREATE TABLE writes (position bigserial, worker text NOT NULL)",
        tercet_command_guard::SCHEMA,
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "Worker A takes the lease, and pauses for an hour. Worker B takes over and writes. Then A writes.",
        sides: [
            |db| Box::pin(run(db, async |tx, lease| write(tx, lease).await)),
            |db| Box::pin(run(db, write_with_fencing_token)),
        ],
    }],
    in_tercet: "In Tercet, an instance that takes over a saga raises its epoch, and every command carries it. \
                A participant rejects a command with a lower epoch than it has seen.",
    files: &[
        "libs/saga-postgres/src/timers/fire.rs",
        "libs/command-guard/src/forward.rs",
    ],
};

struct Lease {
    worker: &'static str,
    /// The fencing token: it rises with each new owner.
    epoch: i64,
}

async fn take_lease(db: &Db, worker: &'static str) -> Result<Lease> {
    let take = sqlx::query_scalar(
        "UPDATE job SET lease_until = now() + interval '30 s', epoch = epoch + 1
          WHERE lease_until < now() RETURNING epoch",
    );
    let epoch = take
        .fetch_optional(db.pool())
        .await?
        .context("another worker has the lease")?;
    Ok(Lease { worker, epoch })
}

// Naive: the worker trusts its lease. Checking it first would not help: the pause can come after the check.
async fn write(tx: &mut PgConnection, lease: &Lease) -> Result<()> {
    sqlx::query("INSERT INTO writes (worker) VALUES ($1)")
        .bind(lease.worker)
        .execute(tx)
        .await?;
    Ok(())
}

// Protected: the receiver compares the token, in the transaction of the write.
async fn write_with_fencing_token(tx: &mut PgConnection, lease: &Lease) -> Result<()> {
    let command = CommandKey {
        saga_id: Uuid::from_u128(1),
        step: "job".to_owned(),
        command_id: "job-1".to_owned(),
        epoch: lease.epoch,
    };
    match admit_forward(tx, &command).await? {
        Admission::Fresh | Admission::Open => write(tx, lease).await,
        Admission::StaleEpoch { .. } | Admission::Decided(_) | Admission::Undone => Ok(()),
    }
}

async fn run(
    db: &Db,
    write: impl AsyncFn(&mut PgConnection, &Lease) -> Result<()>,
) -> Result<Found> {
    let a = take_lease(db, "A").await?;
    // An hour passes.
    db.run("UPDATE job SET lease_until = lease_until - interval '1 hour'")
        .await?;
    let b = take_lease(db, "B").await?;
    for lease in [b, a] {
        let mut tx = db.begin().await?;
        write(&mut tx, &lease).await?;
        tx.commit().await?;
    }

    let workers = db
        .list("SELECT worker FROM writes ORDER BY position")
        .await?;
    Ok(Found::new(workers == "B", format!("written by: {workers}")))
}
