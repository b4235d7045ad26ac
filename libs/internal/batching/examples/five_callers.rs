//! Five callers of a slow write, at the same time.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use std::{convert::Infallible, time::Duration};

use futures::future::join_all;
use tercet_batching::{Batch, Batcher, Job, Limits};

struct Write;

impl Batch for Write {
    type Item = u32;
    type Key = u32;
    type Output = ();
    type Error = Infallible;

    fn key(&self, item: &u32) -> u32 {
        *item
    }

    async fn run(&self, jobs: &[Job<u32>]) -> Result<Vec<()>, Infallible> {
        let items: Vec<u32> = jobs.iter().map(|job| job.item).collect();
        println!("one transaction for {items:?}");
        tokio::time::sleep(Duration::from_millis(20)).await;
        Ok(vec![(); jobs.len()])
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let rows = Batcher::new(Write, Limits::default());
    let first = rows.submit(1);
    let others = async {
        tokio::time::sleep(Duration::from_millis(5)).await; // the first is being written
        join_all((2..=5).map(|item| rows.submit(item))).await
    };
    let _ = tokio::join!(first, others);
}
