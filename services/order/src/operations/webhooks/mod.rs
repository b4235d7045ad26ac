//! Webhooks: `app/consume` turns the order topic into a row for each endpoint, and `app/deliver` sends the rows. So no
//! endpoint can block the topic, or another endpoint.

pub(crate) mod app;
mod failure;
pub(crate) mod gateway;
pub(crate) mod grpc;
mod store;
#[cfg(test)]
mod tests;
