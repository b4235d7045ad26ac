//! Saga administration: retry, compensate and close sagas. `tercet-sdk` lists and shows them.

pub(crate) mod app;
pub(crate) mod grpc;
