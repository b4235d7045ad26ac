//! The README and the guide of mini/, followed in a copy of that folder outside the repository.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use tempfile::TempDir;
use tercet_testbed::eventually;

use super::readme::section;
use crate::{
    fixture::{self, SOON},
    layers::{entries, root},
    manual::blocks,
    readme::answers_as_it_shows,
    trace_shape::jaeger,
};

const README: &str = "mini/README.md";
const GUIDE: &str = "mini/GUIDE.md";
const FOURTH_PROGRAM: &str = "Add a fourth program\n";
/// Not the folder's name, so that the test leaves the data of a reader's own copy alone.
const PROJECT: &str = "tercet-mini-test";
/// A new image replaces the card processor's container too, which must still know the charge.
const ORDER_DURING_A_DEPLOYMENT: &str = r#"```sh
order() { grpcurl -plaintext -d '{"key": "deployed", "customer": "ada", "product": "mug", "quantity": 1,
  "card": "pm_card_slow", "wait_seconds": '$1'}' localhost:7101 shop.Orders/PlaceOrder; }
order 2
docker compose kill payment
docker compose up -d --no-deps --force-recreate processor payment
order 60
```
```text
… ORDER_STATUS_RUNNING … ORDER_STATUS_CONFIRMED
```"#;

const ORDER_BEFORE_THE_GUIDE: &str = r#"
```sh
grpcurl -plaintext -d '{"key": "old", "customer": "eve", "product": "mug", "quantity": 1,
  "card": "pm_card_visa", "wait_seconds": 30}' localhost:7101 shop.Orders/PlaceOrder
```
```text
ORDER_STATUS_CONFIRMED
```"#;
/// Its points are taken back only if its event can still be read.
const CANCEL_OF_THAT_ORDER: &str = r#"
```sh
sql() { docker compose exec -T "$1-db" psql -U postgres -Atc "$2" </dev/null; }
grpcurl -cacert keys/shop/ca.crt -H "authorization: Bearer $(sh token.sh sam staff)" \
  -d "$(sql order "SELECT json_build_object('id', id) FROM orders WHERE details->>'customer' = 'eve'")" localhost:7101 shop.Orders/CancelOrder
points() { sql payment "SELECT total FROM points WHERE customer = 'eve'"; }
for _ in $(seq 60); do [ "$(points)" = 0 ] && break; sleep 1; done
echo "[$(points) $(docker compose logs processor | grep -c 'card refunded')]"
```
```text
[0 1]
```"#;
/// Each half of each alert's expression gets a cause of its own.
const CAUSES_OF_ALERTS: &str = r#"
```sh
alerts() { curl --silent localhost:9090/api/v1/alerts | grep -o '[A-Za-z]*HeldUp","instance":"[a-z]*' | sort | tr -d '"' | xargs; }
await() { for _ in $(seq 60); do [ "$(alerts)" = "$1" ] && break; sleep 1; done; echo "[$(alerts)]"; }
sql() { docker compose exec -T "$1-db" psql -U postgres -qc "$2" </dev/null; }
sql order "INSERT INTO sagas VALUES (gen_random_uuid(), '{}', '', 'refund', NULL, 1, true, now() - interval '1 h', 'infinity')"
sql order "INSERT INTO dead_letters (place, error) VALUES ('', '')"
sql inventory "INSERT INTO outbox (aggregate, version, name, payload, traceparent, due_at, created_at)
               VALUES ('', 1, '', '{}', '', 'infinity', now() - interval '1 h')"
docker compose stop payment
await 'EventsHeldUp,instance:inventory EventsHeldUp,instance:order OrdersHeldUp,instance:order OrdersHeldUp,instance:payment'
sql order "DELETE FROM sagas WHERE stuck; DELETE FROM dead_letters"; sql inventory "DELETE FROM outbox"
docker compose start payment
await ''
```
```text
[EventsHeldUp,instance:inventory EventsHeldUp,instance:order OrdersHeldUp,instance:order OrdersHeldUp,instance:payment] … []
```"#;

fn copy_of_mini() -> TempDir {
    let copy = TempDir::new().unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-c", r#"tar c --exclude ./target . | tar x -C "$0""#]);
    let copied = shell.arg(copy.path()).current_dir(root().join("mini"));
    assert!(copied.status().unwrap().success());
    copy
}

/// Runs a section's commands in the copy, and then `more`, which is written like a section.
fn follow(copy: &Path, heading: &str, more: &str) {
    run_in(copy, &format!("{}\n{more}", section(README, heading)));
}

/// Runs the commands as in a reader's copy, which has its own `target` and one test thread for each core.
fn run_in(copy: &Path, text: &str) {
    let enter = format!(
        "```sh\ncd '{}'; unset CARGO_TARGET_DIR RUST_TEST_THREADS; export COMPOSE_PROJECT_NAME={PROJECT}\n",
        copy.display()
    );
    answers_as_it_shows(&text.replace("```sh\n", &enter));
}

/// Makes the changes of the `diff` blocks, and writes the new program.
fn add_fourth_program(copy: &Path) {
    let text = section(README, FOURTH_PROGRAM);
    for block in blocks(&text) {
        match block.language {
            "rust" => fs::write(copy.join("src/bin/shipping.rs"), block.text).unwrap(),
            "diff" => (block.text.split("@@ ").skip(1)).for_each(|change| apply(copy, change)),
            _ => {}
        }
    }
}

/// A change is a file's name, and lines that begin with a blank, `-` or `+`. With only `+`, the file is new.
fn apply(copy: &Path, change: &str) {
    let (name, lines) = change.split_once('\n').unwrap();
    let without = |sign: char| -> String {
        let kept = lines.lines().filter(|line| !line.starts_with(sign));
        kept.flat_map(|line| ["\n", &line[1..]]).collect()
    };
    let (before, after) = (without('+'), without('-'));
    if before.is_empty() {
        fs::create_dir_all(copy.join(name).parent().unwrap()).unwrap();
        return fs::write(copy.join(name), format!("{}\n", after.trim_start())).unwrap();
    }
    let text = fs::read_to_string(copy.join(name)).unwrap();
    assert_eq!(text.matches(&before).count(), 1, "{name}:{before}");
    fs::write(copy.join(name), text.replace(&before, &after)).unwrap();
}

/// Removes the containers, also if the test fails.
struct Containers;

impl Drop for Containers {
    fn drop(&mut self) {
        let down = ["compose", "--project-name", PROJECT, "down", "--volumes"];
        let _ = Command::new("docker").args(down).output();
    }
}

#[test]
fn changes_for_the_fourth_program_fit_the_files() {
    let copy = copy_of_mini();
    add_fourth_program(copy.path());
    let compose = fs::read_to_string(copy.path().join("docker-compose.yml")).unwrap();
    assert!(compose.contains("\n  shipping:\n"), "{compose}");
}

#[test]
#[ignore = "needs Docker: make mini-e2e"]
fn readme_commands_print_the_shown_output() {
    let (folder, _containers) = (copy_of_mini(), Containers);
    let copy = folder.path();
    let only_its_service =
        "```sh\necho [$(grpcurl -plaintext localhost:7101 list)]\n```\n```text\n[shop.Orders]\n```";
    follow(copy, "Run it\n", only_its_service);
    follow(copy, "Cause each ending\n", &money_moves(2, 1));
    follow(copy, "Kill payment during an order\n", &money_moves(3, 1));
    killed_order_has_one_trace();
    follow(copy, "Unreadable records\n", "");
    follow(copy, "Test it\n", "");

    add_fourth_program(copy);
    follow(copy, FOURTH_PROGRAM, ORDER_DURING_A_DEPLOYMENT);
    follow(copy, "Test it\n", "");
}

#[test]
fn patches_of_the_guide_fit_the_files_and_are_all_used() {
    let (copy, guide) = (
        copy_of_mini(),
        fs::read_to_string(root().join(GUIDE)).unwrap(),
    );
    let patches: Vec<_> = guide
        .lines()
        .filter(|line| line.starts_with("git apply "))
        .collect();
    assert_eq!(patches.len(), entries(&copy.path().join("guide")).len());

    let mut shell = Command::new("sh");
    shell.args(["-ec", &patches.join("\n")]).current_dir(&copy);
    let output = shell.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[test]
#[ignore = "needs Docker: make mini-e2e"]
fn guide_commands_print_the_shown_output() {
    let (copy, _containers) = (copy_of_mini(), Containers);
    let guide = fs::read_to_string(root().join(GUIDE)).unwrap();
    // One at a time, so that a step that fails ends the test.
    for step in guide.split("\n## ").filter(|step| step.contains("```sh")) {
        run_in(copy.path(), step);
        if step.starts_with("Begin") {
            run_in(copy.path(), ORDER_BEFORE_THE_GUIDE);
        }
    }
    killed_order_has_one_trace();
    run_in(copy.path(), CANCEL_OF_THAT_ORDER);
    run_in(copy.path(), CAUSES_OF_ALERTS);
}

/// A command that counts the card processor's records, with its output.
fn money_moves(charges: usize, refunds: usize) -> String {
    let count = |what| format!("$(docker compose logs processor | grep -c 'card {what}')");
    let (charged, refunded) = (count("charged"), count("refunded"));
    format!("```sh\necho [{charged} {refunded}]\n```\n```text\n[{charges} {refunds}]\n```")
}

fn killed_order_has_one_trace() {
    let expected = BTreeSet::from([
        "/shop.Orders/PlaceOrder",
        "/shop.Inventory/Reserve",
        "/shop.Payment/Charge",
        "job",
        "/shop.Inventory/Ship",
        "/shop.Payment/Invoice",
    ]);
    fixture::run(eventually("the newest trace is whole", SOON, async || {
        let traces = jaeger::with_span("http://localhost:16686", "payment", "").await;
        let start = |spans: &&Vec<jaeger::Span>| spans.iter().map(|span| span.started_us).min();
        let newest = traces.iter().max_by_key(start)?;
        let names: BTreeSet<_> = newest.iter().map(|span| span.name.as_str()).collect();
        // The first order has the same spans, but no wait for a dead process's lease.
        let job = newest.iter().find(|span| span.name == "job")?;
        let has_gap = job.started_us >= start(&newest)? + 30_000_000;
        (names.is_superset(&expected) && has_gap).then_some(())
    }));
}
