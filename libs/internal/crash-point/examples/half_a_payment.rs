//! Two writes, and a crash between them. Run it with `TERCET_CRASH_AT=payment.mark.before`, then without.
#![allow(clippy::print_stdout, reason = "an example prints")]

use std::{
    fs,
    pin::pin,
    task::{Context, Poll, Waker},
};

use tercet_crash_point::{around, durable};

async fn pay() -> std::io::Result<()> {
    let file = std::env::temp_dir().join("half-a-payment");
    let last_run = fs::read_to_string(&file).unwrap_or_default();
    println!("last run wrote: {last_run:?}");
    let write = async |text: &str| fs::write(&file, text);
    around("payment.take", write("money taken")).await?;
    durable("payment.mark", write("money taken, payment stored")).await
}

fn main() -> std::io::Result<()> {
    // Nothing here waits, so it needs no runtime.
    match pin!(pay()).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => Ok(()),
    }
}
