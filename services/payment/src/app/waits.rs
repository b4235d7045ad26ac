//! Answers why a command waits, and when that wait has ended. So a saga needs Kafka for neither.

use tercet_service_kit::owned;
use tercet_statements::acquire;

use super::{Ack, App, Error};
use crate::{
    domain::PaymentId,
    store::waits::{self, Progress, WaitingCommand},
};

impl App {
    /// The reason is empty unless the command is in progress, and has reported why.
    pub(crate) async fn explain_ack(
        &self,
        ack: &Ack,
        id: PaymentId,
        command_id: String,
    ) -> Result<Progress, Error> {
        if *ack != Ack::InProgress {
            return Ok(Progress::default());
        }
        let pool = self.inner.pool.clone();
        let found = owned(async move {
            waits::find_progress(&mut *acquire(&pool).await?, id, &command_id).await
        });
        Ok(found.await??.unwrap_or_default())
    }

    /// Returns the IDs of the commands that their sagas should repeat now.
    pub(crate) async fn find_ended_waits(
        &self,
        commands: Vec<WaitingCommand>,
    ) -> Result<Vec<String>, Error> {
        let pool = self.inner.pool.clone();
        let ended =
            owned(async move { waits::find_ended(&mut *acquire(&pool).await?, &commands).await });
        Ok(ended.await??)
    }
}
