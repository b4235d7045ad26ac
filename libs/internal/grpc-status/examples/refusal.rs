//! An error with details, as the server builds it and as the client reads it.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use tercet_grpc_status::{Code, ErrorDomain, Problem, Reason, decode, is_transient};

const DOMAIN: ErrorDomain = ErrorDomain::new("example.com");
const ORDER_NOT_FOUND: Reason = Reason::new("ORDER_NOT_FOUND");

fn main() {
    let status = Problem::new(DOMAIN, Code::NotFound, ORDER_NOT_FOUND, "no order 7")
        .with("order_id", "7")
        .resource("Order", "7")
        .into_status(); // the handler returns this

    println!("{:#?}", decode(&status)); // the client does this with the call's error
    println!("may be retried: {}", is_transient(status.code()));
}
