//! Converts use case errors to statuses with `google.rpc` details, without internal texts.

use tercet_contracts::{
    ERRORS,
    command::{stale_epoch, step_already_undone},
};
use tercet_grpc_status::{Code, Problem, Reason};
use tercet_service_kit::server::{internal, unavailable};
use tonic::Status;

use crate::{app::Error, store::StoreError};

const RECOVERY_PENDING: Reason = Reason::new("RECOVERY_PENDING");
const RESERVATION_EXISTS: Reason = Reason::new("RESERVATION_EXISTS");
const RESERVATION_NOT_FOUND: Reason = Reason::new("RESERVATION_NOT_FOUND");
const RESERVATION_STATE: Reason = Reason::new("RESERVATION_STATE");
const STOCK_NOT_FOUND: Reason = Reason::new("STOCK_NOT_FOUND");
const STOCK_BELOW_RESERVED: Reason = Reason::new("STOCK_BELOW_RESERVED");
const ADJUSTMENT_ID_REUSED: Reason = Reason::new("ADJUSTMENT_ID_REUSED");

/// Not UNAVAILABLE: that would open the circuit breaker for the commands that can be executed.
pub(super) fn recovery_pending() -> Status {
    let message = "the inventory database was restored, and tercet recover has not ended";
    Problem::new(ERRORS, Code::FailedPrecondition, RECOVERY_PENDING, message).into_status()
}

impl From<Error> for Status {
    fn from(error: Error) -> Self {
        problem(&error).into_status()
    }
}

fn problem(error: &Error) -> Problem {
    match error {
        Error::Store(StoreError::ReservationExists { id }) => {
            let message = format!("reservation {id} already exists");
            Problem::new(ERRORS, Code::AlreadyExists, RESERVATION_EXISTS, message)
                .resource("Reservation", id.to_string())
                .with("reservation_id", id.to_string())
        }
        _ if error.is_transient() => unavailable(ERRORS, error),
        Error::Store(_)
        | Error::Aborted(_)
        | Error::TransactionAborted
        | Error::Undecided
        | Error::StockChanged
        | Error::MaybeInAnotherShard => internal(ERRORS, error),
        Error::AlreadyUndone => step_already_undone(),
        Error::StaleEpoch { highest } => stale_epoch(*highest),
        Error::ReservationNotFound(id) => not_found(RESERVATION_NOT_FOUND, error)
            .resource("Reservation", id.to_string())
            .with("reservation_id", id.to_string()),
        Error::WrongState(wrong) => refused(RESERVATION_STATE, error)
            .with("reservation_id", wrong.id.to_string())
            .with("state", wrong.state.as_str())
            .precondition(
                "STATE",
                format!("reservations/{}", wrong.id),
                wrong.to_string(),
            ),
        Error::StockNotFound(sku) => not_found(STOCK_NOT_FOUND, error)
            .resource("Stock", sku.to_string())
            .with("sku", sku.to_string()),
        Error::BelowReserved(level) => refused(STOCK_BELOW_RESERVED, error)
            .with("sku", level.sku.to_string())
            .with("on_hand", level.on_hand.to_string())
            .with("reserved", level.reserved.to_string())
            .precondition("STOCK", format!("stock/{}", level.sku), error.to_string()),
        Error::AdjustmentReused => Problem::new(
            ERRORS,
            Code::InvalidArgument,
            ADJUSTMENT_ID_REUSED,
            error.to_string(),
        )
        .bad_field("adjustment_id", "was used for a different adjustment"),
    }
}

fn refused(reason: Reason, error: &Error) -> Problem {
    Problem::new(ERRORS, Code::FailedPrecondition, reason, error.to_string())
}

fn not_found(reason: Reason, error: &Error) -> Problem {
    Problem::new(ERRORS, Code::NotFound, reason, error.to_string())
}
