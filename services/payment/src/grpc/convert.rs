//! Converts requests to domain types, reporting every invalid field, and domain types to responses.

mod commands;
mod fields;
mod responses;

mod back_office {
    pub(super) mod operator;
    pub(super) mod pages;
}

pub(crate) use back_office::operator::{record_repayment, refund_part, reopen_payment};
pub(crate) use back_office::pages::{
    PAGE_DEFAULT, PAGE_MAX, Query, list_failed_refunds, list_payments, page,
};
pub(crate) use commands::waiting_commands;
pub(crate) use commands::{
    capture_payment, charge_payment, hold_payment, refund_payment, refund_return,
};
pub(crate) use fields::payment_id;
pub(crate) use responses::{details, dispute, dispute_state, payment, refund};
