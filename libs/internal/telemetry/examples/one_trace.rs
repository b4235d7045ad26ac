//! The consumer of a message continues the producer's trace, in another process and at any later time.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use std::collections::BTreeMap;

use tercet_telemetry::{LogFormat, init, propagation};
use tracing::{info, info_span};

type Headers = BTreeMap<String, String>;

fn place_order(call: &Headers) -> Headers {
    let span = info_span!("place_order", tercet.order.id = "order-7");
    propagation::set_parent(&span, call); // before it is entered
    span.in_scope(|| {
        info!("placed");
        propagation::current_headers() // stored in a row, or sent with a message
    })
}

fn reserve_stock(message: &Headers) {
    let span = info_span!("reserve_stock", sku = "TEA-GREEN-100G");
    propagation::set_parent(&span, message);
    span.in_scope(|| info!("reserved"));
}

#[tokio::main]
async fn main() -> Result<(), tercet_telemetry::InitError> {
    let _telemetry = init("shop", "shop-1", LogFormat::Json)?; // flushes when dropped
    let caller = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    let message = place_order(&[("traceparent".to_owned(), caller.to_owned())].into());
    println!("{message:?}");
    reserve_stock(&message);
    Ok(())
}
