//! Starts the programs without Docker, and places an order that is confirmed, one
//! that is declined, and one that is refunded. It needs only PostgreSQL, because
//! librdkafka's mock broker stands in for Kafka.

use std::{env, io, net::TcpListener, thread, time::Duration};

use anyhow::{Context, Result, bail};
use mini::proto::orders_client::OrdersClient;
use mini::proto::{OrderId, OrderStatus, PlaceOrderRequest};
use mini::service::{ORDER, PARTICIPANTS, variable};
use mini::{grpc, shutdown};
use rdkafka::mocking::MockCluster;
use reqwest::Url;
use sqlx::{Postgres, migrate::MigrateDatabase};
use tokio::process::{Child, Command};
use tokio::{net::TcpStream, sync::oneshot, time::sleep};

const POLL: Duration = Duration::from_millis(10);
const POLLS_MAX: usize = 6000;

#[tokio::main]
async fn main() -> Result<()> {
    shutdown::on_signal()?;
    let kafka = MockCluster::new(1)?;
    for program in [PARTICIPANTS, &[ORDER]].concat() {
        kafka.create_topic(&program.topic(), 1, 1)?;
    }

    let (brokers, mut children) = (kafka.bootstrap_servers(), Vec::new());
    let result = tokio::select! {
        result = run(&brokers, &mut children) => result,
        () = shutdown::requested() => Ok(()),
    };
    // However the demo ends, no program may keep its port.
    for child in &mut children {
        child.kill().await?;
    }
    result
}

async fn run(brokers: &str, children: &mut Vec<Child>) -> Result<()> {
    let processor = TcpListener::bind("127.0.0.1:0")?.local_addr()?.to_string();
    start("processor", &processor, &[], children).await?;

    for program in [PARTICIPANTS, &[ORDER]].concat() {
        let variables = [
            ("DATABASE_URL", &*empty_database(program.name).await?),
            ("KAFKA_BROKERS", brokers),
            ("PROCESSOR_URL", &format!("http://{processor}")),
            ("PROCESSOR_SECRET", "sk_test_mini"),
        ];
        start(program.name, &program.address()?, &variables, children).await?;
    }

    place_order("mug", "pm_card_visa").await?;
    place_order("mug", "pm_card_chargeDeclined").await?;
    place_order("ticket", "pm_card_slow").await?;

    println!(
        r#"
Place your own, or press Enter to stop:
  grpcurl -plaintext -d '{{"key": "1", "customer": "bob", "product": "teapot",
    "quantity": 1, "card": "pm_card_visa", "wait_seconds": 30}}' \
    {} shop.Orders/PlaceOrder"#,
        ORDER.address()?
    );
    // On a thread of its own, because the runtime would wait for the read at exit.
    let (sender, enter) = oneshot::channel();
    thread::spawn(|| sender.send(io::stdin().read_line(&mut String::new())));
    enter.await??;
    Ok(())
}

/// Returns when the program listens.
async fn start(
    name: &str,
    address: &str,
    variables: &[(&str, &str)],
    children: &mut Vec<Child>,
) -> Result<()> {
    TcpListener::bind(address)
        .with_context(|| format!("{name} needs {address}"))?;

    let child = Command::new(env::current_exe()?.with_file_name(name))
        .envs(variables.iter().copied())
        .env("LISTEN_ADDR", address)
        .env("RUST_LOG", env::var("RUST_LOG").unwrap_or("warn".to_owned()))
        // In milliseconds. A program that is killed loses the spans that it holds.
        .env("OTEL_BSP_SCHEDULE_DELAY", "100")
        .spawn()
        .with_context(|| format!("cannot start {name}: run cargo build first"))?;
    let child = children.push_mut(child);

    while TcpStream::connect(address).await.is_err() {
        if let Some(status) = child.try_wait()? {
            bail!("{name} has stopped with {status}");
        }
        sleep(POLL).await;
    }
    println!("{name} listens at {address}");
    Ok(())
}

/// The stand-ins begin empty in each run, so the databases must too.
async fn empty_database(program: &str) -> Result<String> {
    let mut url: Url =
        variable("POSTGRES_URL")?.parse().context("POSTGRES_URL is no URL")?;
    url.set_path(&format!("mini_demo_{program}"));

    Postgres::drop_database(url.as_str())
        .await
        .context("cannot replace the demo's database: check POSTGRES_URL")?;
    Postgres::create_database(url.as_str()).await?;
    Ok(url.into())
}

/// Prints the steps at which it sees the order, and its end.
async fn place_order(product: &str, card: &str) -> Result<()> {
    let mut orders = OrdersClient::new(grpc::channel(&ORDER.address()?)?);
    let order = PlaceOrderRequest {
        key: format!("demo-{card}"),
        customer: "ada".to_owned(),
        product: product.to_owned(),
        quantity: 2,
        card: card.to_owned(),
        cents: 0,
        wait_seconds: 0,
    };
    let id = orders.place_order(order).await?.into_inner().id;
    println!("\norder {id}: {product}, {card}");

    let mut step = String::new();
    for _ in 0..POLLS_MAX {
        let progress = orders.get_order(OrderId { id: id.clone() }).await?;
        let progress = progress.into_inner();
        if progress.status() != OrderStatus::Running {
            println!("  {:?} {}", progress.status(), progress.reason);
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
