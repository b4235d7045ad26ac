//! The exit codes and the JSON output of every `tercet` command.

use std::process::Stdio;

use serde_json::{Deserializer, Value};
use tercet_testbed::local::free_port;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
    time::timeout,
};
use uuid::Uuid;

use crate::fixture::{self, Fixture, SOON, canaries::CUSTOMER, program};

/// By exit code.
const KINDS: [&str; 6] = ["", "FAILED", "USAGE", "NOT_FOUND", "REFUSED", "UNREACHABLE"];

/// In this order, with their exit codes. Without a system, each exits with 5. The JSON of `inbox` and `outbox`
/// after a success is tested where they have something to work on: in `dead_letters` and `why::rejected_event`.
const WITH_SYSTEM: &[(&str, usize)] = &[
    ("product list", 0),
    ("product list --all", 0),
    (
        "product create CUP --name Cup --price 5 --currency EUR --reason new",
        0,
    ),
    (
        "product create CUP --name Mug --price 5 --currency EUR --reason new",
        4,
    ),
    ("product get CUP", 0),
    ("product get {unknown}", 3),
    ("product update CUP --price 6 --reason dearer", 0),
    ("product update CUP --price 0 --reason free", 4),
    ("product retire CUP --reason chipped", 0),
    ("product restore CUP --reason mended", 0),
    ("product restore {unknown} --reason mended", 3),
    ("product export {products}", 0),
    ("product import {products} --yes", 0),
    ("stock list", 0),
    ("stock get E2E-CLI", 0),
    ("stock get NO-SUCH-SKU", 3),
    ("stock adjust E2E-CLI 1 --reason found", 0),
    ("stock adjust E2E-CLI -999 --reason lost", 4),
    ("stock adjust e2e-cli 1 --reason typo", 3),
    (
        "stock count E2E-CLI 50 --counted for-sale --reason counted",
        0,
    ),
    ("stock shard E2E-CLI 2", 0),
    ("stock shard NO-SUCH-SKU 2", 3),
    ("topic create --wait {wait}", 0),
    ("audit --skip-topics", 0),
    ("recover --since 2020-01-01T00:00:00Z --dry-run", 0),
    ("detach --topic-prefix other --yes", 4),
    ("detach --undo --yes", 3),
    ("audit --skip-topics --since 26h", 0),
    ("archive --dry-run", 0),
    (
        "reconcile --fetch --dry-run --from 26h --until 2999-01-01",
        0,
    ),
    ("reconcile --report {report} --dry-run", 1),
    (
        "reconcile --report {report} --dry-run --from 2000-01-01 --until 2000-01-02",
        0,
    ),
    (
        "reconcile --report {report} --dry-run --from 2000-01-01 --until 2999-01-01",
        1,
    ),
    ("order place --customer {customer} --watch E2E-CLI=1", 0),
    ("order place --customer {customer} NO-SUCH-SKU=1", 4),
    ("order list", 0),
    ("order get {order}", 0),
    ("order get {unknown}", 3),
    ("order watch {order}", 0),
    ("order watch {unknown}", 3),
    ("order history {order}", 0),
    ("order history {unknown}", 3),
    ("tail --since 600 --no-follow", 0),
    ("order rebuild-history --reason test --yes", 0),
    ("payment list --state declined", 0),
    ("payment get {payment}", 0),
    ("payment get {unknown}", 3),
    ("payment refund {payment} 999 --reason broken", 4),
    ("payment refund {payment} 1 --reason broken", 0),
    ("payment refund {unknown} 1 --reason broken", 3),
    ("payment reopen {declined} --reason asked", 0),
    ("payment reopen {payment} --reason asked", 4),
    ("payment reopen {unknown} --reason asked", 3),
    ("payment failed-refunds", 0),
    ("payment disputes --state open", 0),
    ("payment check {payment}", 0),
    ("payment check {unknown}", 3),
    ("payment repaid {payment} 1 --reason paid", 4),
    ("payment repaid {unknown} 1 --reason paid", 3),
    ("saga list", 0),
    ("saga list --subject {order} --definition-version 1", 0),
    ("saga groups", 0),
    ("saga versions", 0),
    ("saga show {order}", 0),
    ("saga show {unknown}", 3),
    ("saga retry {order} --reason late", 4),
    ("saga compensate {order} --reason late", 4),
    ("saga skip {order} --reason late", 4),
    ("saga close {order} --as undone --reason late", 4),
    ("order waiting", 0),
    ("order claim {order} --accept-withdrawn", 0),
    ("order claim {unknown}", 3),
    ("order cancel {order}", 4),
    ("order release {order}", 0),
    ("order ship {order} E2E-CLI=99", 4),
    ("order ship {unknown}", 3),
    ("order return {order} E2E-CLI=1 --dry-run", 0),
    ("order replace {replaced} E2E-CLI=1", 0),
    ("order cancel {replaced}", 4),
    ("order replace {order} NO-SUCH-SKU=1", 4),
    ("order replace {unknown} E2E-CLI=1", 3),
    ("order link {replaced} {unknown} --fee", 4),
    ("order link {unknown} {unknown} --fee", 3),
    ("order return {order} E2E-CLI=1 --amount 0 --dry-run", 0),
    ("order return {order} E2E-CLI=1 --amount 999", 4),
    ("order return {order} E2E-CLI=1 --amount half", 2),
    ("order return {order} E2E-CLI=1", 0),
    ("order return {order} E2E-CLI=99", 4),
    ("webhook list", 0),
    ("webhook resend nobody --reason mended", 4),
    ("webhook discard nobody --reason gone", 4),
    ("order cancel {order} --watch", 0),
    ("order cancel {unknown}", 3),
    ("inbox list", 0),
    ("inbox show 9", 3),
    ("inbox discard 9 --reason hopeless", 3),
    ("inbox redrive 9 --reason fixed", 3),
    ("outbox list", 0),
    ("outbox republish --dry-run", 0),
    ("outbox requeue {unknown} --reason fixed", 3),
    ("outbox discard {unknown} --reason broken", 3),
    ("bulk retry --stuck --dry-run", 0),
    ("bulk retry --reason all --yes", 4),
    (
        "bulk compensate --older-than 1h --reason late --id {job}",
        0,
    ),
    ("bulk redrive --reason fixed --yes", 0),
    ("bulk watch {job}", 1),
    ("bulk start {job} --reason late", 0),
    ("bulk start {unknown} --reason late", 3),
    ("bulk cancel {job} --reason wrong", 0),
    ("bulk show {job} --result changed", 0),
    ("bulk list", 0),
    ("order list --state confirmed", 0),
    ("overview", 0),
    ("audit-log --target {order}", 0),
    ("why {order}", 0),
    ("why {unknown}", 3),
    ("trace {order}", 0),
    ("trace keys/unknown", 3),
];

/// The reports of `demo` and `load` are read as JSON by their own tests.
const WITHOUT_SYSTEM: &[(&str, usize)] = &[
    ("completions bash", 0),
    ("explain ORDER_NOT_FOUND", 0),
    ("explain NO_SUCH_REASON", 3),
    ("console healthcheck --unknown", 2),
    ("product update CUP --reason nothing", 2),
    ("product import {report} --currency EUR", 1),
    ("order ship {order} --extra", 2),
    ("order replace {order}", 2),
    ("recover --since yesterday --dry-run", 2),
    ("archive --to unconfirmed", 2),
    ("archive --dry-run --older-than 1", 2),
    ("doctor --for running", 1),
    ("demo --kafka-brokers {closed}", 2),
    ("demo --relay debezium --broker embedded", 2),
    ("demo --scenario unknown", 2),
    ("lab", 0),
    ("lab oversell", 0),
    ("lab oversel", 2),
    ("outbox connector payment", 0),
    ("outbox connector warehouse", 2),
    ("load --orders 0", 2),
    ("new 7up", 2),
    ("outbox schema --grant shop --debezium", 0),
    (
        "outbox relay --database-url mysql://{closed} --kafka-brokers {closed} --source //shop",
        2,
    ),
    (
        "outbox relay --database-url postgres://{closed} --kafka-brokers {closed} --source <shop>",
        2,
    ),
    ("participant check 127.0.0.1:1 --sku CUP", 2),
    ("participant check {closed}", 2),
    ("participant check http://127.0.0.1:1 --sku CUP", 5),
    ("serve nothing", 2),
];

/// These print lines until they are stopped.
const ENDLESS: &[&str] = &[
    "broker --port 0",
    "console --addr 127.0.0.1:0",
    "tail --since 600",
];

/// Variables, and the values of a line's placeholders.
#[derive(Clone)]
struct Shell {
    variables: Vec<(String, String)>,
    values: Vec<(&'static str, String)>,
}

#[test]
fn every_command_is_in_a_table() {
    let lines = WITH_SYSTEM
        .iter()
        .chain(WITHOUT_SYSTEM)
        .map(|(line, _)| line)
        .chain(ENDLESS);
    let lines: Vec<_> = lines.map(|line| format!("{line} ")).collect();
    let (mut commands, mut count) = (vec![String::new()], 0);
    while let Some(words) = commands.pop() {
        assert!(
            lines.iter().any(|line| line.starts_with(&words)),
            "add `{words}` to {}",
            file!()
        );
        let help = std::process::Command::new(program("tercet"))
            .args(words.split_whitespace())
            .arg("-h")
            .output();
        let help = String::from_utf8(help.unwrap().stdout).unwrap();
        let listed = help
            .lines()
            .skip_while(|line| !["Commands:", "Try it:"].contains(line));
        let listed = listed.take_while(|line| !line.ends_with("ptions:"));
        let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        commands.extend(
            names
                .filter(|name| !["", "help"].contains(name))
                .map(|name| format!("{words}{name} ")),
        );
        count += 1;
    }
    assert!(count > 30, "the help was not understood");
}

#[test]
fn every_command_prints_json_and_has_its_exit_code() {
    fixture::run(async {
        let fixture = Fixture::start("commands", |options| options).await;
        let fixture = fixture.with_only_stripes_api().await;
        let closed = format!("127.0.0.1:{}", free_port());
        let shell = Shell::of(&fixture, &closed).await;
        let disconnected = shell.clone().with_every_server_at(&closed);
        for (line, exit) in WITH_SYSTEM {
            let error = shell.check(line, *exit).await;
            if line.contains("NO-SUCH-SKU") {
                assert_eq!(error["advice"][0], "tercet product list shows the SKUs");
            }
            disconnected.check(line, 5).await;
        }
        for (line, exit) in WITHOUT_SYSTEM {
            disconnected.check(line, *exit).await;
        }
        for line in ENDLESS {
            let mut child = shell.command(line).stdout(Stdio::piped()).spawn().unwrap();
            let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
            let first = timeout(SOON, lines.next_line())
                .await
                .expect(line)
                .unwrap()
                .expect(line);
            assert!(
                serde_json::from_str::<Value>(&first)
                    .expect(line)
                    .is_object()
            );
        }
        fixture.remove().await;
    });
}

#[test]
fn id_of_another_kind_gets_a_hint() {
    fixture::run(async {
        let fixture = Fixture::start("id-hints", |options| options).await;
        let closed = format!("127.0.0.1:{}", free_port());
        let mut shell = Shell::of(&fixture, &closed).await;
        let payment = shell.values.iter().find(|(name, _)| *name == "{payment}");
        let payment = payment.unwrap().1.clone();
        let why = format!("tercet why {payment}");
        for (line, hint) in [
            ("payment show {order}", payment.as_str()),
            ("payment check {order}", &payment),
            ("payment refund {order} 1 --reason broken", &payment),
            ("payment repaid {order} 1 --reason paid", &payment),
            ("payment reopen {order} --reason asked", &payment),
            ("payment show {unknown}", "tercet order get"),
            ("order get {payment}", &why),
            ("order cancel {payment}", &why),
            ("saga show {payment}", &why),
        ] {
            let error = shell.check(line, 3).await;
            let first = error["advice"][0].as_str().unwrap();
            assert!(first.contains(hint), "{line}: {error}");
        }
        let by_reference = shell.check("payment show A-1001", 2).await;
        assert!(by_reference.to_string().contains("tercet order get"));
        // Without order-service, the answer is still that the payment does not exist.
        let url = ("TERCET_ORDER_URL".to_owned(), format!("http://{closed}"));
        shell.variables.push(url);
        shell.check("payment show {order}", 3).await;
        fixture.remove().await;
    });
}

#[test]
fn list_that_is_cut_says_so() {
    fixture::run(async {
        let fixture = Fixture::start("cut-lists", |options| options).await;
        let shell = Shell::of(&fixture, "").await;
        fixture.api.offer("E2E-SECOND", 1).await;
        for job in ["retry --older-than 1h", "redrive"] {
            let line = format!("bulk {job} --reason test --yes");
            shell.check(&line, 0).await;
        }
        let run = async |line: String| {
            let output = shell.command(&line).output().await.unwrap();
            let rows: Vec<Value> = serde_json::from_slice(&output.stdout).expect(&line);
            (rows.len(), String::from_utf8(output.stderr).unwrap())
        };
        for noun in ["product", "stock", "order", "payment", "saga", "bulk"] {
            let (rows, warning) = run(format!("{noun} list --limit 1")).await;
            assert_eq!(rows, 1, "{noun}");
            assert!(warning.contains("add --limit all"), "{noun}: {warning}");
            let (rows, warning) = run(format!("{noun} list --limit all")).await;
            assert!(rows > 1 && warning.is_empty(), "{noun}: {warning}");
        }
        let (_, warning) = run("audit-log --limit 1".to_owned()).await;
        assert!(warning.contains("add --before 20"), "{warning}");
        fixture.remove().await;
    });
}

impl Shell {
    async fn of(fixture: &Fixture, closed: &str) -> Self {
        fixture.api.offer("E2E-CLI", 9).await;
        let finished = async |card| {
            let order = fixture.api.place(card, &[("E2E-CLI", 1)]).await;
            fixture.api.ended(&order.order_id).await
        };
        let (order, declined) = (
            finished("pm_card_visa").await,
            finished("pm_card_chargeDeclined").await,
        );
        let report = fixture.stack.directory().join("report.csv");
        std::fs::write(
            &report,
            "balance_transaction_id,created_utc,currency,gross,reporting_category",
        )
        .unwrap();
        let mut variables = fixture.operator_variables();
        variables.push(("TERCET_JAEGER_URL".to_owned(), format!("http://{closed}")));
        let values = vec![
            ("{order}", order.order_id),
            ("{replaced}", finished("pm_card_visa").await.order_id),
            ("{payment}", order.payment_id),
            ("{declined}", declined.payment_id),
            ("{unknown}", Uuid::now_v7().to_string()),
            ("{job}", Uuid::now_v7().to_string()),
            ("{customer}", CUSTOMER.to_owned()),
            ("{report}", report.display().to_string()),
            (
                "{products}",
                report.with_file_name("products.csv").display().to_string(),
            ),
            ("{closed}", closed.to_owned()),
            ("{wait}", "60".to_owned()),
        ];
        Self { variables, values }
    }

    fn with_every_server_at(mut self, address: &str) -> Self {
        for (_, value) in self
            .variables
            .iter_mut()
            .filter(|(_, value)| value.contains(':'))
        {
            let scheme = value.find("://").map_or("", |at| &value[..at + 3]);
            *value = format!("{scheme}{address}");
        }
        self.values.insert(0, ("{wait}", "1".to_owned()));
        self
    }

    fn command(&self, line: &str) -> Command {
        let words = line.split(' ').map(|word| {
            let value = self.values.iter().find(|(name, _)| *name == word);
            value.map_or(word, |(_, value)| value)
        });
        let mut command = Command::new(program("tercet"));
        command
            .arg("--json")
            .args(words)
            .envs(self.variables.clone())
            .kill_on_drop(true);
        command
    }

    /// stdout has nothing but JSON, and after a failure the last line of stderr is the error. Returns that.
    async fn check(&self, line: &str, exit: usize) -> Value {
        // `why` and `trace` wait less than a second for a database, which a busy machine may exceed.
        let output =
            tercet_testbed::eventually(&format!("`{line}` reaches the system"), SOON, async || {
                let output = self.command(line).output().await.unwrap();
                (exit == 5 || output.status.code() != Some(5)).then_some(output)
            })
            .await;
        assert_eq!(
            output.status.code(),
            exit.try_into().ok(),
            "{line}: {output:?}"
        );
        let documents: Result<Vec<Value>, _> = Deserializer::from_slice(&output.stdout)
            .into_iter()
            .collect();
        let documents = documents.expect(line);
        if exit == 0 {
            assert!(!documents.is_empty(), "{line}");
            return Value::Null;
        }
        let stderr = String::from_utf8(output.stderr).unwrap();
        let mut last: Value = serde_json::from_str(stderr.lines().last().unwrap()).expect(line);
        assert_eq!(last["error"]["kind"], KINDS[exit], "{line}");
        last["error"].take()
    }
}
