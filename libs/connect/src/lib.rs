#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

#[cfg(feature = "clap")]
pub mod arguments;
pub mod environment;
mod exposure;
#[cfg(feature = "grpc")]
pub mod grpc;
#[cfg(feature = "http")]
pub mod http;
#[cfg(feature = "kafka")]
pub mod kafka;
#[cfg(feature = "oidc")]
pub mod oidc;
#[cfg(feature = "postgres")]
pub mod postgres;
mod reloading;
#[cfg(feature = "rustls")]
pub mod tls;
mod variables;

pub use exposure::{Exposed, Insecure};
pub use reloading::{Reloading, Secret};
pub use variables::{File, Invalid, Variables};

/// The error text of a build without the feature `tls`.
pub const NO_TLS: &str = "this build has no TLS; build it with the feature `tls`";
