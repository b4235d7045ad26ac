//! The released paths of this crate, for programs that were written for an earlier release.
//!
//! Each item here converts, calls the live code, and converts back. A live type that still has its released shape is
//! only re-exported; when it must change, its old shape moves here.

pub mod app;
pub mod domain;
mod error;
pub mod grpc;
mod list_sagas;
pub mod messaging;
mod order;
pub mod saga;
pub mod settings;
mod startup;
pub mod store;
mod store_error;

pub(crate) mod root {
    pub use super::{
        app, domain, grpc, messaging, saga, settings,
        settings::Settings,
        startup::{StartError, build},
        store,
    };
}
