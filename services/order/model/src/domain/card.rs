//! An order's price, `total_minor`, and the amount that its card pays, `card_minor`.
//!
//! The customer sees the price, and events and reports have it. Charges, refunds and the shares of returns are of the
//! card's amount, and the audit and recovery compare that with the card processor's records.

/// Returns what the card pays of an order's price. If that is nothing, the order has no payment.
///
/// A shop with a second way to pay, such as gift cards, gives this function that amount as a second argument. The
/// compiler then names each place that must load it.
pub fn card_minor(total_minor: i64) -> i64 {
    total_minor
}
