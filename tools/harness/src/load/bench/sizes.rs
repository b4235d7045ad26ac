//! The sizes of the rounds that several scenarios run, and that the targets name.

pub(super) const FEW_CUSTOMERS: usize = 32;
pub(super) const MANY_CUSTOMERS: usize = 128;
pub(super) const STEADY_RATE: u32 = 100;
/// The most orders in a round with one customer.
pub(super) const ORDERS_ALONE_MAX: usize = 200;
