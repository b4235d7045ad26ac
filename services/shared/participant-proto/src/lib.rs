#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

pub use tercet_participant::protocol::{
    bad_request, command_ack, command_key, complete, status, to_json,
};
