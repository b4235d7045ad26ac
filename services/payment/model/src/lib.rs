//! The payment service's states and rows, its lookup of ids and its rules for archiving. The service and the tools
//! both use them.

pub mod audit;
mod balance;
mod hold;
mod model;
pub mod movements;
mod names;
mod permission;
pub mod processor_ids;
pub mod recovery;
pub mod rows;
mod status;
mod stripe;
mod trials;

pub use balance::Balance;
pub use hold::HoldStage;
pub use model::MODEL;
pub use names::{CallFailure, DisputeState, LedgerAccount, Operation, PartialRefundState};
pub use permission::{GATEWAY_CHECK, Permission};
pub use status::{InvalidTransition, Status, UnknownStatus};
pub use stripe::{
    API_VERSION, CHALLENGE_EVENT_TYPES, EVENT_TYPES, check_key_for, is_dispute_adjustment,
    is_exchange_adjustment,
};

/// `GetPayment` returns so many of the latest calls to the card processor.
pub const SHOWN_CALLS_MAX: u8 = 20;
