#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

pub use tercet_sdk::protocol::server::{
    bad_request, command_ack, command_key, complete, status, to_json,
};
