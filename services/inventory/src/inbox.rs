//! The inbox makes each command of a saga take effect once.
//!
//! A saga repeats a command until it has the outcome, and an undo can overtake its command. So every command passes
//! the *guard*, which is the inbox for commands: the table `command_guards`, with one row for each step and direction
//! of a saga. `submit` of `tercet-participant` runs one transaction:
//!
//! 1. It inserts the guard's row, with the SQL in `libs/command-guard/src/row.rs`. If that row exists, the command is a
//!    repeat, and gets the stored outcome. If its undo has come first, the command is rejected.
//! 2. It runs the command's handler, which is in the file of `app/` that has the command's name.
//! 3. It stores the outcome in the guard's row and in the [outbox](crate::outbox).

use tercet_participant::{CommandKey, Direction};

use crate::{
    app::{Ack, App, Error, ReleaseReservation, ReserveStock, RestockLines, ReturnStock},
    domain::ReservationId,
};

impl App {
    /// Reserves all lines of a basket, or none.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %key.saga_id,
        tercet.command.id = key.command_id,
        tercet.order.id = %command.order_id,
    ))]
    pub(crate) async fn reserve_stock(
        &self,
        key: CommandKey,
        command: ReserveStock,
    ) -> Result<Ack, Error> {
        self.reservations.submit(key, command).await?.try_into()
    }

    /// The same for `tercet recover`, also while the database has the mark.
    pub(crate) async fn reserve_lost_stock(
        &self,
        key: CommandKey,
        command: ReserveStock,
    ) -> Result<Ack, Error> {
        let ack = self.recovered_reservations.submit(key, command).await?;
        ack.try_into()
    }

    /// Sells the reserved stock.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %key.saga_id,
        tercet.command.id = key.command_id,
    ))]
    pub(crate) async fn commit_reservation(
        &self,
        key: CommandKey,
        id: ReservationId,
    ) -> Result<Ack, Error> {
        self.commits.submit(key, id).await?.try_into()
    }

    /// Releases the reserved stock, as the undo of `reserve_stock`.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %key.saga_id,
        tercet.command.id = key.command_id,
        tercet.order.id = %command.order_id,
    ))]
    pub(crate) async fn release_reservation(
        &self,
        key: CommandKey,
        command: ReleaseReservation,
    ) -> Result<Ack, Error> {
        self.releases.submit(key, command).await?.try_into()
    }

    /// Takes all sold stock of an order back.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %key.saga_id,
        tercet.command.id = key.command_id,
        tercet.order.id = %command.order_id,
    ))]
    pub(crate) async fn return_stock(
        &self,
        key: CommandKey,
        command: ReturnStock,
    ) -> Result<Ack, Error> {
        let endpoint = match command.direction {
            Direction::Forward => &self.returns,
            Direction::Backward => &self.undone_commits,
        };
        endpoint.submit(key, command).await?.try_into()
    }

    /// Takes the units of one return back.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %key.saga_id,
        tercet.command.id = key.command_id,
        tercet.order.id = %command.order_id,
    ))]
    pub(crate) async fn restock_lines(
        &self,
        key: CommandKey,
        command: RestockLines,
    ) -> Result<Ack, Error> {
        self.restocks.submit(key, command).await?.try_into()
    }
}
