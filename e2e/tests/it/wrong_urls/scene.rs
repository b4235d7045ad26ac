//! A live shop and its staging, on one Kafka and one account at the card processor.

use std::collections::BTreeSet;

use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_contracts::order::v1::Order;
use tercet_order_model::Service;
use tercet_testbed::postgres;

use crate::fixture::{Fixture, participants_then_order, print_line, receiver::Receiver, services};

pub(super) const SKU: &str = "E2E-WRONG-URLS";
pub(super) const VISA: &str = "pm_card_visa";
pub(super) type Variables = Vec<(String, String)>;

pub(super) struct Scene {
    pub(super) live: Fixture,
    pub(super) staging: Fixture,
    _receiver: Receiver,
}

impl Scene {
    /// The live shop has a confirmed and a declined order. Staging is stopped.
    pub(super) async fn start(name: &str) -> Self {
        // Its webhooks stay queued.
        let receiver = Receiver::start(|_| Some(503)).await;
        let live = Box::pin(Fixture::start(name, |it| receiver.add_to(it))).await;
        let mut staging = Box::pin(live.start_beside("staging", |it| it)).await;
        stop(&mut staging).await;
        live.api.offer(SKU, 100).await;
        sell(&live, VISA).await;
        sell(&live, "pm_card_chargeDeclined").await;
        Self {
            live,
            staging,
            _receiver: receiver,
        }
    }

    pub(super) async fn copy(&self, services: &[Service]) {
        for &service in services {
            let [from, to] =
                [&self.live, &self.staging].map(|it| &it.stack.databases()[service].name);
            let (server, name) = (postgres::server_url(), service.facts().name);
            postgres::copy_service_database(&server, name, from, to)
                .await
                .unwrap();
        }
    }

    /// The live shop's values of these variables.
    pub(super) fn live_values(&self, names: &[String]) -> Variables {
        let mut variables = self.live.operator_variables();
        variables.retain(|(name, _)| names.contains(name));
        assert_eq!(variables.len(), names.len(), "{names:?}");
        variables
    }

    /// Runs a command with staging's variables, but for the `wrong` ones.
    pub(super) async fn run(&self, line: &str, wrong: &[(String, String)]) -> (i32, String) {
        let (exit, output) = self.staging.tercet(line, wrong).await;
        let names: Vec<_> = wrong.iter().map(|(name, _)| name).collect();
        print_line(&format!(
            "tercet {line}, live {names:?}: exit code {exit}: {output}"
        ));
        (exit, output)
    }

    pub(super) async fn ends(
        &self,
        line: &str,
        wrong: &[(String, String)],
        exit: i32,
        words: &str,
    ) {
        let ended = self.run(line, wrong).await;
        assert!(
            ended.0 == exit && ended.1.contains(words),
            "{line}: {ended:?}"
        );
    }

    pub(super) async fn remove(self) {
        Box::pin(self.staging.remove()).await;
        Box::pin(self.live.remove()).await;
    }
}

pub(super) fn both_urls(service: Service) -> Vec<String> {
    ["DATABASE_URL", "MIGRATE_URL"]
        .map(|it| service.variable(it))
        .into()
}

pub(super) async fn sell(shop: &Fixture, card: &'static str) -> Order {
    let order = shop.api.place(card, &[(SKU, 1)]).await;
    let order = shop.api.ended(&order.order_id).await;
    shop.published().await;
    order
}

pub(super) async fn start(shop: &mut Fixture) {
    for part in participants_then_order() {
        shop.stack.restart(part).await.unwrap();
    }
}

/// Also ends the test's own sessions, which would protect the databases.
pub(super) async fn stop(shop: &mut Fixture) {
    for part in services() {
        shop.stack.terminate(part).await.unwrap();
    }
    for service in Service::ALL {
        let end = "SELECT pg_terminate_backend(pid)::text FROM pg_stat_activity
                    WHERE datname = current_database() AND pid <> pg_backend_pid()";
        select(shop, service, end).await;
    }
}

pub(super) async fn select(shop: &Fixture, service: Service, sql: &str) -> Vec<String> {
    let url = &shop.stack.databases()[service].admin_url;
    let mut database = PgConnection::connect(url).await.unwrap();
    let rows = sqlx::query_scalar(AssertSqlSafe(sql))
        .fetch_all(&mut database)
        .await;
    database.close().await.unwrap();
    rows.expect(sql)
}

/// The rows of all tables whose names do not match the pattern `except`, with the tables' ids, the triggers and
/// Debezium's function.
pub(super) async fn contents(shop: &Fixture, except: &str) -> BTreeSet<String> {
    let queries = format!(
        "SELECT format('SELECT concat(%L, tableoid, to_jsonb(it)) FROM %1$I AS it', tablename)
           FROM pg_tables WHERE schemaname = 'public' AND tablename !~ '{except}'"
    );
    let mut all = BTreeSet::new();
    for service in Service::ALL {
        let mut queries = select(shop, service, &queries).await;
        queries.push("SELECT concat(tgname, tgenabled) FROM pg_trigger".to_owned());
        queries.push("SELECT pg_get_functiondef('outbox_to_log'::regproc)".to_owned());
        let rows = select(shop, service, &queries.join(" UNION ALL ")).await;
        all.extend(rows.iter().map(|row| format!("{service}: {row}")));
    }
    all
}
