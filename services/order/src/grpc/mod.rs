//! `OrderService`: converts requests, calls the app, converts responses and errors.

mod after_sale;
pub(crate) mod convert;
mod ownership;
mod quoted_key;
mod server;
pub(crate) mod status;
pub(crate) mod view;

pub use server::Orders;
