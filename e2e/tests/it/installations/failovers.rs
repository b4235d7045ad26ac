//! A database on a new server marks itself if it has lost events, and in no other case.

use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_contracts::order::v1::{Order, order::State};
use tercet_harness::stack::Part;
use tercet_model::{
    installation::{Installation, MARK_CHECK},
    server::Server,
};
use tercet_order_model::Service;
use tercet_testbed::{
    eventually, kafka, local::LocalPostgres, network_proxy::NetworkProxy, postgres,
};
use time::{Duration, OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::process::Command;
use uuid::Uuid;

use super::{
    moves::Moving,
    records::{producer, publish},
    shop::{SKU, STOCK},
};
use crate::{
    fixture::{self, FINISHES_WITHIN, PRICE_MINOR, SOON, print_line, services},
    layers::root,
    recover::scene::{as_owner, books, recover_line},
};

const UNITS: usize = 5;

async fn select(server: &LocalPostgres, sql: &str) -> String {
    let mut connection = PgConnection::connect(server.url()).await.unwrap();
    let select = sqlx::query_scalar(AssertSqlSafe(sql));
    select.fetch_one(&mut connection).await.unwrap()
}

#[expect(clippy::disallowed_methods, reason = "the servers run on this machine")]
fn now() -> OffsetDateTime {
    OffsetDateTime::now_utc()
}

/// A streaming standby, and its link to the primary.
struct Standby {
    server: LocalPostgres,
    link: NetworkProxy,
}

impl Moving {
    fn primary(&self) -> &LocalPostgres {
        self.server.as_ref().unwrap()
    }

    async fn standby(&self) -> Standby {
        let link = NetworkProxy::to(postgres::address_of(self.primary().url())).await;
        let url = postgres::url_at(self.primary().url(), link.address());
        let server = self.primary().standby(&url).await.unwrap();
        Standby { server, link }
    }

    /// The services keep running.
    async fn promote(&mut self, standby: Standby) {
        self.server = None;
        let promoted = select(&standby.server, "SELECT pg_promote()::text").await;
        assert_eq!(promoted, "true");
        self.proxy
            .redirect_to(postgres::address_of(standby.server.url()));
        self.server = Some(standby.server);
    }

    async fn restart_server(&mut self) {
        let server = self.server.as_mut().unwrap();
        let mut stop = Command::new("kill");
        let stopped = stop.args(["-INT", &server.pid().to_string()]).status();
        assert!(stopped.await.unwrap().success());
        server.wait_for_exit().await.unwrap();
        server.resume().await.unwrap();
    }

    /// Waits until each service has come so far on the present server.
    async fn when(&self, holds: fn(&Server) -> bool) -> Vec<(Service, Installation)> {
        let mut installations = Vec::new();
        for (service, pool) in self.shop.fixture.pools.iter() {
            let checked = async || {
                let mut connection = pool.acquire().await.ok()?;
                Server::read(&mut connection).await.ok().filter(holds)?;
                Installation::read(&mut connection).await.ok()
            };
            let what = format!("{service} has checked its server");
            installations.push((service, eventually(&what, FINISHES_WITHIN, checked).await));
        }
        installations
    }

    async fn assert_unmarked(&self, case: &str, holds: fn(&Server) -> bool) {
        for (service, installation) in self.when(holds).await {
            assert!(!installation.is_restored, "{case}: {service}");
        }
        print_line(&format!("{case}: no mark"));
    }

    async fn assert_restart_sets_no_mark(&mut self, case: &str) {
        self.restart_server().await;
        self.assert_unmarked(case, |server| server.is_checked).await;
    }

    async fn assert_waits(&self) {
        for part in services() {
            self.shop.fixture.reports(part, "only Kafka can show").await;
        }
    }

    fn set_new_prefix(&mut self) {
        let prefix = format!("{}-2", self.shop.fixture.stack.topic_prefix());
        self.shop.set_all("TOPIC_PREFIX", &prefix);
    }

    /// Publishes an event of this age that the inventory's outbox has never had.
    async fn publish_as_a_copy(&self, age: Duration) {
        let topic = Service::Inventory.topic(self.shop.fixture.stack.topic_prefix());
        let mut headers = kafka::read_all(&topic).await.remove(0).headers;
        let time = now() - age;
        headers.insert("ce_time".into(), time.format(&Rfc3339).unwrap());
        headers.insert("ce_subject".into(), Uuid::now_v7().to_string());
        publish(&producer(), &topic, headers, time).await;
    }

    /// Afterwards each database has published, and the stock is as before.
    async fn sell_a_first_unit(&self) {
        self.shop.sell(1).await;
        self.shop.fixture.api.adjust(SKU, 1).await;
        self.settle().await;
    }

    /// Sells the last units while a standby gets nothing.
    async fn sell_out_beside_a_lagging_standby(&self) -> Standby {
        let api = &self.shop.fixture.api;
        api.adjust(SKU, i64::try_from(UNITS).unwrap() - STOCK).await;
        let standby = self.standby().await;
        standby.link.cut();
        self.shop.sell(UNITS).await;
        self.shop.fixture.published().await;
        standby
    }

    /// Orders the same units again, each as soon as the shop takes it.
    async fn order_again(&self) -> Vec<Order> {
        let mut orders = Vec::new();
        for _ in 0..UNITS {
            let api = &self.shop.fixture.api;
            orders.push(api.place("pm_card_visa", &[(SKU, 1)]).await);
        }
        orders
    }

    /// The units that customers have paid for, by the card processor's records.
    async fn units_paid(&self) -> usize {
        let accounts = books(&self.shop.fixture).await.payments.into_values();
        let kept = accounts.map(|account| account.captured() - account.refunded());
        (kept.sum::<i64>() / PRICE_MINOR).try_into().unwrap()
    }

    async fn recover(&self) {
        let (exit, output) = self.shop.run(&recover_line("--reason lost --yes")).await;
        assert_eq!(exit, 0, "{output}");
        self.shop.check_is(&services(), MARK_CHECK, true).await;
    }
}

#[test]
fn promoted_standby_that_lacks_sales_is_marked_and_oversells_nothing() {
    fixture::run(Box::pin(async {
        let mut moving = Moving::start("lossy").await;
        let standby = moving.sell_out_beside_a_lagging_standby().await;
        moving.promote(standby).await;
        let orders = moving.order_again().await;
        moving.shop.check_is(&services(), MARK_CHECK, false).await;
        for part in services() {
            assert_eq!(moving.shop.fixture.admin(part, "/readyz?all").await.0, 503);
        }
        assert_eq!(moving.units_paid().await, UNITS);

        // The lost orders are refunded, and the new ones get their units.
        moving.recover().await;
        for order in orders {
            let order = moving.shop.fixture.api.ended(&order.order_id).await;
            assert_eq!(order.state(), State::Confirmed);
        }
        assert_eq!(moving.units_paid().await, UNITS);
        // The lost events are still on the topics.
        moving.assert_restart_sets_no_mark("recovered").await;
        moving.shop.fixture.close().await;
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn loss_is_found_at_a_start_also_under_a_new_prefix() {
    fixture::run(Box::pin(async {
        for has_new_prefix in [false, true] {
            let mut moving = Moving::start("lossy-start").await;
            moving.sell_a_first_unit().await;
            let standby = moving.sell_out_beside_a_lagging_standby().await;
            moving.shop.stop().await;
            moving.promote(standby).await;
            if has_new_prefix {
                moving.set_new_prefix();
            }
            moving.shop.start_unready().await;
            for (service, installation) in moving.when(|server| server.is_checked).await {
                assert!(installation.is_restored, "{service} serves unmarked");
            }
            moving.shop.stop().await;
            moving.shop.fixture.remove().await;
        }
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn without_kafka_a_restarted_server_sells_and_a_promoted_one_waits() {
    fixture::run(Box::pin(async {
        let mut moving = Moving::start("kafka-away").await;
        // Each comparison connects again, and only the first connection of a client uses this address.
        let kafka = NetworkProxy::to(kafka::brokers().split(',').next().unwrap()).await;
        let address = kafka.address().to_string();
        moving.shop.set_all("KAFKA_BROKERS", &address);
        moving.shop.start().await;
        moving.sell_a_first_unit().await;
        kafka.cut();
        moving.assert_restart_sets_no_mark("Kafka away").await;

        let standby = moving.sell_out_beside_a_lagging_standby().await;
        moving.promote(standby).await;
        moving.assert_waits().await;
        moving.shop.stop().await;
        moving.restart_server().await;
        moving.shop.start_unready().await;
        moving.assert_waits().await;
        assert_eq!(moving.units_paid().await, 1 + UNITS);

        // The manual's statement ends the wait, and not the comparison.
        let manual = std::fs::read_to_string(root().join("docs/operate/recovery.md")).unwrap();
        let is_statement = |line: &&str| line.starts_with("UPDATE installation_server");
        let statement = manual.lines().find(is_statement).unwrap();
        for service in Service::ALL {
            as_owner(&moving.shop.fixture, service, statement).await;
        }
        moving.shop.check_is(&services(), "grpc", true).await;

        kafka.restore();
        moving.shop.check_is(&services(), MARK_CHECK, false).await;
        moving.recover().await;
        assert_eq!(moving.units_paid().await, 1);
        moving.shop.fixture.close().await;
    }));
}

/// A snapshot has the identity of its original, and may have published before it was refused.
#[test]
#[ignore = "slow: make test-all"]
fn only_a_recent_event_of_a_copy_marks_the_original() {
    fixture::run(Box::pin(async {
        let mut moving = Moving::start("old-copy").await;
        moving.shop.sell(1).await;
        moving.settle().await;
        let age = "UPDATE installation_server SET complete_until = now() - interval '1 hour'";
        as_owner(&moving.shop.fixture, Service::Inventory, age).await;
        let is_recent = |server: &Server| server.now - server.complete_until < Duration::minutes(5);
        moving.when(is_recent).await;

        moving.publish_as_a_copy(Duration::minutes(10)).await;
        moving.assert_restart_sets_no_mark("an old event").await;
        moving.publish_as_a_copy(Duration::ZERO).await;
        let inventory = [Part::Inventory];
        moving.shop.check_is(&inventory, MARK_CHECK, false).await;
        moving.shop.fixture.remove().await;
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn failover_to_a_synchronous_standby_under_load_sets_no_mark() {
    fixture::run(Box::pin(async {
        let mut moving = Moving::start("lossless").await;
        let standby = moving.standby().await;
        let mut primary = PgConnection::connect(moving.primary().url()).await.unwrap();
        for sql in [
            "ALTER SYSTEM SET synchronous_standby_names = '*'",
            "SELECT pg_reload_conf()",
        ] {
            sqlx::query(sql).execute(&mut primary).await.unwrap();
        }
        eventually("the standby is synchronous", SOON, async || {
            let state = "SELECT coalesce(min(sync_state), '') FROM pg_stat_replication";
            (select(moving.primary(), state).await == "sync").then_some(())
        })
        .await;

        let Moving {
            shop,
            proxy,
            server,
        } = &mut moving;
        let failover = async {
            shop.sell(5).await;
            *server = None;
            select(&standby.server, "SELECT pg_promote()::text").await;
            proxy.redirect_to(postgres::address_of(standby.server.url()));
            shop.sell(5).await;
        };
        let (meanwhile, ()) = shop.sell_during(Box::pin(failover)).await;
        let has_ended = |server: &Server| server.is_checked && server.changed_at.is_none();
        moving.assert_unmarked("lossless", has_ended).await;
        assert_eq!(moving.units_paid().await, meanwhile.len() + 10);
        moving.shop.fixture.close().await;
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn purged_outbox_lost_topic_rolling_start_and_new_prefix_set_no_mark() {
    fixture::run(Box::pin(async {
        let mut moving = Moving::start("no-mark").await;
        for purge in ["DELETE FROM outbox_events", "TRUNCATE outbox_events"] {
            moving.shop.sell(2).await;
            moving.shop.fixture.published().await;
            for service in Service::ALL {
                as_owner(&moving.shop.fixture, service, purge).await;
            }
            moving.assert_restart_sets_no_mark(purge).await;
        }

        moving.shop.sell(2).await;
        moving.restart_server().await;
        moving.shop.start().await;
        let is_checked = |server: &Server| server.is_checked;
        moving.assert_unmarked("rolling start", is_checked).await;

        // The new prefix has no topics yet, and the former ones have this database's events.
        moving.shop.fixture.published().await;
        moving.shop.stop().await;
        moving.restart_server().await;
        moving.set_new_prefix();
        moving.shop.start_unready().await;
        moving.assert_unmarked("new prefix", is_checked).await;

        moving.shop.stop().await;
        for service in Service::ALL {
            kafka::delete_topic(&service.topic(moving.shop.fixture.stack.topic_prefix())).await;
        }
        moving.restart_server().await;
        moving.shop.use_own_prefix();
        moving.shop.start_unready().await;
        moving.assert_unmarked("lost topic", is_checked).await;
        moving.shop.stop().await;
        moving.shop.fixture.remove().await;
    }));
}
