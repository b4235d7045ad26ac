//! Starts the programs, and places an order that succeeds and one that is undone.
//! It needs only PostgreSQL: the broker and the card processor are stand-ins.

mod processor;

use std::{env, io, net::TcpListener, time::Duration};

use anyhow::{Context, Result, bail};
use listings::grpc;
use listings::proto::{
    OrderStatus, PlaceOrderRequest, orders_client::OrdersClient,
};
use listings::service::{ORDER, PARTICIPANTS, Program, variable};
use rdkafka::mocking::MockCluster;
use reqwest::Url;
use sqlx::{Postgres, migrate::MigrateDatabase};
use tokio::process::{Child, Command};
use tokio::{net::TcpStream, task::spawn_blocking, time::sleep};

const POLL: Duration = Duration::from_millis(10);
const POLLS_MAX: usize = 6000;

#[tokio::main]
async fn main() -> Result<()> {
    let kafka = MockCluster::new(1)?;
    let processor = processor::start().await?;

    let programs = [PARTICIPANTS, &[ORDER]].concat();
    for program in &programs {
        kafka.create_topic(&program.topic(), 1, 1)?;
    }
    let mut children = Vec::new();
    for program in programs {
        children
            .push(start(program, &kafka.bootstrap_servers(), &processor).await?);
    }

    place_order("pm_card_visa").await?;
    place_order(processor::DECLINED_CARD).await?;

    println!(
        r#"
Place your own, or press Enter to stop:
  grpcurl -plaintext -d '{{"key": "1", "customer": "bob", "product": "teapot",
    "quantity": 1, "card": "pm_card_visa", "cents": 2500}}' \
    {} shop.Orders/PlaceOrder"#,
        ORDER.address()?
    );
    spawn_blocking(|| io::stdin().read_line(&mut String::new())).await??;
    Ok(())
}

/// Returns when the program listens. Dropping the child kills it.
async fn start(program: Program, brokers: &str, processor: &str) -> Result<Child> {
    let (name, address) = (program.name, program.address()?);
    TcpListener::bind(address)
        .with_context(|| format!("{name} needs {address}"))?;

    let mut child = Command::new(env::current_exe()?.with_file_name(name))
        .env("DATABASE_URL", empty_database(name).await?)
        .env("KAFKA_BROKERS", brokers)
        .env("PROCESSOR_URL", processor)
        .env("PROCESSOR_SECRET", "sk_test_listings")
        .kill_on_drop(true)
        .spawn()
        .with_context(|| format!("cannot start {name}: run cargo build first"))?;

    while TcpStream::connect(address).await.is_err() {
        if let Some(status) = child.try_wait()? {
            bail!("{name} has stopped with {status}");
        }
        sleep(POLL).await;
    }
    println!("{name} listens at {address}");
    Ok(child)
}

/// The stand-ins begin empty in each run, so the databases must too.
async fn empty_database(program: &str) -> Result<String> {
    let mut url: Url =
        variable("POSTGRES_URL")?.parse().context("POSTGRES_URL is no URL")?;
    url.set_path(&format!("listings_demo_{program}"));

    Postgres::drop_database(url.as_str())
        .await
        .context("cannot replace the demo's database: check POSTGRES_URL")?;
    Postgres::create_database(url.as_str()).await?;
    Ok(url.into())
}

/// Prints the steps at which it sees the order, and its end.
async fn place_order(card: &str) -> Result<()> {
    let mut orders = OrdersClient::new(grpc::channel(ORDER.address()?)?);
    let order = PlaceOrderRequest {
        key: format!("demo-{card}"),
        customer: "ada".to_owned(),
        product: "mug".to_owned(),
        quantity: 2,
        card: card.to_owned(),
        cents: 5000,
    };
    let placed = orders.place_order(order).await?.into_inner();
    println!("\norder {} with {card}", placed.id);

    let mut step = String::new();
    for _ in 0..POLLS_MAX {
        let progress = orders.get_order(placed.clone()).await?.into_inner();
        if progress.status() != OrderStatus::Running {
            println!("  {:?}", progress.status());
            return Ok(());
        }
        if progress.step != step {
            step = progress.step;
            println!("  {step}");
        }
        sleep(POLL).await;
    }
    bail!("the order still waits for {step}")
}
