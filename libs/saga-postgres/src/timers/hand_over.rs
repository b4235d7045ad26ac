//! Sagas that this engine cannot run, and another one perhaps can: during a rolling deployment, after a rollback, or
//! once a row is repaired.
//!
//! Kafka gives a reply to one engine only, and a sleeping saga does not ask for it again. So an engine that cannot
//! apply a reply hands the saga over:
//!
//! 1. It makes the saga due, before the reply's offset is committed. The participant still has the reply in its guard.
//! 2. An engine that can run the saga fires the timer, sends the command again, and gets the reply with the ack.
//! 3. If the saga is still due after [`store::HAND_OVER`], no such engine runs. The saga is flagged as stuck, with
//!    the cause.
//!
//! Only step 3 depends on memory. After a crash, the scan for orphaned sagas sets the flag.

use std::sync::Arc;

use tercet_crash_point::durable;
use uuid::Uuid;

use super::{run::Trigger, state::Timers, unapplied::Unapplied};
use crate::{
    error::Error,
    store::{self, Asking},
};

impl Timers {
    /// Step 1, for a reply to this command.
    pub(crate) async fn hand_over(&self, saga_id: Uuid, command_id: String) -> Result<(), Error> {
        self.ask_now(saga_id, &command_id, Asking::UntilAnswered)
            .await?;
        self.handed_over.push(saga_id, command_id);
        Ok(())
    }

    /// Step 3, for each reply that has waited long enough.
    pub(super) async fn check_handed_over(self: &Arc<Self>) -> Result<(), Error> {
        while let Some(reply) = self.handed_over.pop_expired() {
            if let Err(error) = self.run_if_still_due(&reply).await {
                // It waits again instead of staying first, so that one row that keeps failing stops no other timer.
                self.handed_over.push(reply.saga_id, reply.command_id);
                return Err(error);
            }
        }
        Ok(())
    }

    /// It repeats step 1, because an ack from before the reply may have put the saga to sleep again.
    async fn run_if_still_due(self: &Arc<Self>, reply: &Unapplied) -> Result<(), Error> {
        let ask = self.ask_now(reply.saga_id, &reply.command_id, Asking::UntilAnswered);
        if self.tasks.liveness.watch(ask).await? {
            self.run_page(&[reply.saga_id], Trigger::Timer).await?;
        }
        Ok(())
    }

    /// At the start of a program: warns of live sagas whose steps it lacks. Those that another program could not read
    /// become due, because this one may be the fix.
    pub(crate) async fn take_over(&self) -> Result<(), Error> {
        let mut conn = self.pool.acquire().await?;
        let live = store::live_by_definition(&mut conn).await?;
        let corrupt = store::corrupt_rows(&mut conn).await?;
        drop(conn);
        for (definition, count) in live {
            if !self.runs_here(&definition) && !self.runs_elsewhere(&definition) {
                tracing::warn!(
                    kind = definition.kind,
                    version = definition.version,
                    count,
                    "live sagas have a version that this program lacks: they wait for a program that has it"
                );
            }
        }
        for (saga_id, command_id) in corrupt {
            self.ask_now(saga_id, &command_id, Asking::Once).await?;
        }
        Ok(())
    }

    /// [`store::make_due`]
    pub(crate) async fn ask_now(
        &self,
        id: Uuid,
        command_id: &str,
        asking: Asking,
    ) -> Result<bool, Error> {
        let mut conn = self.pool.acquire().await?;
        let make_due = store::make_due(&mut conn, id, command_id, asking);
        durable("saga.bring_forward", make_due).await
    }
}
