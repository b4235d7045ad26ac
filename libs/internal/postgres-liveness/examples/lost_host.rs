//! A database host disappears without closing its connections. `cargo run --example lost_host`
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use std::time::Duration;

use sqlx::PgPool;
use tercet_postgres_liveness::Liveness;
use tercet_testbed::{
    network_proxy::NetworkProxy,
    postgres::{address_of, server_url, url_at},
};

#[tokio::main]
async fn main() -> Result<(), sqlx::Error> {
    let proxy = NetworkProxy::to(address_of(&server_url())).await;
    let pool = PgPool::connect(&url_at(&server_url(), proxy.address())).await?;
    let liveness = Liveness::new(&pool, Duration::from_secs(1));

    proxy.blackhole();
    let lost = liveness.watch(sqlx::query("SELECT 1").execute(&pool)).await;
    println!("while it is gone, the query succeeds: {}", lost.is_ok());

    proxy.restore();
    let next = liveness.watch(sqlx::query("SELECT 1").execute(&pool)).await;
    println!("when it is back, the query succeeds: {}", next.is_ok());
    Ok(())
}
