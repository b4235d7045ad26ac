//! Reads the card processor through Stripe's API. It sends only GET, so a read-only key is enough.
//!
//! [`Api`] sends the calls at a limited pace. [`Books`] lists intents, refunds, disputes and events into a [`Scratch`]
//! file, and returns them by payment. An [`Account`] is what the audit compares with one payment.

mod account;
mod api;
mod books;
mod extra;
pub mod objects;
mod periods;
mod report;
mod scratch;
mod simulator;

pub use account::{Account, Charge, Dispute, GatewayRefund, ProcessorRecords};
pub use api::{Api, Rate, client};
pub use books::{Books, History};
pub use extra::ExtraCharge;
pub use scratch::Scratch;
