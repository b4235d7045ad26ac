//! `tercet outbox relay`: the library's relay as a process, for a service that writes its events by SQL.

use std::{net::SocketAddr, time::Duration};

use anyhow::Context as _;
use clap::builder::NonEmptyStringValueParser;
use secrecy::ExposeSecret as _;
use sqlx::PgPool;
use tercet_client::{failure::Failure, target::address};
use tercet_postgres_check::{Fault, Requirements};
use tercet_service_kit::{
    database::PoolSettings,
    settings::{self, LogFormat, SecretString},
    shutdown::Shutdown,
    startup::{Dependency, Startup},
};
use tokio::time::timeout;

use super::outbox_schema::OUTBOX;

const NAME: &str = "outbox-relay";
/// For the checks. The relay opens its own.
const CONNECTIONS: u32 = 2;
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, clap::Args)]
#[command(after_help = "\
TLS, credentials and retention have the same variables as in the services; see `tercet explain connect`.

Example:
  tercet outbox relay --database-url postgres://shop@localhost/shop --kafka-brokers localhost:9092 --source //shop")]
pub struct Args {
    /// The database with the outbox
    // Parsed later: clap's error would show the password.
    #[arg(long, value_name = "URL")]
    #[arg(env = "OUTBOX_DATABASE_URL", hide_env_values = true)]
    database_url: SecretString,
    /// Kafka's brokers, separated by commas
    #[arg(long, value_name = "HOST:PORT", env = "KAFKA_BROKERS", value_parser = settings::brokers)]
    kafka_brokers: String,
    /// The CloudEvents source of every record, such as //shop/order; the same in all relays of a database
    #[arg(long, value_name = "URI", env = "OUTBOX_SOURCE", value_parser = source)]
    source: String,
    /// Address of /metrics, /healthz and /readyz
    #[arg(long, value_name = "IP:PORT")]
    #[arg(env = "OUTBOX_ADMIN_ADDR", default_value = "127.0.0.1:9170")]
    admin_addr: SocketAddr,
    /// Name of this relay, unique among running ones; auto builds it from the host name and the admin address
    #[arg(long, value_name = "NAME", env = "INSTANCE_ID", default_value = "auto")]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    instance_id: String,
    /// Log format: json or pretty
    #[arg(
        long,
        value_name = "FORMAT",
        env = "LOG_FORMAT",
        default_value = "json"
    )]
    log_format: LogFormat,
    /// Time limit of a graceful shutdown
    #[arg(long, value_name = "SECONDS")]
    #[arg(env = "SHUTDOWN_GRACE_SECONDS", default_value_t = 20)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    shutdown_grace_seconds: u32,
}

pub(super) async fn run(mut args: Args) -> Result<(), Failure> {
    settings::database_url(args.database_url.expose_secret())
        .map_err(|why| Failure::usage(format!("--database-url: {why}")))?;
    if args.instance_id == "auto" {
        args.instance_id = settings::unique_instance_id(NAME, args.admin_addr);
    }
    Ok(Box::pin(serve(&args)).await?)
}

async fn serve(args: &Args) -> anyhow::Result<()> {
    let owner = &args.instance_id;
    let _flushed_when_dropped = tercet_telemetry::init(NAME, owner, args.log_format)?;
    tercet_telemetry::log_panics();
    let database = address(args.database_url.expose_secret());
    tracing::info!(
        database,
        brokers = args.kafka_brokers,
        "outbox relay starting"
    );
    let grace = Duration::from_secs(args.shutdown_grace_seconds.into());
    let shutdown = Shutdown::on_signals(grace).context("cannot listen for SIGTERM and SIGINT")?;
    let startup = Startup::begin_optional(None, Some(args.admin_addr), shutdown).await?;
    let mut startup = startup.with_prefix("OUTBOX");
    let pool = PoolSettings {
        application_name: owner.clone(),
        connections_max: CONNECTIONS,
    };
    let pool = startup.migrated_database(&args.database_url, pool, None);
    let Some(pool) = pool.await? else {
        return Ok(());
    };
    let grants = OUTBOX.grants("CURRENT_USER");
    let check = SchemaCheck {
        requirements: Requirements::new([OUTBOX.sql, grants.as_str()], []).runs_trials(false),
        pool: pool.clone(),
        faults: None,
    };
    startup.watch("schema", check);
    let relay = startup.serve_relay(&pool, &args.kafka_brokers, owner, &args.source)?;
    Ok(relay.run().await?)
}

/// Names all missing tables and grants. They do not end the process, because it may be deployed before the migration.
struct SchemaCheck {
    requirements: Requirements,
    pool: PgPool,
    /// Of the last check that could be made: a lock is no fault, and an outage has a check of its own.
    faults: Option<Vec<Fault>>,
}

impl SchemaCheck {
    async fn find_faults(&self) -> sqlx::Result<Vec<Fault>> {
        let mut connection = self.pool.acquire().await?;
        // A check that is cut off leaves its transaction open.
        connection.close_on_drop();
        self.requirements.check(&mut connection).await
    }
}

impl Dependency for SchemaCheck {
    const EVERY: Duration = Duration::from_secs(30);

    async fn check(&mut self) -> Result<(), String> {
        let found = timeout(CHECK_TIMEOUT, self.find_faults()).await;
        match found.unwrap_or_else(|elapsed| Err(sqlx::Error::Io(elapsed.into()))) {
            Ok(faults) => describe(self.faults.insert(faults)),
            Err(error) => describe(self.faults.as_deref().ok_or_else(|| error.to_string())?),
        }
    }
}

fn describe(faults: &[Fault]) -> Result<(), String> {
    let Some(first) = faults.first() else {
        return Ok(());
    };
    let all: Vec<&str> = faults.iter().map(|it| it.what.as_str()).collect();
    Err(format!(
        "{}; {}; `tercet outbox schema --grant ROLE` prints the SQL for all tables and grants",
        all.join(", "),
        first.remedy
    ))
}

/// CloudEvents requires a URI reference that is not empty. These are the characters of RFC 3986.
fn source(text: &str) -> Result<String, &'static str> {
    let is_allowed =
        |it: char| it.is_ascii_alphanumeric() || "-._~:/?#[]@!$&'()*+,;=%".contains(it);
    if !text.is_empty() && text.chars().all(is_allowed) {
        Ok(text.to_owned())
    } else {
        Err("must be a URI reference, such as //shop/order")
    }
}
