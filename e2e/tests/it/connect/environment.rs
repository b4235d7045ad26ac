//! Variables as deployments and shells really set them, and topics that others manage.

use rdkafka::{
    ClientConfig,
    admin::{AdminClient, AdminOptions, AlterConfig, NewPartitions, ResourceSpecifier},
    client::DefaultClientContext,
};
use tercet_harness::stack::Part;
use tercet_inspect::topics;
use tercet_testbed::{eventually, local::free_port};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    net::TcpListener,
    time::timeout,
};

use super::scene::ORDER;
use crate::fixture::{self, Fixture, SOON};

#[test]
#[ignore = "slow: make test-all"]
fn quoted_values_work_and_instances_need_no_id() {
    fixture::run(async {
        let mut fixture = Fixture::start("typed", |options| options.with_order_instances(2)).await;
        let quoted = fixture
            .stack
            .endpoints()
            .into_iter()
            .map(|(name, it)| (name, format!(" \"{it}\"\r")));
        let mut quoted: Vec<_> = quoted.collect();
        quoted.push(("INVENTORY_SEED_DEMO".into(), "'yes'".into()));
        fixture.restart_with(Part::Inventory, &quoted).await;
        for part in [ORDER, Part::Order(1)] {
            fixture.restart_with(part, &[("INSTANCE_ID", "")]).await;
        }
        fixture.is_healthy(Part::Order(1)).await;
        fixture.confirms_an_order().await;
        eventually("two relays share the outbox", SOON, async || {
            let owners = "SELECT count(DISTINCT owner) FROM outbox_partitions WHERE owner LIKE 'order-service-%'";
            let owners: i64 = sqlx::query_scalar(owners).fetch_one(&fixture.pools.order).await.unwrap();
            (owners == 2).then_some(())
        })
        .await;
        let (exit, output) = fixture.tercet("audit", &quoted).await;
        assert_eq!(exit, 0, "{output}");
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn only_calls_to_external_hosts_use_the_proxy() {
    fixture::run(async {
        let mut fixture = Fixture::start("proxy", |options| options).await;
        let proxy = TcpListener::bind(("127.0.0.1", free_port())).await.unwrap();
        let url = format!("http://{}", proxy.local_addr().unwrap());
        let variables = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"].map(|name| (name, &url));
        for part in fixture::participants_then_order() {
            fixture.restart_with(part, &variables).await;
        }
        fixture.confirms_an_order().await;
        assert_eq!(fixture.tercet("audit", &variables).await.0, 0);

        fixture
            .restart_with(
                Part::Payment,
                &[("PAYMENT_GATEWAY_URL", "https://cards.invalid")],
            )
            .await;
        let (first, _) = timeout(SOON, proxy.accept()).await.unwrap().unwrap();
        let request = BufReader::new(first).lines().next_line().await.unwrap();
        assert_eq!(
            request.as_deref(),
            Some("CONNECT cards.invalid:443 HTTP/1.1")
        );
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn infinite_retention_compaction_and_other_partition_counts_work() {
    fixture::run(async {
        let mut fixture = Fixture::start("governed", |options| options).await;
        let admin: AdminClient<DefaultClientContext> = ClientConfig::new()
            .set("bootstrap.servers", fixture.stack.brokers())
            .create()
            .unwrap();
        for topic in topics::names(fixture.stack.topic_prefix()) {
            let config = AlterConfig::new(ResourceSpecifier::Topic(&topic))
                .set("retention.ms", "-1")
                .set("cleanup.policy", "compact");
            let options = AdminOptions::new().operation_timeout(Some(SOON));
            admin
                .alter_configs([&config], &options)
                .await
                .unwrap()
                .remove(0)
                .unwrap();
            admin
                .create_partitions([&NewPartitions::new(&topic, 13)], &options)
                .await
                .unwrap()
                .remove(0)
                .unwrap();
        }
        for part in fixture::participants_then_order() {
            fixture.stack.restart(part).await.unwrap();
        }
        fixture.confirms_an_order().await;
        fixture.close().await;
    });
}
