//! `SagaAdminService` is that of every saga. This adds the rules for orders.

use tercet_saga::EndState;
use tercet_sdk::admin::{self, Wish};
use tonic::Status;

use super::app::{Intervene, Operation, OrderEnd};
use crate::{
    app::{App, Error},
    domain::Remark,
};

impl admin::Intervene for App {
    async fn fulfil(&self, wish: Wish) -> Result<(), Status> {
        // The wish was checked by the same rules.
        let remark = |text| Remark::parse(text).map_err(|error| Error::Internal(error.into()));
        let request = Intervene {
            saga_id: wish.saga_id,
            operation: match wish.operation {
                admin::Operation::Retry => Operation::Retry,
                admin::Operation::Compensate => Operation::TurnBack,
                admin::Operation::Close(EndState::Done) => Operation::Close(OrderEnd::Confirmed),
                admin::Operation::Close(EndState::Undone) => Operation::Close(OrderEnd::Cancelled),
                other => return Err(Status::unimplemented(format!("{other:?}"))),
            },
            actor: remark(&wish.actor)?,
            reason: remark(&wish.reason)?,
            expected_version: wish.expected_version,
        };
        self.intervene(request).await?;
        Ok(())
    }
}
