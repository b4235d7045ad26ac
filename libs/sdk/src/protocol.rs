//! The parts of the command protocol, for services that have `.proto` files of their own. [`Service`](crate::Service)
//! is built from the same parts.

/// The orchestrator sends a command, and reads what the response means.
pub mod client {
    pub use tercet_saga_postgres::protocol::client::{DEADLINE, ack, call, context, in_trace};
}

/// The orchestrator passes the outcomes on a participant's topic to the saga engine.
pub mod consumer {
    pub use tercet_saga_postgres::protocol::consumer::{Replies, consume};
}

/// The participant reads a command's request, and answers with an ack or an error.
pub mod server {
    pub use tercet_participant::protocol::{
        bad_request, command_ack, command_key, complete, status, to_json,
    };
}
