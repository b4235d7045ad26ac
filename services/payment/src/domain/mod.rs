//! Payments, refunds and their rules: pure types and functions, without clock, database or network.
//!
//! The types that grow with the service stay inside this crate, and are imported from their modules: for example
//! `payment::Payment` and `event::EventKind`.

pub(crate) mod backoff;
mod call;
mod command;
pub(crate) mod event;
mod ids;
mod money;
pub(crate) mod payment;
pub(crate) mod refund;
mod text;
mod verdict;

// An order's path ends here. The other subjects have folders.
mod holds {
    pub(super) mod hold;
}
pub(crate) mod after_sale {
    pub(crate) mod entitlement;
    pub(super) mod returns;
}
pub(crate) mod disputes {
    pub(crate) mod check;
    pub(crate) mod dispute;
    pub(super) mod processor_event;
}
mod back_office {
    pub(super) mod operator_action;
}

pub(crate) use back_office::operator_action::OperatorAction;
pub(crate) use call::ProcessorCall;
pub(crate) use command::CommandRef;
pub(crate) use disputes::check::RepaymentRejected;
pub(crate) use disputes::processor_event::ProcessorEvent;
pub(crate) use holds::hold::{Capture, HOLD_CANCELED, Hold, HoldTerms};
pub(crate) use ids::{EventId, OrderId, PaymentId, RefundId};
pub(crate) use money::Money;
pub(crate) use payment::{ChargeOutcome, RefundRejected};
pub(crate) use refund::{ListedRefund, NextStep, RefundList, RefundState};
pub(crate) use tercet_money::Currency;
pub(crate) use tercet_payment_model::{DisputeState, InvalidTransition, Status};
pub(crate) use tercet_payment_model::{HoldStage, Operation};
pub(crate) use text::{PaymentMethod, Reason, Remark};
pub(crate) use verdict::{
    AttemptResult, REFUND_FAILED, REFUND_PENDING, RefundChange, Snapshot, Work, decide,
};
