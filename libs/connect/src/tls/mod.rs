//! TLS with rustls: configurations from PEM files, and failed handshakes in plain words.

mod client;
mod explain;
mod pem;
mod server;

pub use client::ClientTls;
pub use explain::Names;
pub use server::ServerTls;
