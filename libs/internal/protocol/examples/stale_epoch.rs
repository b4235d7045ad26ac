//! The error with which a participant rejects a command of a former orchestrator.

use tercet_grpc_status::decode;
use tercet_protocol::command::stale_epoch;

fn main() {
    let error = decode(&stale_epoch(7).into_status());
    println!("{} {:?}", error.reason, error.metadata);
}
