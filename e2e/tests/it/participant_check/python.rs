//! The participant in Python, as it is and with planted faults.

use std::{fs, net::SocketAddr};

use tempfile::TempDir;
use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::{
    eventually,
    local::built,
    process::{Process, ProcessOptions, Ready},
};
use tokio::process::Command;

use super::{
    Report,
    shop::{COMMIT, INVENTORY, RELEASE, RESERVE, RESTOCK, RETURN, SELL, UNDO_SELL},
    tercet,
};
use crate::{
    fixture::{self, Fixture, SOON},
    layers::{entries, root},
};

const SKU: &str = "MUG-STONE";

/// A file, a part of it, and what replaces that.
type Edit = (&'static str, &'static str, String);

fn edit(file: &'static str, before: &'static str, after: &str) -> Edit {
    (file, before, after.to_owned())
}

/// Runs a line of Python before the guard, for one RPC.
fn before_guard(rpc: &str, line: &str) -> Edit {
    let guard = "                ack = guard.decide(";
    let after = format!("                if name == {rpc:?}: {line}\n{guard}");
    ("server.py", guard, after)
}

/// Runs a line of Python on the `event`, `common` fields or `headers` of one command's reply, before `place`.
fn in_reply(place: &'static str, command_id_ending: &str, line: &str) -> Edit {
    let after =
        format!("    if context.command_id.endswith({command_id_ending:?}): {line}\n{place}");
    ("outbox.py", place, after)
}

/// A copy of the example, with these edits, in the place of inventory-service.
async fn python(fixture: &Fixture, edits: &[Edit]) -> (Process, TempDir) {
    let (python, copy) = (
        built("example-python").expect("scripts/setup.sh python"),
        tempfile::tempdir().unwrap(),
    );
    for path in entries(&root().join("examples/python-inventory"))
        .iter()
        .filter(|it| it.is_file())
    {
        fs::copy(path, copy.path().join(path.file_name().unwrap())).unwrap();
    }
    let path = |file: &str| copy.path().join(file).display().to_string();
    for (file, before, after) in edits {
        let text = fs::read_to_string(path(file)).unwrap();
        assert!(text.contains(before), "{file} has no {before}");
        fs::write(path(file), text.replace(before, after)).unwrap();
    }
    let generated = Command::new(&python)
        .arg(path("generate.py"))
        .arg(root().join("proto"))
        .status()
        .await;
    assert!(generated.unwrap().success());

    let address: SocketAddr = fixture.stack.address(Part::of(Service::Inventory));
    let mut server = Process::start(ProcessOptions {
        name: "python".to_owned(),
        program: python,
        arguments: vec![
            path("server.py"),
            format!("--database={}", path("test.db")),
            format!("{SKU}=3"),
        ],
        variables: [
            fixture.stack.endpoints(),
            vec![("INVENTORY_GRPC_ADDR".to_owned(), address.to_string())],
        ]
        .concat(),
        log: fixture.stack.directory().join("python.log"),
        ready: Ready::Tcp(address),
    })
    .unwrap();
    server.wait_ready(SOON).await.unwrap();
    (server, copy)
}

async fn without_inventory(name: &str) -> Fixture {
    let mut fixture = Fixture::start(name, |options| options).await;
    fixture
        .stack
        .terminate(Part::of(Service::Inventory))
        .await
        .unwrap();
    fixture
}

/// Each is independent of the others, so one run must find them all.
#[rustfmt::skip]
fn wrong_replies() -> [Edit; 9] {
    const BODY: &str = "    payload = json.dumps(";
    const HEADERS: &str = "    row = (event.reservation_id";
    const STORED: &str = "    return DecidedOutcome(";
    [
        in_reply(BODY, "commit-stock:forward", "common['reservationId'] = event.order_id"),
        in_reply(BODY, "restock-lines:forward", "event.body.lines[0].quantity = 2"),
        in_reply(BODY, "sell-stock:backward", "event_type = 'tercet.events.v1.ReservationReleased'"),
        in_reply(BODY, "return-stock:forward", "common['order_id'] = common.pop('orderId')"),
        in_reply(BODY, "sell-stock:forward", "del common['occurredAt']"),
        in_reply(HEADERS, "reserve-stock:forward", "headers['ce_subject'] = event.order_id"),
        in_reply(HEADERS, "return-stock:forward", "headers['ce_source'] = '//tercet/payment'"),
        in_reply(HEADERS, "reserve-stock:backward", "headers['ce_aggregateversion'] = '1'"),
        in_reply(STORED, "commit-stock:forward", "payload = json.dumps(common | {'extra': 1})"),
    ]
}

async fn check(fixture: &Fixture, edits: &[Edit]) -> Report {
    let _running = python(fixture, edits).await;
    let url = fixture.stack.url(Part::of(Service::Inventory));
    Report::of(&url, "--sku MUG-STONE", &fixture.operator_variables()).await
}

#[test]
#[ignore = "needs python: make test-all"]
fn check_names_each_command_without_guard_or_epoch_check() {
    const NO_GUARD: &str = "guard.validate(request.context, direction); relay.wake.set(); \
        add(db, request.context, work(db, request)); \
        return response_type(ack={'state': 'STATE_ACCEPTED'})";
    const NO_EPOCH_CHECK: &str = "db.execute('UPDATE guards SET epoch = min(epoch, ?) WHERE saga_id = ?', \
        [request.context.epoch, request.context.saga_id])";
    fixture::run(async {
        let fixture = without_inventory("check-guards").await;
        for (rpc, commands) in [
            ("ReserveStock", &[RESERVE][..]),
            ("ReleaseReservation", &[RELEASE]),
            ("CommitReservation", &[COMMIT, SELL]),
            ("ReturnStock", &[UNDO_SELL, RETURN]),
            ("RestockLines", &[RESTOCK]),
        ] {
            let report = check(&fixture, &[before_guard(rpc, NO_GUARD)]).await;
            report.assert_broken_by("a repeated command", commands);
            report.assert_broken_by("of concurrent copies", commands);
            let report = check(&fixture, &[before_guard(rpc, NO_EPOCH_CHECK)]).await;
            report.assert_only_broken(&[("a stale epoch", commands)]);
        }
        fixture.remove().await;
    });
}

#[test]
#[ignore = "needs python: make test-all"]
fn check_names_each_fault_of_a_guard() {
    fixture::run(async {
        let fixture = without_inventory("check-states").await;
        let only_after_command = edit(
            "guard.py",
            "if direction == \"backward\":",
            "if direction == \"backward\" and highest:",
        );
        let report = check(&fixture, &[only_after_command]).await;
        assert!(
            report
                .commands("an undo that comes first", "broken")
                .contains(RESERVE)
        );

        let step_only = edit(
            "guard.py",
            "WHERE saga_id = ?\", [saga_id])",
            "WHERE saga_id = ? AND step = ?\", [saga_id, step])",
        );
        let any_step = edit(
            "guard.py",
            "STEP.fullmatch(context.step)",
            "context.step != '' or direction == 'backward'",
        );
        let always_changed = edit(
            "stock.py",
            "ReservationReleased(changed=changed)",
            "ReservationReleased(changed=True)",
        );
        let never_changed = edit(
            "stock.py",
            "StockReturned(changed=changed)",
            "StockReturned()",
        );
        let report = check(
            &fixture,
            &[step_only, any_step, always_changed, never_changed],
        )
        .await;
        report.assert_only_broken(&[
            ("a stale epoch", &[COMMIT, SELL]),
            ("an invalid context", &INVENTORY),
            ("an undo that comes first", &[RELEASE]),
            ("a refusal", &[RELEASE]),
            ("changed is true", &[UNDO_SELL, RETURN]),
        ]);

        let missing = edit("server.py", "\"RestockLines\":", "\"Other\":");
        let report = check(&fixture, &[missing]).await;
        report.assert_only_broken(&[("a new command", &[RESTOCK])]);
        assert_eq!(
            report.commands("a stale epoch", "not_tested"),
            [RESTOCK].into()
        );
        fixture.remove().await;
    });
}

#[test]
#[ignore = "needs python: make test-all"]
fn check_passes_the_python_participant_and_names_each_wrong_reply() {
    fixture::run(async {
        let fixture = without_inventory("check-replies").await;
        let report = check(&fixture, &[]).await;
        report.assert_passed();
        assert_eq!(
            report.commands("each reply has the IDs", "passed"),
            INVENTORY.into()
        );

        let wrong_order = edit(
            "outbox.py",
            "\"orderId\": event.order_id",
            "\"orderId\": str(uuid.uuid4())",
        );
        let report = check(&fixture, &[wrong_order]).await;
        report.assert_only_broken(&[("each reply has the IDs", &INVENTORY)]);

        check(&fixture, &wrong_replies())
            .await
            .assert_only_broken(&[
                ("each reply has the IDs", &[COMMIT, RESTOCK]),
                ("each reply is listed", &[UNDO_SELL]),
                ("each reply is ProtoJSON", &[RETURN, SELL]),
                ("each event has", &[RESERVE, RETURN]),
                ("an aggregate's versions", &[RELEASE]),
                ("each outcome is published", &[COMMIT]),
            ]);

        let by_order = edit(
            "outbox.py",
            "row = (event.reservation_id",
            "row = (event.order_id",
        );
        let subject = edit(
            "outbox.py",
            "\"ce_subject\": event.reservation_id",
            "\"ce_subject\": event.order_id",
        );
        let other_hash = edit("outbox.py", "murmur2_random", "consistent_random");
        let report = check(&fixture, &[by_order, subject, other_hash]).await;
        report.assert_broken_by("the key is", &INVENTORY);
        // Two hashes can agree for all keys of one command.
        assert!(report.commands("the partition", "broken").contains(RESERVE));
        fixture.remove().await;
    });
}

#[test]
#[ignore = "needs python: make test-all"]
fn python_participant_serves_orders_beside_overview_and_doctor() {
    fixture::run(async {
        let fixture = without_inventory("python-orders").await;
        let running = python(&fixture, &[]).await;
        let refused = fixture::checkout::request("pm_sim_capture_refused", &[(SKU, 3)]);
        let undone = fixture.check_out(refused).await;
        fixture.api.ended(&undone.order_id).await;
        for (card, quantity, end) in [
            ("pm_card_chargeDeclined", 3, State::Cancelled),
            ("pm_card_visa", 3, State::Confirmed),
            ("pm_card_visa", 1, State::Cancelled),
        ] {
            let order = fixture.api.place(card, &[(SKU, quantity)]).await;
            assert_eq!(
                fixture.api.ended(&order.order_id).await.state(),
                end,
                "{card}"
            );
        }
        let mut variables = fixture.operator_variables();
        variables.push((
            "INVENTORY_DATABASE_URL".to_owned(),
            "postgres://127.0.0.1:1/none".to_owned(),
        ));
        for line in ["overview", "audit-log"] {
            let (exit, data) = tercet(line, &variables).await;
            assert_eq!(exit, 0, "{line}: {data}");
        }
        eventually("doctor finds no problem", SOON, async || {
            let (exit, data) = tercet("doctor --for running", &variables).await;
            assert!(
                data.to_string().contains("another implementation"),
                "{data}"
            );
            (exit == 0).then_some(())
        })
        .await;
        drop(running);

        // Its replies name another order, and then they are unreadable. Neither may confirm the order.
        for (letters, before, after) in [
            (
                1,
                "\"orderId\": event.order_id",
                "\"orderId\": str(uuid.uuid4())",
            ),
            (2, "json.dumps(common | MessageToDict(event.body))", "\"{\""),
        ] {
            let _running = python(&fixture, &[edit("outbox.py", before, after)]).await;
            let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
            eventually("the reply is a dead letter", SOON, async || {
                let (_, listed) = tercet("inbox list", &variables).await;
                (listed.as_array().unwrap().len() >= letters).then_some(())
            })
            .await;
            assert_eq!(
                fixture.api.order(&order.order_id).await.unwrap().state(),
                State::Pending
            );
            assert_eq!(fixture.payment(&order).await, None);
        }
        fixture.remove().await;
    });
}
