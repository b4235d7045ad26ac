//! An order in three steps, each of another service, and their saga on `mini::order::saga`.

use anyhow::{Result, ensure};
use mini::{
    order::saga::{self, Command},
    polling::Pass,
    step::{Outcome, Reason, Reply, Step},
};
use serde_json::json;
use uuid::Uuid;

use super::Db;

pub(crate) const STEPS: [&str; 3] = ["reserve", "charge", "ship"];

/// `done` has what the three services have done.
pub(crate) const SCHEMA: &str = "
    CREATE TABLE done (position bigserial, order_id uuid, command text,
                       PRIMARY KEY (order_id, command));
    CREATE TABLE stock (on_hand bigint NOT NULL);
    INSERT INTO stock VALUES (10)";

/// A service does a command, in a transaction of its own. A repeated command has no effect.
pub(crate) async fn call(db: &Db, order: Uuid, command: &str) -> sqlx::Result<()> {
    let execute = sqlx::query(
        "WITH first AS (INSERT INTO done (order_id, command) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING command)
         UPDATE stock SET on_hand = on_hand + CASE command WHEN 'reserve' THEN -1 ELSE 1 END
           FROM first WHERE command IN ('reserve', 'release')",
    );
    execute.bind(order).bind(command).execute(db.pool()).await?;
    Ok(())
}

/// The commands that were done, such as "reserve, charge".
pub(crate) async fn done(db: &Db) -> Result<String> {
    db.list("SELECT command FROM done ORDER BY position").await
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    None,
    /// This command never reaches its service.
    Loses(&'static str),
    /// The payment service refuses the charge.
    DeclinesCard,
}

/// A [`call`] under a fault.
pub(crate) async fn send(db: &Db, order: Uuid, command: &str, fault: Fault) -> Result<Outcome> {
    match fault {
        Fault::Loses(lost) => ensure!(command != lost, "{command} is lost"),
        Fault::DeclinesCard if command == "charge" => {
            return Ok(Outcome::Refused(Reason::CardDeclined));
        }
        Fault::DeclinesCard | Fault::None => {}
    }
    call(db, order, command).await?;
    Ok(Outcome::Succeeded)
}

/// The process that runs the sagas. Dropping it is its crash: it keeps nothing but the rows.
#[derive(Debug)]
pub(crate) struct Orchestrator {
    db: Db,
    fault: Fault,
}

impl Orchestrator {
    pub(crate) fn start(db: &Db, fault: Fault) -> Self {
        Self {
            db: db.clone(),
            fault,
        }
    }

    /// Saves the saga of a new order, and runs it as far as it gets. Returns the commands that it sent.
    pub(crate) async fn place_order(&self) -> Result<Vec<String>> {
        let mut tx = self.db.begin().await?;
        saga::start(&mut tx, Uuid::now_v7(), &json!({})).await?;
        tx.commit().await?;
        self.send_due_commands().await
    }

    /// Sends commands until each saga has ended or waits for its timer, and returns them.
    pub(crate) async fn send_due_commands(&self) -> Result<Vec<String>> {
        let mut commands = Vec::new();
        let mut send = |command: Command| {
            commands.push(command.step.to_string());
            self.send_and_apply_reply(command.saga, command.step)
        };
        while saga::pass(&self.db, &mut send).await? == Pass::Worked {}
        Ok(commands)
    }

    async fn send_and_apply_reply(&self, saga: Uuid, step: Step) -> Result<()> {
        let outcome = match step {
            // The labs' story ends with the pivot.
            Step::Invoice => Outcome::Succeeded,
            _ => send(&self.db, saga, &step.to_string(), self.fault).await?,
        };
        let mut tx = self.db.begin().await?;
        saga::apply(
            &mut tx,
            Reply {
                saga,
                step,
                outcome,
            },
        )
        .await?;
        Ok(tx.commit().await?)
    }
}
