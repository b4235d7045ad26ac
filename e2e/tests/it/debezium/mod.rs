//! The outboxes through Debezium, on a PostgreSQL with `wal_level = logical` and a real Kafka Connect.
//! `mixed` and `trace_shape` have a test with it too.

mod lost_slot;
mod new_server;
mod records;
mod refused_event;
mod switching;

use std::{
    ops::{Deref, DerefMut},
    time::Instant,
};

use reqwest::Method;
use sqlx::AssertSqlSafe;
use tercet_harness::stack::{Part, StackOptions};
use tercet_order_model::Service;
use tercet_outbox::debezium::{self, SlotState, Status};
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions},
};

use crate::fixture::{FINISHES_WITHIN, Fixture, SOON, print_line};

const SKU: &str = "E2E-DEBEZIUM";

/// A system on a server of its own.
pub(crate) struct Logical {
    // Dropped in this order.
    fixture: Box<Fixture>,
    _server: LocalPostgres,
}

impl Logical {
    pub(crate) async fn start(
        name: &str,
        adjust: impl FnOnce(StackOptions) -> StackOptions,
    ) -> Self {
        let server = LocalPostgres::start_with(PostgresOptions::default(), &["wal_level=logical"]);
        let server = server.await.unwrap();
        // Alone: beside another system, Kafka Connect takes too long to start.
        let fixture = Fixture::start_alone(name, |mut options| {
            server.url().clone_into(&mut options.postgres_url);
            adjust(options)
        });
        let fixture = Box::new(Box::pin(fixture).await);
        fixture.api.offer(SKU, 1_000_000).await;
        Self {
            fixture,
            _server: server,
        }
    }

    pub(crate) async fn close(self) {
        Box::pin(self.fixture.close()).await;
    }

    /// The tests' own events belong to no aggregate, which the audit would report.
    async fn close_without_notes(self) {
        let delete = "DELETE FROM outbox_events WHERE aggregate_type = 'note'";
        self.sql(Service::Payment, delete).await;
        self.close().await;
    }

    async fn confirmed_order(&self) -> String {
        let order = self.api.place("pm_card_visa", &[(SKU, 1)]).await;
        self.api.ended(&order.order_id).await.order_id
    }

    async fn sql(&self, service: Service, sql: &str) {
        let sql = sqlx::raw_sql(AssertSqlSafe(sql));
        sql.execute(&self.pools[service]).await.unwrap();
    }

    async fn status(&self, service: Service) -> Status {
        let mut connection = self.pools[service].acquire().await.unwrap();
        debezium::status(&mut connection).await.unwrap()
    }

    async fn becomes(
        &self,
        service: Service,
        what: &str,
        holds: impl Fn(&Status) -> bool,
    ) -> Status {
        eventually(&format!("{service}: {what}"), FINISHES_WITHIN, async || {
            Some(self.status(service).await).filter(&holds)
        })
        .await
    }

    async fn debezium_publishes(&self, service: Service) {
        self.becomes(service, "Debezium publishes", Status::is_debezium)
            .await;
    }

    /// Restarts a service with this setting, and does not wait for it.
    async fn set_publisher(&mut self, part: Part, publisher: &str) {
        let stack = &mut self.fixture.stack;
        stack
            .set_variable(part, "OUTBOX_PUBLISHER", Some(publisher))
            .unwrap();
        stack.restart_unready(part).await.unwrap();
    }

    /// Repeats a command until its output has `words`. Returns its exit code and output.
    async fn prints(&self, line: &str, words: &str) -> (i32, String) {
        let what = format!("tercet {line}: {words}");
        let deadline = Instant::now() + SOON;
        let printed = eventually(&what, FINISHES_WITHIN, async || {
            let is_late = Instant::now() > deadline;
            let (exit, output) = self.tercet(line, &[] as &[(&str, &str)]).await;
            let is_found = output.contains(words);
            assert!(is_found || !is_late, "{what}, but: {output}");
            is_found.then_some((exit, output))
        });
        let printed = printed.await;
        print_line(&what);
        printed
    }

    /// Repeats a call of a connector's REST API until it succeeds.
    async fn call_connector(&self, service: Service, method: Method, path: &str) {
        let (connect, name) = (
            self.stack.connect_url().unwrap(),
            self.status(service).await.slot.name,
        );
        let url = format!("{connect}/connectors/{name}/{path}");
        eventually(&format!("{method} {url}"), FINISHES_WITHIN, async || {
            let answer = reqwest::Client::new()
                .request(method.clone(), &url)
                .send()
                .await;
            answer.ok()?.error_for_status().ok()
        })
        .await;
    }

    /// As docs/operate/cdc.md describes it.
    async fn reset_connector(&self, service: Service) {
        self.call_connector(service, Method::PUT, "stop").await;
        self.call_connector(service, Method::DELETE, "offsets")
            .await;
        let slot = self.becomes(service, "the slot is free", |it| {
            it.slot.state != SlotState::Active
        });
        let drop = format!(
            "SELECT pg_drop_replication_slot('{}')",
            slot.await.slot.name
        );
        self.sql(service, &drop).await;
        self.call_connector(service, Method::PUT, "resume").await;
        self.becomes(service, "a new slot is read", |it| {
            it.slot.state == SlotState::Active
        })
        .await;
    }
}

impl Deref for Logical {
    type Target = Fixture;

    fn deref(&self) -> &Fixture {
        &self.fixture
    }
}

impl DerefMut for Logical {
    fn deref_mut(&mut self) -> &mut Fixture {
        &mut self.fixture
    }
}
