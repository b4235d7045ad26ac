//! One of several installations that share a Kafka and an account at the card processor.

use std::{cell::Cell, time::Duration};

use serde_json::Value;
use tercet_connect::kafka::{KafkaSettings, Members};
use tercet_contracts::order::v1::{Order, order::State};
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::{eventually, postgres};

use crate::fixture::{
    FINISHES_WITHIN, Fixture, SOON, participants_then_order, print_line, receiver::Receiver,
    services,
};

pub(super) const SKU: &str = "E2E-INSTALLATIONS";
pub(super) const STOCK: i64 = 100_000;
pub(super) const WITH_GROUP: [Part; 2] = [Part::Order(0), Part::Payment];
const CUSTOMER_PAUSE: Duration = Duration::from_millis(100);

pub(super) struct Shop {
    pub(super) fixture: Fixture,
    pub(super) receiver: Receiver,
    /// The `TOPIC_PREFIX` of its services and commands.
    prefix: String,
}

impl Shop {
    /// It has stock, and is a member of its groups.
    pub(super) async fn live(name: &str) -> Self {
        Self::live_on(name, postgres::server_url()).await
    }

    pub(super) async fn live_on(name: &str, postgres_url: String) -> Self {
        let receiver = Receiver::start(|_| Some(200)).await;
        let fixture = Box::pin(Fixture::start_alone(name, |mut options| {
            options.postgres_url = postgres_url;
            receiver.add_to(options)
        }))
        .await;
        fixture.api.offer(SKU, STOCK).await;
        let shop = Self::new(fixture, receiver);
        shop.assert_alone_in_groups().await;
        shop
    }

    /// Another one with new databases and the prefix of this one. Its services are stopped.
    pub(super) async fn neighbour(&self, name: &str) -> Self {
        let receiver = Receiver::start(|_| Some(200)).await;
        let fixture = Box::pin(self.fixture.start_beside(name, |it| receiver.add_to(it))).await;
        let mut shop = Self::new(fixture, receiver);
        shop.stop().await;
        shop.set_prefix(self.prefix.clone());
        shop
    }

    fn new(fixture: Fixture, receiver: Receiver) -> Self {
        Self {
            prefix: fixture.stack.topic_prefix().to_owned(),
            fixture,
            receiver,
        }
    }

    pub(super) fn use_own_prefix(&mut self) {
        self.set_prefix(self.fixture.stack.topic_prefix().to_owned());
    }

    fn set_prefix(&mut self, prefix: String) {
        self.set_all("TOPIC_PREFIX", &prefix);
        self.prefix = prefix;
    }

    pub(super) fn set_all(&mut self, name: &str, value: &str) {
        for part in services() {
            self.set(part, name, value);
        }
    }

    pub(super) fn send_webhooks_to(&mut self, receiver: &Receiver) {
        for (name, value) in receiver.variables("SHOP") {
            self.set(Part::Order(0), &name, &value);
        }
    }

    pub(super) fn set(&mut self, part: Part, name: &str, value: &str) {
        let stack = &mut self.fixture.stack;
        stack.set_variable(part, name, Some(value)).unwrap();
    }

    /// Replaces its databases with copies of the original's, and takes over the settings of its webhooks.
    pub(super) async fn copy_from(&mut self, original: &Self) {
        original.fixture.published().await;
        for service in Service::ALL {
            let from = &original.fixture.stack.databases()[service].name;
            let to = &self.fixture.stack.databases()[service].name;
            postgres::copy_service_database(
                &postgres::server_url(),
                service.facts().name,
                from,
                to,
            )
            .await
            .unwrap();
        }
        self.send_webhooks_to(&original.receiver);
    }

    pub(super) async fn stop(&mut self) {
        for part in services() {
            if self.fixture.stack.is_running(part) {
                self.fixture.stack.terminate(part).await.unwrap();
            }
        }
    }

    pub(super) async fn start(&mut self) {
        for part in participants_then_order() {
            self.fixture.stack.restart(part).await.unwrap();
        }
    }

    pub(super) async fn start_unready(&mut self) {
        for part in services() {
            self.fixture.stack.restart_unready(part).await.unwrap();
        }
    }

    /// Waits for the final refusal of each part. One that had started already exits with the reason.
    pub(super) async fn assert_refused(&mut self, parts: &[Part], words: &str) {
        for &part in parts {
            let reason = eventually(&format!("{part} is refused"), FINISHES_WITHIN, async || {
                if !self.fixture.stack.is_running(part) {
                    let log = std::fs::read_to_string(self.fixture.stack.log(part)).unwrap();
                    return Some(log.rsplit_once("task installation failed")?.1.to_owned());
                }
                let check = self.check(part, "installation").await?;
                (check["required"] == true).then(|| check["reason"].to_string())
            })
            .await;
            assert!(reason.contains(words), "{part}: {reason}");
        }
    }

    async fn check(&self, part: Part, name: &str) -> Option<Value> {
        let url = format!("http://{}/readyz", self.fixture.stack.admin_address(part));
        let report: Value = reqwest::get(&url).await.ok()?.json().await.ok()?;
        let mut checks = report["checks"].as_array()?.iter();
        checks.find(|it| it["name"] == name).cloned()
    }

    /// Waits until a check of each part passes, or fails.
    pub(super) async fn check_is(&self, parts: &[Part], name: &str, passes: bool) {
        for &part in parts {
            eventually(&format!("{name} of {part}: {passes}"), SOON, async || {
                (self.check(part, name).await?["ready"] == passes).then_some(())
            })
            .await;
        }
    }

    /// Waits until the group of this name under its prefix has members, and returns them.
    pub(super) async fn members(&self, name: &str) -> Vec<String> {
        let (kafka, group) = (KafkaSettings::default(), format!("{}.{name}", self.prefix));
        let listed = async || match kafka.members(self.fixture.stack.brokers(), &group).await {
            Members::Listed(members) if !members.is_empty() => Some(members),
            _ => None,
        };
        eventually(&format!("{group} has a member"), SOON, listed).await
    }

    pub(super) async fn assert_alone_in_groups(&self) {
        for name in ["order-service", "order-service.webhooks", "payment-service"] {
            let members = self.members(name).await;
            let own = self.fixture.stack.options().name.as_str();
            assert!(
                members.iter().all(|it| it.starts_with(own)),
                "{name}: {members:?}"
            );
        }
    }

    /// Repeats a command until its exit code and output are like that, because its wait for Kafka is short too.
    pub(super) async fn command(&self, line: &str, holds: impl Fn(i32, &str) -> bool) {
        eventually(line, FINISHES_WITHIN, async || {
            let (exit, output) = self.run(line).await;
            holds(exit, &output).then_some(())
        })
        .await;
    }

    pub(super) async fn run(&self, line: &str) -> (i32, String) {
        let variables = [("USER", "ann"), ("TOPIC_PREFIX", self.prefix.as_str())];
        let (exit, output) = self.fixture.tercet(line, &variables).await;
        print_line(&format!("tercet {line}: exit code {exit}: {output}"));
        (exit, output)
    }

    /// Only a dry run is repeated, because a real one that is not refused does harm.
    pub(super) async fn refuses(&self, line: &str, words: &str) {
        let is_refused = |exit: i32, output: &str| exit == 4 && output.contains(words);
        if line.starts_with("recover --since") {
            self.command(&line.replace("--yes", "--dry-run"), is_refused)
                .await;
        }
        let (exit, output) = self.run(line).await;
        assert!(is_refused(exit, &output), "{line}: {exit}: {output}");
    }

    /// Places orders one after the other. Each must be confirmed.
    pub(super) async fn sell(&self, count: usize) -> Vec<Order> {
        let (api, mut orders) = (&self.fixture.api, Vec::new());
        for _ in 0..count {
            let order = api.place("pm_card_visa", &[(SKU, 1)]).await;
            let order = api.ended(&order.order_id).await;
            assert_eq!(order.state(), State::Confirmed, "{order:?}");
            orders.push(order);
        }
        orders
    }

    /// Two customers order until `work` has ended.
    pub(super) async fn sell_during<T>(&self, work: impl Future<Output = T>) -> (Vec<Order>, T) {
        let is_done = Cell::new(false);
        let customer = async || {
            let mut orders = Vec::new();
            while !is_done.get() {
                orders.extend(Box::pin(self.sell(1)).await);
                tokio::time::sleep(CUSTOMER_PAUSE).await;
            }
            orders
        };
        let work = async {
            let result = work.await;
            is_done.set(true);
            result
        };
        let (first, second, result) = tokio::join!(customer(), customer(), work);
        ([first, second].concat(), result)
    }
}
