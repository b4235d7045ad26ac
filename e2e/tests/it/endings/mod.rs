//! Every way in which an order can finish, one test each. Each test checks everything that the
//! order leaves behind: order, payment, the processor's records, reservation, stock and its
//! journal, saga and its log, and the events on the topics.
//!
//! All but one share a system; each has its own product there.

mod cancel_during_charge;
mod cancelled_after_confirmation;
mod cancelled_before_charge;
mod charge_timed_out;
mod confirmed;
mod declined_card;
mod duplicate_request;
mod expired_reservation;
mod out_of_stock;

/// The log up to a step's own outcome, which is the same for all orders.
const RESERVED: [&str; 3] = [
    "SAGA_STARTED",
    "STEP_STARTED reserve-stock",
    "STEP_SUCCEEDED reserve-stock",
];
const CHARGED: [&str; 2] = [
    "STEP_STARTED charge-payment",
    "STEP_SUCCEEDED charge-payment",
];
/// A cancellation arrives during the charge. Its result is unknown, so it is undone.
const CANCELLED_WHILE_CHARGING: [&str; 4] = [
    "STEP_STARTED charge-payment",
    "CANCEL_REQUESTED",
    "STEP_UNKNOWN charge-payment",
    "TURNED_BACK",
];
const CHARGE_UNDONE: [&str; 2] = [
    "UNDO_STARTED charge-payment",
    "UNDO_SUCCEEDED charge-payment",
];
const STOCK_BACK: [&str; 3] = [
    "UNDO_STARTED reserve-stock",
    "UNDO_SUCCEEDED reserve-stock",
    "COMPENSATED",
];
