//! The command protocol in pieces, for services that have `.proto` files of their own, as Tercet's three do.
//! [`Service`](crate::Service) is made of the same pieces.

pub mod client;
pub mod consumer;
pub mod server;
