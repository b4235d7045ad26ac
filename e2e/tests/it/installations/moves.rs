//! The databases change their server under running services, which reach it at one address.

use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::Part;
use tercet_model::installation::{Installation, MARK_CHECK};
use tercet_order_model::Service;
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions, postgres_bin},
    network_proxy::NetworkProxy,
    postgres,
};
use tokio::process::Command;

use super::{
    assert_each_has_only_its_own,
    shop::{SKU, Shop, WITH_GROUP},
};
use crate::{
    fixture::{self, PRICE_MINOR, SOON, services},
    recover::scene::{back_up, books, recover_line},
};

pub(super) struct Moving {
    pub(super) shop: Shop,
    pub(super) proxy: NetworkProxy,
    pub(super) server: Option<LocalPostgres>,
}

impl Moving {
    pub(super) async fn start(name: &str) -> Self {
        let server = new_server().await;
        let proxy = NetworkProxy::to(postgres::address_of(server.url())).await;
        let shop = Shop::live_on(name, postgres::url_at(server.url(), proxy.address())).await;
        Self {
            shop,
            proxy,
            server: Some(server),
        }
    }

    /// Afterwards the databases do not change until the next order.
    pub(super) async fn settle(&self) {
        self.shop.fixture.published().await;
        self.shop.receiver.has_all(&self.shop.fixture, "").await;
    }

    /// A new server with dumps of all three databases.
    async fn restored(&self) -> LocalPostgres {
        self.settle().await;
        let (fixture, server) = (&self.shop.fixture, new_server().await);
        back_up(fixture, &Service::ALL).await;
        postgres::create_roles(server.url()).await.unwrap();
        for service in Service::ALL {
            let name = &fixture.stack.databases()[service].name;
            let database =
                postgres::create_service_database(server.url(), service.facts().name, name);
            let mut restore = Command::new(postgres_bin().unwrap().join("pg_restore"));
            restore.args([
                "--single-transaction",
                "--dbname",
                &database.await.unwrap().owner_url,
            ]);
            restore.arg(fixture.stack.directory().join(format!("{service}.dump")));
            assert!(restore.status().await.unwrap().success());
        }
        server
    }

    async fn snapshot(&self) -> LocalPostgres {
        self.settle().await;
        self.server.as_ref().unwrap().snapshot().await.unwrap()
    }

    /// Stops the former server. Returns the object ids of the inventory database.
    async fn switch_to(&mut self, server: LocalPostgres, is_marked: bool) -> String {
        self.proxy.redirect_to(postgres::address_of(server.url()));
        self.server = Some(server);
        let pools = &self.shop.fixture.pools;
        for (service, pool) in pools.iter() {
            let read = async || {
                Installation::read(&mut *pool.acquire().await.ok()?)
                    .await
                    .ok()
            };
            let installation = eventually("the new server answers", SOON, read).await;
            assert_eq!(installation.is_restored, is_marked, "{service}");
        }
        let ids = sqlx::query_scalar(
            "SELECT oid || '/' || 'installation'::regclass::oid FROM pg_database WHERE datname = current_database()",
        );
        ids.fetch_one(&pools.inventory).await.unwrap()
    }

    /// Each with its variable.
    fn urls_on(&self, server_url: &str, service: Service) -> [(String, String); 2] {
        let name = &self.shop.fixture.stack.databases()[service].name;
        [("DATABASE_URL", "service"), ("MIGRATE_URL", "owner")].map(|(variable, role)| {
            let url = postgres::url_of(server_url, name, Some(&format!("{service}_{role}")));
            (service.variable(variable), url.unwrap())
        })
    }

    fn point_at(&self, other: &mut Shop, server_url: &str) {
        for service in Service::ALL {
            for (variable, url) in self.urls_on(server_url, service) {
                other.set(Part::of(service), &variable, &url);
            }
        }
    }

    /// Runs `tercet recover` with this option on all databases of another server.
    async fn run_on(&self, server: &LocalPostgres, option: &str) {
        let urls = Service::ALL
            .map(|it| self.urls_on(server.url(), it))
            .concat();
        let urls: Vec<_> = urls.iter().map(|(name, url)| (&**name, &**url)).collect();
        let line = format!("recover {option} order,payment,inventory --yes --actor ann");
        let (exit, output) = self.shop.fixture.tercet(&line, &urls).await;
        assert_eq!(exit, 0, "{line}: {output}");
    }

    async fn assert_recovers_without_a_restart(&self) {
        self.shop.check_is(&services(), MARK_CHECK, false).await;
        assert_eq!(
            self.shop
                .fixture
                .admin(Part::Inventory, "/readyz?all")
                .await
                .0,
            503
        );
        assert_eq!(
            self.shop.run(&recover_line("--reason moved --yes")).await.0,
            0
        );
        self.shop.check_is(&services(), MARK_CHECK, true).await;
        self.assert_is_healthy().await;
    }

    async fn assert_is_healthy(&self) {
        self.shop
            .command("doctor --for running", |exit, _| exit == 0)
            .await;
    }
}

async fn new_server() -> LocalPostgres {
    LocalPostgres::start(PostgresOptions::default())
        .await
        .unwrap()
}

#[test]
#[ignore = "slow: make test-all"]
fn failover_upgrade_move_and_switch_cancel_no_order() {
    fixture::run(async {
        let mut it = Moving::start("moves").await;
        let mut orders = it.shop.sell(2).await;
        for case in ["failover", "pg_upgrade", "move", "switch", "late unmark"] {
            // This order is being charged meanwhile.
            let api = it.shop.fixture.api.clone();
            let open = api.place("pm_sim_confirm_held", &[(SKU, 1)]).await;
            it.shop.fixture.charging(&open).await;
            let server = match case {
                "failover" => it.snapshot().await,
                "pg_upgrade" => it.server.take().unwrap().upgrade().await.unwrap(),
                _ => it.restored().await,
            };
            if case == "move" {
                it.run_on(&server, "--unmark").await;
            }
            it.switch_to(server, ["switch", "late unmark"].contains(&case))
                .await;
            if case == "late unmark" {
                it.shop.check_is(&services(), MARK_CHECK, false).await;
                it.run_on(it.server.as_ref().unwrap(), "--while-running --mark")
                    .await;
                it.run_on(it.server.as_ref().unwrap(), "--unmark").await;
            }
            assert!(api.release(&open.payment_id).await);
            if case == "switch" {
                it.assert_recovers_without_a_restart().await;
            }
            orders.push(api.ended(&open.order_id).await);
            orders.extend(it.shop.sell(2).await);
            it.assert_is_healthy().await;
        }
        assert_each_has_only_its_own(&it.shop, &[(&it.shop, orders)]).await;
        it.shop.fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn second_restore_with_the_same_object_ids_is_marked() {
    fixture::run(async {
        let mut it = Moving::start("same-ids").await;
        it.shop.sell(1).await;
        let first_ids = it.switch_to(it.restored().await, true).await;
        it.assert_recovers_without_a_restart().await;

        let api = it.shop.fixture.api.clone();
        api.offer(SKU, 1).await;
        let second = it.restored().await;
        it.shop.sell(1).await;
        it.settle().await;
        assert_eq!(it.switch_to(second, true).await, first_ids);
        it.shop.check_is(&services(), MARK_CHECK, false).await;
        it.shop
            .refuses("recover --unmark inventory --yes", "lacks")
            .await;
        let again = api.place("pm_card_visa", &[(SKU, 1)]).await;
        it.assert_recovers_without_a_restart().await;

        // The lost order is refunded, so the last unit is paid for once.
        assert_eq!(api.ended(&again.order_id).await.state(), State::Confirmed);
        let accounts = books(&it.shop.fixture).await.payments.into_values();
        let kept: i64 = accounts.map(|it| it.captured() - it.refunded()).sum();
        assert_eq!(kept, 2 * PRICE_MINOR);
        it.shop.fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn snapshot_takes_nothing_from_the_running_original() {
    fixture::run(async {
        let mut it = Moving::start("original").await;
        let mut branch = it.shop.neighbour("branch").await;
        let mut orders = it.shop.sell(2).await;
        let snapshot = it.snapshot().await;
        it.point_at(&mut branch, snapshot.url());
        branch.start_unready().await;
        branch.check_is(&WITH_GROUP, "installation", false).await;
        orders.extend(it.shop.sell(10).await);
        it.shop.assert_alone_in_groups().await;

        // Those orders show that it is a copy.
        branch.assert_refused(&WITH_GROUP, "tercet detach").await;
        assert_each_has_only_its_own(&it.shop, &[(&it.shop, orders)]).await;
        it.shop.fixture.audit().await;

        // A failover with a changed URL, beside the instances of the lost server.
        branch.stop().await;
        let standby = it.snapshot().await;
        it.server = None;
        it.point_at(&mut branch, standby.url());
        branch.start().await;
        branch.fixture.remove().await;
        it.switch_to(standby, false).await;
        it.shop.fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn snapshot_leaves_the_groups_when_the_original_has_its_database_again() {
    fixture::run(async {
        let moving = Moving::start("returns").await;
        let mut branch = moving.shop.neighbour("snapshot").await;
        let mut orders = moving.shop.sell(1).await;
        let snapshot = moving.snapshot().await;
        let own_link = NetworkProxy::to(postgres::address_of(snapshot.url())).await;
        let url = postgres::url_at(snapshot.url(), own_link.address());
        moving.point_at(&mut branch, &url);
        branch.start_unready().await;
        branch.check_is(&WITH_GROUP, "installation", false).await;

        moving.proxy.cut();
        branch.check_is(&WITH_GROUP, "installation", true).await;
        // Neither an outage of its own database nor a restart makes it forget the original.
        own_link.cut();
        let yields = async || {
            let members = moving.shop.members("order-service.webhooks").await;
            let is_marked = |member: &String| member.ends_with(".marked");
            members.iter().all(is_marked).then_some(())
        };
        eventually("both have lost their databases", SOON, yields).await;
        own_link.restore();
        branch.fixture.stack.restart(Part::Payment).await.unwrap();
        branch.check_is(&WITH_GROUP, "database", true).await;
        moving.proxy.restore();
        branch.check_is(&WITH_GROUP, "installation", false).await;
        let alone = async || {
            let members = moving.shop.members("order-service.webhooks").await;
            let own = &moving.shop.fixture.stack.options().name;
            members
                .iter()
                .all(|member| member.starts_with(own))
                .then_some(())
        };
        eventually("the snapshot has left", SOON, alone).await;
        orders.extend(moving.shop.sell(10).await);
        branch.assert_refused(&WITH_GROUP, "tercet detach").await;
        assert_each_has_only_its_own(&moving.shop, &[(&moving.shop, orders)]).await;
        branch.stop().await;
        branch.fixture.remove().await;
        moving.shop.fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn snapshot_that_has_joined_first_leaves_every_event_to_the_original() {
    fixture::run(async {
        let mut moving = Moving::start("second").await;
        let mut branch = moving.shop.neighbour("first").await;
        let mut orders = moving.shop.sell(1).await;
        let snapshot = moving.snapshot().await;
        moving.shop.stop().await;
        moving.point_at(&mut branch, snapshot.url());
        branch.start().await;
        branch.assert_alone_in_groups().await;

        moving.shop.start_unready().await;
        moving.shop.check_is(&services(), "grpc", true).await;
        orders.extend(moving.shop.sell(3).await);
        branch.assert_refused(&WITH_GROUP, "tercet detach").await;
        assert_each_has_only_its_own(&moving.shop, &[(&moving.shop, orders)]).await;
        for (service, pool) in moving.shop.fixture.pools.iter() {
            let original = Installation::read(&mut pool.acquire().await.unwrap()).await;
            assert!(!original.unwrap().is_restored, "{service}");
        }
        branch.stop().await;
        branch.fixture.remove().await;
        moving.shop.fixture.close().await;
    });
}
