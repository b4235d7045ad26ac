//! The connector of a service's outbox, and Kafka Connect's REST API. See docs/operate/cdc.md.

use std::{collections::BTreeMap, time::Duration};

use anyhow::{Context as _, bail};
pub use reqwest::Url;
use reqwest::{Method, RequestBuilder, Response, StatusCode};
use serde::Serialize;
use serde_json::Value;
use sqlx::postgres::PgSslMode;
use tercet_client::service::Service;
use tercet_connect::{
    Variables,
    tls::{ClientTls, Names},
};
use tercet_contracts::command::{
    COMMAND_ID_HEADER, CORRELATION_ID_HEADER, OUTCOME_HEADER, SAGA_ID_HEADER,
};

use crate::{
    connect::{self, ANSWER_WITHIN},
    topics,
};

/// Kafka Connect tries the database before it answers.
const REGISTERED_WITHIN: Duration = Duration::from_secs(100);
/// A worker answers a read only after its rebalance.
const FOUND_WITHIN: Duration = Duration::from_secs(30);
/// `pg_restore --clean` drops and creates it again, as the database's owner.
const GIVE_PUBLICATION_TO_OWNER: &str = "DO 'BEGIN EXECUTE ''ALTER PUBLICATION outbox OWNER TO '' || \
    (SELECT datdba::regrole FROM pg_database WHERE datname = current_database()); \
    EXCEPTION WHEN insufficient_privilege THEN END';\n";
const TLS: Names<'static> = Names {
    address: "KAFKA_CONNECT_URL",
    ca: "KAFKA_CONNECT_CA_FILE",
    certificate: "KAFKA_CONNECT_CLIENT_CERT_FILE",
    key: "KAFKA_CONNECT_CLIENT_KEY_FILE",
};

/// What Kafka Connect and PostgreSQL need for one service.
#[derive(Debug, Clone, Serialize)]
pub struct Connector {
    /// Also that of its slot.
    pub name: String,
    pub config: BTreeMap<String, String>,
    /// The role that `sql` creates.
    pub role: String,
    pub sql: String,
}

impl Connector {
    /// For the database of `url`, whose role and password are not used. `password` is that of the connector's role,
    /// or a reference that Kafka Connect resolves.
    pub fn of(
        service: Service,
        url: &str,
        topic_prefix: &str,
        password: &str,
    ) -> anyhow::Result<Self> {
        let variable = service.variable("DATABASE_URL");
        let options = connect::database_options(url).context(variable.clone())?;
        if options.get_socket().is_some() {
            bail!("{variable} names a Unix socket; Debezium needs a host");
        }
        let database = options.get_database().unwrap_or(options.get_username());
        let mut connector = tercet_outbox::debezium::Connector::new(options.get_host(), database);
        connector.port = options.get_port();
        connector.role = format!("{service}_debezium");
        connector.heartbeat_topics = format!("{topic_prefix}.heartbeat");
        let headers = [
            COMMAND_ID_HEADER,
            CORRELATION_ID_HEADER,
            tercet_model::installation::HEADER,
            OUTCOME_HEADER,
            SAGA_ID_HEADER,
        ];
        connector.headers.extend(headers.map(str::to_owned));
        let ssl_mode = match options.get_ssl_mode() {
            PgSslMode::Disable => "disable",
            PgSslMode::Allow | PgSslMode::Prefer => "prefer",
            PgSslMode::Require => "require",
            PgSslMode::VerifyCa => "verify-ca",
            PgSslMode::VerifyFull => "verify-full",
        };
        let partitions = topics::DEFAULT_PARTITIONS.to_string();
        let mut config = connector.config();
        let settings = [
            ("database.password", password),
            ("database.sslmode", ssl_mode),
            ("topic.creation.default.partitions", &partitions),
        ];
        config.extend(settings.map(|(name, value)| (name.to_owned(), value.to_owned())));
        Ok(Self {
            name: connector.name(),
            config,
            sql: connector.sql() + GIVE_PUBLICATION_TO_OWNER,
            role: connector.role,
        })
    }

    /// Creates it in the Kafka Connect at `url`, or replaces its configuration.
    pub async fn register(&self, url: &Url) -> anyhow::Result<()> {
        let began = std::time::Instant::now();
        loop {
            match self.register_once(url).await {
                // Each new connector causes a rebalance, during which Kafka Connect refuses the next one.
                Err(error)
                    if error.to_string().contains("rebalance")
                        && began.elapsed() < REGISTERED_WITHIN =>
                {
                    tokio::time::sleep(Duration::from_millis(500)).await;
                }
                result => return result,
            }
        }
    }

    async fn register_once(&self, url: &Url) -> anyhow::Result<()> {
        if let Some(existing) = self.find(url, "config").await? {
            // A connector that was just created has no status yet.
            let status = self.find(url, "status").await?.unwrap_or_default();
            self.check_replaces(&existing, &status)?;
        }
        let request = request(Method::PUT, url, &self.name, "config")?;
        body_of(send(request.json(&self.config).timeout(REGISTERED_WITHIN)).await?).await?;
        Ok(())
    }

    /// Only a 404 means that it does not exist. After any other error, the connector may be another installation's.
    async fn find(&self, url: &Url, part: &str) -> anyhow::Result<Option<Value>> {
        let request = request(Method::GET, url, &self.name, part)?;
        let response = send(request.timeout(FOUND_WITHIN)).await?;
        if response.status() == StatusCode::NOT_FOUND {
            return Ok(None);
        }
        Ok(Some(body_of(response).await?))
    }

    /// A connector is named after its database, whose name a copy may share. A rehearsal may share the prefix too.
    fn check_replaces(&self, existing: &Value, status: &Value) -> anyhow::Result<()> {
        let differs = |name: &str| {
            existing.get(name).and_then(Value::as_str) != self.config.get(name).map(String::as_str)
        };
        let name = &self.name;
        let is_moved =
            differs("database.hostname") || differs("database.port") || differs("database.dbname");
        if is_moved && differs("topic.heartbeat.prefix") {
            bail!(
                "the connector {name} belongs to another installation, with another database and TOPIC_PREFIX; \
                 rename this database, or use another Kafka Connect"
            );
        }
        if is_moved && status.pointer("/tasks/0/state").and_then(Value::as_str) == Some("RUNNING") {
            bail!(
                "the connector {name} is running on another database. For a copy, use another Kafka Connect. If this \
                 database replaces that one, PUT /connectors/{name}/stop, register again, and PUT /connectors/{name}/resume"
            );
        }
        Ok(())
    }
}

/// Why the task of the connector `name` has failed: the last cause in its stack trace.
pub(crate) async fn failure(url: &Url, name: &str) -> anyhow::Result<Option<String>> {
    let request = request(Method::GET, url, name, "status")?;
    let status = body_of(send(request.timeout(ANSWER_WITHIN)).await?).await?;
    let trace = |path| status.pointer(path)?.as_str();
    let trace = trace("/tasks/0/trace").or_else(|| trace("/connector/trace"));
    Ok(trace.and_then(|trace| {
        let mut causes = trace
            .lines()
            .filter_map(|it| it.strip_prefix("Caused by: "));
        Some(
            causes
                .next_back()
                .or_else(|| trace.lines().next())?
                .to_owned(),
        )
    }))
}

fn request(method: Method, base: &Url, name: &str, part: &str) -> anyhow::Result<RequestBuilder> {
    let client =
        tercet_connect::http::client(base, &ClientTls::read(&Variables::from_env(), TLS)?, |it| {
            it
        })?;
    let base = base.as_str().trim_end_matches('/');
    Ok(client.request(method, format!("{base}/connectors/{name}/{part}")))
}

async fn send(request: RequestBuilder) -> anyhow::Result<Response> {
    // The URL may have a password.
    let response = request.send().await.map_err(reqwest::Error::without_url);
    response.context("Kafka Connect does not answer")
}

async fn body_of(response: Response) -> anyhow::Result<Value> {
    let status = response.status();
    let body: Value = response.json().await.unwrap_or_default();
    if !status.is_success() {
        let message = body.get("message").and_then(Value::as_str);
        bail!(
            "Kafka Connect answers {status}: {}",
            message.unwrap_or("no reason")
        );
    }
    Ok(body)
}

#[cfg(test)]
mod tests {
    use std::sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    };

    use axum::{Json, Router, routing::get};
    use serde_json::json;
    use tokio::net::TcpListener;

    use super::*;

    fn connector(server: &str, prefix: &str) -> Connector {
        let url = format!("postgres://user@{server}/order");
        Connector::of(Service::Order, &url, prefix, "").unwrap()
    }

    /// At a stand-in that answers the two reads with `codes`, because Kafka Connect cannot be told to fail one. It
    /// refuses the first write for a rebalance.
    async fn is_registered(new: &Connector, state: &str, codes: [u16; 2]) -> bool {
        let answer = |code, body: Value| {
            get(move || std::future::ready((StatusCode::from_u16(code).unwrap(), Json(body))))
        };
        let config = answer(codes[0], json!(connector("db:5432", "live").config));
        let status = answer(codes[1], json!({"tasks": [{"state": state}]}));
        let (record, puts) = std::sync::mpsc::channel();
        let is_balanced = Arc::new(AtomicBool::new(false));
        let put = move || async move {
            if !is_balanced.swap(true, Ordering::SeqCst) {
                return (
                    StatusCode::CONFLICT,
                    Json(json!({"message": "a rebalance is expected"})),
                );
            }
            record.send(()).unwrap();
            (StatusCode::OK, Json(json!({})))
        };
        let routes = Router::new()
            .route("/connectors/{name}/config", config.put(put))
            .route("/connectors/{name}/status", status);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap())
            .parse()
            .unwrap();
        let is_ok = tokio::select! {
            registered = new.register(&url) => registered.is_ok(),
            ended = axum::serve(listener, routes) => panic!("{ended:?}"),
        };
        assert_eq!(puts.try_iter().count(), usize::from(is_ok));
        is_ok
    }

    #[tokio::test]
    async fn copy_does_not_replace_the_connector_of_its_original() {
        for (server, prefix, state, codes, is_allowed) in [
            ("copy:5432", "staging", "FAILED", [200, 200], false),
            ("db:5433", "staging", "FAILED", [200, 200], false),
            ("copy:5432", "live", "RUNNING", [200, 200], false),
            ("copy:5432", "live", "RUNNING", [409, 200], false),
            ("copy:5432", "live", "RUNNING", [200, 500], false),
            ("copy:5432", "live", "", [404, 404], true),
            ("copy:5432", "staging", "", [200, 404], false),
            ("db:5432", "live", "", [200, 404], true),
            ("standby:5432", "live", "FAILED", [200, 200], true),
            ("db:5432", "renamed", "RUNNING", [200, 200], true),
        ] {
            let found = is_registered(&connector(server, prefix), state, codes).await;
            assert_eq!(found, is_allowed, "{server} {prefix} {state} {codes:?}");
        }
    }
}
