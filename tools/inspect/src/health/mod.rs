//! Whether the parts of a system answer: the services' `/readyz`, Kafka, and the card processor's port.

pub(crate) mod advertised;
mod kafka;

use std::time::Duration;

use serde::Deserialize;
use tercet_client::{probe::io_error, service::PerService};

pub use kafka::Broker;
pub use kafka::Group;
pub use tercet_client::probe::{bounded, connect};

use crate::{
    connect::ANSWER_WITHIN,
    endpoints::{Endpoints, http_address},
};

/// The time that is left for a part to report its own timeout.
const MARGIN: Duration = Duration::from_millis(100);

const TOO_MANY_CONNECTIONS: &str = "53300";
const CONNECTION_LIMIT: &str = "its connection limit is reached";

/// The answer of each part, or why there is none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Parts {
    pub broker: Result<Broker, String>,
    /// Whether its port accepts connections: its API has no call without a key or an effect.
    pub gateway: Result<(), String>,
    pub services: PerService<Result<Health, String>>,
}

/// A running service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Health {
    /// Its failed readiness checks, as `name: reason`.
    pub lacks: Vec<String>,
}

impl Parts {
    /// Queries them concurrently, for at most `within`.
    pub async fn query(endpoints: &Endpoints, within: Duration) -> Self {
        let each = within.saturating_sub(MARGIN);
        let admin = endpoints.admin();
        let gateway = async {
            let url = &endpoints.gateway_url;
            let address = http_address(url).ok_or_else(|| format!("{url:?} is not a URL"))?;
            connect(&address, each).await
        };
        let (broker, gateway, services) = tokio::join!(
            bounded(within, kafka::query(endpoints, each)),
            bounded(within, gateway),
            PerService::join(|service| bounded(within, readiness(admin[service], each))),
        );
        Self {
            broker,
            gateway,
            services,
        }
    }
}

/// Whether this reason of a part is a timeout, and not a refusal or a wrong answer.
pub(crate) fn is_timeout(why: &str) -> bool {
    why.contains("answer within")
}

/// Returns the remedy if this reason of a database is a connection limit. A restart would only break the open connections.
pub(crate) fn connection_limit_remedy(why: &str) -> Option<&'static str> {
    why.starts_with(CONNECTION_LIMIT).then_some(
        "find the client that has too many: SELECT usename, application_name, count(*) FROM pg_stat_activity \
         GROUP BY 1, 2; reduce its pool, or raise max_connections, the CONNECTION LIMIT or the pooler's max_client_conn",
    )
}

/// Why a database did not do what it was asked, without the error's category.
pub(crate) fn database_error(error: &sqlx::Error) -> String {
    if let sqlx::Error::Io(_) | sqlx::Error::Tls(_) = error
        && let Some(refusal) = tercet_connect::postgres::refusal(error, "the database URL")
    {
        return refusal;
    }
    match error {
        // PgBouncer and Supabase's pooler have no code of their own for that.
        sqlx::Error::Database(error)
            if error.code().as_deref() == Some(TOO_MANY_CONNECTIONS)
                || ["max_client_conn", "Max client connections reached"]
                    .iter()
                    .any(|text| error.message().contains(text)) =>
        {
            format!("{CONNECTION_LIMIT}: {}", error.message())
        }
        sqlx::Error::Database(error) => error.message().to_owned(),
        sqlx::Error::Io(error) => io_error(error),
        sqlx::Error::Configuration(error) => error.to_string(),
        other => other.to_string(),
    }
}

#[derive(Deserialize)]
struct Report {
    checks: Vec<Check>,
}

#[derive(Deserialize)]
struct Check {
    name: String,
    ready: bool,
    reason: Option<String>,
}

/// Sends a request to a local server. The outer error is ours, the inner one the server's.
pub async fn get(
    url: &str,
    within: Duration,
) -> Result<reqwest::Result<reqwest::Response>, String> {
    let client = tercet_connect::http::clear_text()
        .timeout(within)
        .no_proxy();
    let client = client.build().map_err(|error| error.to_string())?;
    Ok(client.get(url).send().await)
}

/// Whether a service's `/readyz` is 200.
pub(crate) async fn is_ready(address: &str) -> bool {
    let answer = get(&format!("http://{}/readyz", base(address)), ANSWER_WITHIN).await;
    matches!(answer, Ok(Ok(answer)) if answer.status().is_success())
}

fn base(address: &str) -> &str {
    address.trim_start_matches("http://").trim_end_matches('/')
}

/// Reads a service's `/readyz`. `address`: `host:port`, or a URL.
async fn readiness(address: &str, within: Duration) -> Result<Health, String> {
    let base = base(address);
    let answer = get(&format!("http://{base}/readyz"), within).await?;
    let answer = answer.map_err(|error| {
        if error.is_timeout() {
            format!("{base} does not answer within {} ms", within.as_millis())
        } else if error.is_connect() {
            format!("{base} refuses connections")
        } else {
            format!("{base} closed the connection")
        }
    })?;
    let report: Result<Report, _> = answer.json().await;
    let report = report.map_err(|_| format!("{base} answers, but not as one of our services"))?;
    let lacks = report.checks.into_iter().filter(|check| !check.ready);
    let lacks = lacks.map(|it| format!("{}: {}", it.name, it.reason.unwrap_or_default()));
    Ok(Health {
        lacks: lacks.collect(),
    })
}

#[cfg(test)]
mod tests {
    use tercet_testbed::postgres::TestDatabase;
    use tokio::net::TcpListener;

    use super::*;

    const WITHIN: Duration = Duration::from_secs(5);

    #[tokio::test]
    async fn connection_limit_of_a_pooler_is_known_by_its_text() {
        let database = TestDatabase::from_sql("empty", &[]).await;
        for (text, is_limit) in [
            ("no more connections allowed (max_client_conn)", true),
            ("Max client connections reached", true),
            ("Tenant or user not found", false),
        ] {
            let raise = sqlx::AssertSqlSafe(format!("DO $$ BEGIN RAISE '{text}'; END $$"));
            let error = sqlx::raw_sql(raise).execute(database.pool()).await;
            let remedy = connection_limit_remedy(&database_error(&error.unwrap_err()));
            assert_eq!(remedy.is_some(), is_limit, "{text}");
        }
    }

    #[tokio::test]
    async fn one_address_that_accepts_connections_is_enough() {
        let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = server.local_addr().unwrap().to_string();
        let with_a_wrong_one = format!("nothing, {address}");
        assert_eq!(connect(&with_a_wrong_one, WITHIN).await, Ok(()));
        drop(server);
        let refused = format!("{address}: connection refused");
        assert_eq!(connect(&address, WITHIN).await, Err(refused));
    }
}
