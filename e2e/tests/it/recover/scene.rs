//! Orders of every ending before and after a backup, and the restore.

use std::path::PathBuf;

use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_client::remote::with_operator;
use tercet_contracts::order::v1::{CancelOrderRequest, Order, order::State};
use tercet_harness::stack::Part;
use tercet_inspect::records::ProcessorRecords;
use tercet_order_model::Service;
use tercet_testbed::{eventually, local::postgres_bin};
use tokio::process::Command;

use crate::fixture::{FINISHES_WITHIN, Fixture, SOON, after_sale::answer, print_line, program};

pub(super) const SKU: &str = "E2E-RECOVER";
pub(super) const STOCK: i64 = 20;
pub(super) const VISA: &str = "pm_card_visa";
/// The card processor decides when the test releases the payment.
const DELAYED: &str = "pm_sim_confirm_held";

pub(super) struct Scene {
    /// Confirmed before the backup.
    old: Order,
    /// The same, and cancelled after it.
    pub(super) old_cancelled: Order,
    /// Being charged during the backup, and confirmed after it.
    late_paid: Order,
    /// Being charged during the backup, and cancelled after it.
    late_cancelled: Order,
    /// From here on, they are placed after the backup.
    pub(super) paid: Order,
    declined: Order,
    /// Confirmed, then cancelled.
    cancelled: Order,
    /// Captured without an answer, and cancelled after the restore.
    pub(super) unanswered: Order,
    /// Being charged during the restore.
    running: Order,
}

impl Scene {
    pub(super) async fn lose(fixture: &mut Fixture, lost: &[Service]) -> Self {
        let api = fixture.api.clone();
        api.offer(SKU, STOCK).await;
        let ended = async |card| {
            api.ended(&api.place(card, &[(SKU, 1)]).await.order_id)
                .await
        };
        let charging = async |card| {
            let order = api.place(card, &[(SKU, 1)]).await;
            fixture.charging(&order).await;
            order
        };
        let (old, old_cancelled) = (ended(VISA).await, ended(VISA).await);
        let (late_paid, late_cancelled) = (charging(DELAYED).await, charging(DELAYED).await);
        back_up(fixture, lost).await;
        let scene = Self {
            old,
            old_cancelled,
            late_paid,
            late_cancelled,
            paid: ended(VISA).await,
            declined: ended("pm_card_chargeDeclined").await,
            cancelled: ended(VISA).await,
            unanswered: charging("pm_sim_confirm_acts_untold").await,
            running: charging(DELAYED).await,
        };
        assert!(api.release(&scene.late_paid.payment_id).await);
        api.ended(&scene.late_paid.order_id).await;
        for order in [
            &scene.old_cancelled,
            &scene.late_cancelled,
            &scene.cancelled,
        ] {
            api.cancel(&order.order_id).await.unwrap();
            api.ended(&order.order_id).await;
        }
        fixture.published().await;
        scene.restore(fixture, lost).await;
        scene
    }

    async fn restore(&self, fixture: &mut Fixture, lost: &[Service]) {
        stop_and_restore(fixture, lost).await;
        if !lost.contains(&Service::Order) {
            fixture.api.cancel(&self.unanswered.order_id).await.unwrap();
        }
        // While events are late, the sender repeats the charge from memory, and that can overtake its undo. After a
        // restart, only the undo reaches the restored database.
        if lost == [Service::Payment] {
            fixture.stack.terminate(Part::Order(0)).await.unwrap();
            fixture.stack.restart(Part::Order(0)).await.unwrap();
        }
        for service in lost.iter().rev() {
            fixture.stack.restart(Part::of(*service)).await.unwrap();
        }
        eventually("the order service answers", SOON, async || {
            fixture.api.order(&self.old.order_id).await.ok()
        })
        .await;
    }

    /// Ends every case, and then finds none.
    pub(super) async fn recover(&self, fixture: &Fixture) {
        let (exit, mut lines) = recover(fixture, "--reason restored --yes").await;
        if exit != 0 {
            // No row and no event is left of a charge that had no answer, if both databases are lost.
            let all = lines
                .as_array_mut()
                .unwrap_or_else(|| panic!("exit code {exit}"));
            all.retain(|it| it["state"] != "DONE");
            assert_eq!((exit, all.len()), (1, 1), "{all:#?}");
            assert_eq!(all[0]["state"], "UNDECIDED");
            assert_eq!(all[0]["payment_id"], self.unanswered.payment_id);
            assert!(fixture.api.order(&self.unanswered.order_id).await.is_err());
            let books = books(fixture).await;
            let intent = books
                .of(self.unanswered.payment_id.parse().unwrap())
                .intents
                .keys()
                .next();
            fixture
                .post_to_processor("v1/refunds", &[("payment_intent", intent.unwrap())])
                .await;
        }
        if fixture.api.order(&self.running.order_id).await.is_ok() {
            fixture.api.release(&self.running.payment_id).await;
        }
        fixture.all_ended(FINISHES_WITHIN).await;
        let again = recover(fixture, "--reason again --yes").await;
        assert_eq!(again, (0, Value::Array(Vec::new())));
    }

    /// `new` has the states of the orders after the backup; `None` if one is lost. Only confirmed ones have stock.
    pub(super) async fn assert_ends(&self, fixture: &Fixture, new: [Option<State>; 5]) {
        let old = [
            State::Confirmed,
            State::Cancelled,
            State::Confirmed,
            State::Cancelled,
        ];
        let expected = [&old.map(Some)[..], &new].concat();
        let mut states = Vec::new();
        for order in [
            &self.old,
            &self.old_cancelled,
            &self.late_paid,
            &self.late_cancelled,
            &self.paid,
            &self.declined,
            &self.cancelled,
            &self.unanswered,
            &self.running,
        ] {
            let order = fixture.api.order(&order.order_id).await;
            states.push(order.ok().map(|it| it.state()));
        }
        assert_eq!(states, expected);
        let sold = states.iter().filter(|it| **it == Some(State::Confirmed));
        let left = STOCK - i64::try_from(sold.count()).unwrap();
        for (sum, expected) in [("on_hand", left), ("reserved", 0)] {
            let sql = format!("SELECT sum({sum})::bigint FROM stock WHERE sku = '{SKU}'");
            assert_eq!(
                number(fixture, Service::Inventory, &sql).await,
                expected,
                "{sum}"
            );
        }
    }

    /// The refunds at the card processor of the three orders that were charged after the backup.
    pub(super) async fn refunds(&self, fixture: &Fixture) -> [usize; 3] {
        let books = books(fixture).await;
        [&self.paid, &self.cancelled, &self.unanswered].map(|order| {
            let account = books.of(order.payment_id.parse().unwrap());
            assert_eq!(account.charges.len(), 1);
            account.refunds.len()
        })
    }
}

pub(crate) async fn back_up(fixture: &Fixture, services: &[Service]) {
    for service in services {
        postgres_tool(fixture, *service, "pg_dump", &["--format=custom", "--file"]).await;
    }
}

/// Goes back to the latest backup.
pub(crate) async fn restore(fixture: &mut Fixture, services: &[Service]) {
    fixture.published().await;
    stop_and_restore(fixture, services).await;
    for service in services.iter().rev() {
        fixture.stack.restart(Part::of(*service)).await.unwrap();
    }
}

pub(super) async fn stop_and_restore(fixture: &mut Fixture, services: &[Service]) {
    for service in services {
        fixture.stack.kill9(Part::of(*service)).await.unwrap();
        let options = [
            "--clean",
            "--if-exists",
            "--single-transaction",
            "--no-publications",
        ];
        postgres_tool(fixture, *service, "pg_restore", &options).await;
    }
}

/// Runs statements as the database's owner.
pub(crate) async fn as_owner(fixture: &Fixture, service: Service, sql: &str) {
    let mut owner = PgConnection::connect(&fixture.stack.databases()[service].owner_url)
        .await
        .unwrap();
    sqlx::raw_sql(AssertSqlSafe(sql))
        .execute(&mut owner)
        .await
        .unwrap();
}

/// As docs/operate/recovery.md runs it: as the database's owner, with the dump's file last.
async fn postgres_tool(fixture: &Fixture, service: Service, tool: &str, options: &[&str]) {
    let file: PathBuf = fixture.stack.directory().join(format!("{service}.dump"));
    let url = &fixture.stack.databases()[service].owner_url;
    // Without the options, which only sqlx knows.
    let url = url.split('?').next().unwrap();
    let mut command = Command::new(postgres_bin().unwrap().join(tool));
    command.args(["--dbname", url]).args(options).arg(file);
    let output = command.output().await.unwrap();
    assert!(output.status.success(), "{tool}: {output:?}");
}

pub(crate) fn command(fixture: &Fixture, line: &str) -> Command {
    let mut command = Command::new(program("tercet"));
    command.arg("--json").args(line.split(' '));
    command.envs(fixture.operator_variables());
    command.env("USER", "ann").kill_on_drop(true);
    command
}

/// The exit code, and the data or else the error.
pub(crate) async fn run(fixture: &Fixture, line: &str) -> (i32, Value) {
    let output = command(fixture, line).output().await.unwrap();
    let messages = String::from_utf8(output.stderr).unwrap();
    print_line(&format!("tercet {line}: {}\n{messages}", output.status));
    let data = serde_json::from_slice(&output.stdout);
    let data = data.or_else(|_| serde_json::from_str(messages.lines().last().unwrap_or_default()));
    (output.status.code().unwrap(), data.expect(&messages))
}

pub(crate) fn recover_line(options: &str) -> String {
    format!("recover --since 2020-01-01T00:00:00Z {options}")
}

pub(crate) async fn recover(fixture: &Fixture, options: &str) -> (i32, Value) {
    run(fixture, &recover_line(options)).await
}

/// One field of each line about the order.
pub(super) fn lines_of<'a>(lines: &'a Value, order: &Order, field: &str) -> Vec<&'a str> {
    let lines = lines.as_array().unwrap().iter();
    let lines = lines.filter(|it| it["order_id"] == order.order_id);
    lines.map(|it| it[field].as_str().unwrap()).collect()
}

/// Retries, because a restore or a copy ends the pool's statements and connections.
pub(super) async fn number(fixture: &Fixture, service: Service, sql: &str) -> i64 {
    eventually(sql, SOON, async || {
        let number = sqlx::query_scalar(AssertSqlSafe(sql));
        number.fetch_one(&fixture.pools[service]).await.ok()
    })
    .await
}

pub(crate) async fn books(fixture: &Fixture) -> ProcessorRecords {
    let url = fixture.stack.url(Part::Gateway);
    ProcessorRecords::fetch(&url).await.unwrap()
}

/// All that the card processor has captured and refunded.
pub(super) async fn money(fixture: &Fixture) -> (i64, i64) {
    let accounts = books(fixture).await.payments.into_values();
    accounts.fold((0, 0), |sums, it| {
        (sums.0 + it.captured(), sums.1 + it.refunded())
    })
}

/// A system behind the proxy, with stock.
pub(super) async fn start(name: &str) -> Fixture {
    let fixture = Fixture::start(name, |options| options).await;
    let fixture = fixture.with_only_stripes_api().await;
    fixture.api.offer(SKU, STOCK).await;
    fixture
}

/// An order that has ended.
pub(super) async fn buy(fixture: &Fixture, quantity: i64) -> Order {
    let order = fixture.api.place(VISA, &[(SKU, quantity)]).await;
    fixture.api.ended(&order.order_id).await
}

/// Waits for the end. A service may be starting.
pub(super) async fn cancel(fixture: &Fixture, order: &Order) {
    let accepted = async || fixture.api.cancel(&order.order_id).await.ok();
    eventually("the cancellation is accepted", SOON, accepted).await;
    assert_eq!(
        fixture.api.ended(&order.order_id).await.state(),
        State::Cancelled
    );
}

/// Under the mark of the order database, it needs the override.
pub(super) async fn cancel_as_operator(fixture: &Fixture, order: &Order) {
    let to = fixture.api.order_service().accepting_restored();
    let message = CancelOrderRequest {
        order_id: order.order_id.clone(),
    };
    let request = || {
        with_operator(
            to.keyed(message.clone(), &order.order_id).unwrap(),
            "e2e",
            "again",
        )
    };
    answer(async || to.order_service().cancel_order(request()).await)
        .await
        .unwrap();
}

/// Runs `tercet recover` to its end.
pub(super) async fn recovered(fixture: &Fixture) -> Value {
    let (exit, lines) = recover(fixture, "--reason restored --yes").await;
    assert_eq!(exit, 0, "{lines:#}");
    lines
}

/// What the card processor has sent back to the customer.
pub(crate) async fn refunded(fixture: &Fixture, order: &Order) -> i64 {
    books(fixture)
        .await
        .of(order.payment_id.parse().unwrap())
        .refunded()
}
