//! Every action of the console: while its services are down, twice, and from two previews.

use std::collections::BTreeSet;

use serde_json::Value;
use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_testbed::{eventually, local::free_port};

use super::{Console, for_an_outage, hidden, http, pages::scene};
use crate::{
    closed_sagas::mark_stuck,
    desk::{buy, refunds},
    fixture::{self, FINISHES_WITHIN, Fixture, after_sale::units_back, receiver::SECRET},
    recover::scene::run,
};

/// Only an own saga has a step to skip; see [`own_saga`](super::own_saga).
const WITHOUT_SCENE: &str = "skip-step";

/// An action's form, as its preview has it.
#[derive(Clone)]
struct Form {
    action: String,
    body: String,
}

impl Form {
    async fn open(console: &Console, link: &str) -> Self {
        let page = http()
            .get(format!("{}/actions/{link}", console.url))
            .send()
            .await;
        let page = page.unwrap().text().await.unwrap();
        let field = |name| hidden(&page, name).unwrap_or_else(|| panic!("{link}: {page}"));
        let confirmation = page
            .split_once("type <code>")
            .and_then(|(_, rest)| rest.split('<').next());
        let (action, query) = link.split_once('?').unwrap();
        let body = format!(
            "{query}&seen={}&request_id={}&confirmation={}&actor=ann&reason=typed-reason",
            field("seen"),
            field("request_id"),
            confirmation.unwrap_or_default()
        );
        Self {
            action: action.to_owned(),
            body,
        }
    }

    /// The status, and the outcome of a redirect or else the page.
    async fn send(&self, console: &Console) -> (u16, String) {
        let post = http().post(format!("{}/actions/{}", console.url, self.action));
        let post = post.header("origin", &console.url).body(self.body.clone());
        let response = post.send().await.unwrap();
        let status = response.status().as_u16();
        match response.headers().get("location") {
            Some(to) => (
                status,
                to.to_str()
                    .unwrap()
                    .rsplit("done=")
                    .next()
                    .unwrap()
                    .to_owned(),
            ),
            None => (status, response.text().await.unwrap()),
        }
    }
}

async fn entries(fixture: &Fixture) -> Vec<Value> {
    let (_, log) = run(fixture, "audit-log --actor ann --limit 200").await;
    log.as_array().unwrap().clone()
}

async fn links(fixture: &Fixture, scene: &Value) -> Vec<String> {
    let text = |path: &str| scene.pointer(path).unwrap().as_str().unwrap();
    let (order, tea) = (text("/confirmed"), "value=TEA-GREEN-100G");
    let (_, sold) = run(fixture, &format!("order get {order}")).await;
    let quarantined = "SELECT event_id::text FROM outbox_events WHERE aggregate_type = 'none'";
    let in_inventory: String = sqlx::query_scalar(quarantined)
        .fetch_one(&fixture.pools.inventory)
        .await
        .unwrap();
    // Without a terminal or --yes, the job is only prepared.
    let job = uuid::Uuid::now_v7();
    run(
        fixture,
        &format!("bulk retry --stuck --id {job} --reason scene"),
    )
    .await;
    let last = scene["ids"].as_array().unwrap().last().unwrap();
    vec![
        format!("requeue?id={}&value=payment", last[0].as_str().unwrap()),
        format!("discard?id={in_inventory}&value=inventory"),
        format!("start-job?id={job}&value=1"),
        format!("cancel-job?id={job}"),
        format!("close-saga?id={}&value=cancelled", text("/stuck/0")),
        format!("retry-saga?id={}", text("/stuck/1")),
        format!("compensate-saga?id={}", text("/waiting/0")),
        format!("cancel-order?id={}", text("/cancellable")),
        format!("claim-order?id={order}"),
        format!("release-claim?id={order}"),
        format!("ship-order?id={order}&tracking=JD1"),
        format!("return-lines?id={order}&{tea}&amount=1,50"),
        format!("replace-order?id={order}&{tea}"),
        format!(
            "refund?id={}&value=1,00",
            sold["payment_id"].as_str().unwrap()
        ),
        format!("record-repayment?id={}", text("/owed")),
        format!("reopen-payment?id={}", text("/declined")),
        "redrive?id=1".to_owned(),
        "discard-dead-letter?id=2".to_owned(),
        "resend-webhooks?id=shop".to_owned(),
        "create-product?id=CUP&name=Cup&value=2&currency=EUR".to_owned(),
        "rename-product?id=CUP&value=Mug".to_owned(),
        "reprice-product?id=CUP&value=3".to_owned(),
        "retire-product?id=CUP".to_owned(),
        "restore-product?id=CUP".to_owned(),
        "adjust-stock?id=CUP&value=5".to_owned(),
        "count-stock?id=CUP&value=3".to_owned(),
        "shard-stock?id=CUP&value=2".to_owned(),
        "rebuild-history?id=".to_owned(),
    ]
}

#[test]
#[ignore = "slow: make test-all"]
fn every_action_takes_effect_once_and_says_so() {
    fixture::run(async {
        let nobody = format!("http://127.0.0.1:{}", free_port());
        let mut fixture = Fixture::start("console-actions", |options| {
            for_an_outage(options)
                .with_variable(Part::Order(0), "ORDER_WEBHOOKS", "shop")
                .with_variable(Part::Order(0), "ORDER_WEBHOOK_SHOP_URL", &nobody)
                .with_variable(Part::Order(0), "ORDER_WEBHOOK_SHOP_SECRET", SECRET)
        })
        .await;
        let scene = scene(&mut fixture).await;
        let console = Console::start(&fixture, &[]).await;
        let down = ["ORDER", "PAYMENT", "INVENTORY"]
            .map(|name| (format!("TERCET_{name}_URL"), nobody.clone()));
        let cut_off =
            Console::with(down.into(), fixture.stack.directory().join("cut-off.log")).await;

        let mut tried = BTreeSet::from([WITHOUT_SCENE.to_owned()]);
        for link in links(&fixture, &scene).await {
            let before = entries(&fixture).await.len();
            // The scene's sagas and payments also change by themselves.
            let (first, second) = eventually(&link, FINISHES_WITHIN, async || {
                let (first, second) = (
                    Form::open(&console, &link).await,
                    Form::open(&console, &link).await,
                );
                let (status, page) = first.send(&cut_off).await;
                assert!(
                    status == 503 && hidden(&page, "reason") == Some("typed-reason"),
                    "{link}: {page}"
                );
                let (status, answer) = first.send(&console).await;
                if answer.contains("changed since you looked") {
                    return None;
                }
                assert!(status == 303 && answer != "already", "{link}: {answer}");
                Some((first, second))
            })
            .await;
            assert_eq!(
                first.send(&console).await,
                (303, "already".to_owned()),
                "{link}"
            );
            let (status, page) = second.send(&console).await;
            assert!(matches!(status, 404 | 422), "{link}: {status} {page}");
            assert_eq!(entries(&fixture).await.len(), before + 1, "{link}");
            tried.insert(first.action);
        }
        let source = include_str!("../../../../tools/console/src/actions/mod.rs");
        let names = source
            .lines()
            .filter_map(|line| line.trim().strip_prefix('"')?.split_once("\" =>"));
        assert_eq!(tried, names.map(|(name, _)| name.to_owned()).collect());

        let overview = http()
            .get(&console.url)
            .send()
            .await
            .unwrap()
            .text()
            .await
            .unwrap();
        assert!(
            overview.contains("the shop still has 10.00 EUR"),
            "{overview}"
        );
        let (_, figures) = run(&fixture, "overview").await;
        assert_eq!(figures[0]["figures"]["failing_webhooks"], 1.0, "{figures}");
        assert_eq!(figures[0]["figures"]["dead_letters"], 1.0, "{figures}");
        drop((console, cut_off));
        // Not audited: a saga was closed while its money was open.
        fixture.remove().await;
    });
}

#[test]
fn previews_that_two_consoles_confirm_at_once_pay_once() {
    fixture::run(async {
        let fixture = Fixture::start("console-race", |options| options).await;
        let order = fixture.api.place("pm_card_visa", &[("MUG-STONE", 4)]).await;
        let order = fixture.api.ended(&order.order_id).await;
        let one = Console::start(&fixture, &[]).await;
        let other = Console::with(
            fixture.service_urls(),
            fixture.stack.directory().join("other.log"),
        )
        .await;
        for link in [
            format!("return-lines?id={}&value=MUG-STONE", order.order_id),
            format!("replace-order?id={}&value=MUG-STONE", order.order_id),
            format!("refund?id={}&value=1", order.payment_id),
            "adjust-stock?id=MUG-STONE&value=100".to_owned(),
        ] {
            let (first, second) = (
                Form::open(&one, &link).await,
                Form::open(&other, &link).await,
            );
            let answers = tokio::join!(first.send(&one), second.send(&other));
            assert!(
                answers.0.0 == 303 || answers.1.0 == 303,
                "{link}: {answers:?}"
            );
            fixture.all_ended(FINISHES_WITHIN).await;
        }
        fixture
            .payment_when(&order, |payment| payment.refunded_minor == 2_000)
            .await;
        assert_eq!(refunds(&fixture, &order).await, [100, 1_900]);
        let (_, stock) = run(&fixture, "stock get MUG-STONE").await;
        assert_eq!(stock["on_hand"], 500 - 4 + 1 - 1 + 100);
        for entry in entries(&fixture)
            .await
            .iter()
            .filter(|entry| entry["action"] != "ADJUST_STOCK")
        {
            let detail = entry["detail"].as_str().unwrap();
            let id = detail
                .strip_suffix(": done")
                .expect(detail)
                .rsplit(' ')
                .next()
                .unwrap();
            assert_eq!(
                &run(&fixture, &format!("audit-log --target {id}")).await.1[0],
                entry
            );
        }
        drop((one, other));
        fixture.close().await;
    });
}

#[test]
#[ignore = "needs browser: make test-all"]
fn desk_shows_what_happened_and_keeps_what_was_typed() {
    let browser = super::browser();
    fixture::run(async {
        let fixture = Fixture::start("console-desk", |options| options).await;
        let mut scene = serde_json::json!({ "actor": "ann", "reason": "a call", "gateway": fixture.sources.gateway_url });
        let cards = [
            ("plain", "pm_card_visa"),
            ("broken", "pm_card_visa"),
            ("refused", "pm_sim_refund_refused"),
            ("held", "pm_sim_refund_held"),
        ];
        let mut orders = Vec::new();
        for (name, card) in cards {
            let order = fixture.api.place(card, &[("MUG-STONE", 3)]).await;
            scene[name] =
                serde_json::json!({ "order": order.order_id, "payment": order.payment_id });
            orders.push(fixture.api.ended(&order.order_id).await);
        }
        let console = Console::start(&fixture, &[]).await;
        console.browse(&browser, "desk.js", scene).await;
        let expected: [&[i64]; 4] = [&[500, 1_900], &[1_900, 3_800], &[], &[500]];
        for (order, amounts) in orders.iter().zip(expected) {
            assert_eq!(refunds(&fixture, order).await, amounts);
        }
        drop(console);
        fixture.close().await;
    });
}

#[test]
fn cancel_that_is_half_done_refunds_its_unsellable_units_once() {
    fixture::run(async {
        let fixture = Fixture::start("console-half-done", |options| options).await;
        let order = buy(&fixture, "pm_sim_refund_held", "MUG-STONE", 3).await;
        let console = Console::start(&fixture, &[]).await;
        let link = format!("cancel-order?id={}&units.MUG-STONE=1", order.order_id);
        let (_, page) = Form::open(&console, &link).await.send(&console).await;
        assert!(page.contains("not cancelled yet"), "{page}");
        let settle = async || {
            let path = format!("sim/settle_refunds/{}", order.payment_id);
            fixture.post_to_processor(&path, &[]).await;
            run(&fixture, &format!("payment check {}", order.payment_id)).await;
            fixture.all_ended(FINISHES_WITHIN).await;
        };
        settle().await;
        fixture.dispute(&order, "needs_response").await;
        let refused = format!("order return {} MUG-STONE --unsellable", order.order_id);
        assert_eq!(run(&fixture, &refused).await.0, 4);
        fixture.dispute(&order, "won").await;
        let other = format!("order cancel {} --unsellable MUG-STONE=2", order.order_id);
        let (exit, refusal) = run(&fixture, &other).await;
        assert!(
            exit == 4 && refusal.to_string().contains("an earlier attempt"),
            "{refusal}"
        );
        let answer = Form::open(&console, &link).await.send(&console).await;
        assert_eq!(answer, (303, "running".to_owned()));
        settle().await;
        assert_eq!(refunds(&fixture, &order).await, [1_900, 3_800]);
        assert_eq!(run(&fixture, "stock get MUG-STONE").await.1["on_hand"], 499);

        let replaced = buy(&fixture, "pm_card_visa", "MUG-STONE", 3).await;
        run(
            &fixture,
            &format!("order replace {} MUG-STONE", replaced.order_id),
        )
        .await;
        let cancel = format!("order cancel {} --unsellable MUG-STONE", replaced.order_id);
        let (exit, refusal) = run(&fixture, &cancel).await;
        assert!(
            exit == 4 && refusal.to_string().contains("has a replacement"),
            "{refusal}"
        );
        assert_eq!(refunds(&fixture, &replaced).await, [0; 0]);
        drop(console);
        fixture.close().await;
    });
}

#[test]
fn return_says_what_is_owed_before_and_after_it() {
    fixture::run(async {
        let fixture = Fixture::start("console-owed", |options| options).await;
        let console = Console::start(&fixture, &[]).await;
        let read = async |path: &str| {
            let page = http().get(format!("{}/{path}", console.url)).send().await;
            page.unwrap().text().await.unwrap()
        };
        let link = |order: &Order| format!("return-lines?id={}&units.MUG-STONE=1", order.order_id);

        let owed = buy(&fixture, "pm_card_visa", "MUG-STONE", 2).await;
        run(
            &fixture,
            &format!("payment refund {} 19 --reason broken", owed.payment_id),
        )
        .await;
        fixture.fail_refunds(&owed).await;
        run(&fixture, &format!("payment check {}", owed.payment_id)).await;
        let page = read(&format!("actions/{}", link(&owed))).await;
        assert!(page.contains("got or is owed 19.00 EUR"), "{page}");
        let page = read(&format!("actions/{}", link(&owed).trim_end_matches('1'))).await;
        assert!(
            page.contains("the return is empty") && hidden(&page, "units.MUG-STONE") == Some(""),
            "{page}"
        );

        let failing = buy(&fixture, "pm_sim_refund_fails", "MUG-STONE", 2).await;
        Form::open(&console, &link(&failing))
            .await
            .send(&console)
            .await;
        fixture.all_ended(FINISHES_WITHIN).await;
        let page = read(&format!("orders/{}?done=now", failing.order_id)).await;
        assert!(
            page.contains("Done, but the customer is still owed"),
            "{page}"
        );
        fixture.shows_failed_refund(&failing, true).await;
        let entry = &entries(&fixture).await[0];
        assert!(
            entry
                .to_string()
                .contains("done, but the customer is still owed"),
            "{entry}"
        );
        for order in [&owed, &failing] {
            fixture.repay_part(order, 1_900).await;
        }
        let page = read(&format!("actions/{}", link(&failing))).await;
        assert!(
            page.contains("Take the return") && !page.contains("Without a return"),
            "{page}"
        );
        assert_eq!(refunds(&fixture, &failing).await, [0; 0]);
        drop(console);
        fixture.close().await;
    });
}

#[test]
fn console_says_why_a_saga_cannot_be_closed() {
    fixture::run(async {
        let mut fixture = Fixture::start("console-close", |options| options).await;
        fixture.api.offer("CUP", 2).await;
        let returned = buy(&fixture, "pm_card_visa", "CUP", 1).await;
        let cancelled = buy(&fixture, "pm_card_visa", "CUP", 1).await;
        fixture.stack.kill9(Part::Payment).await.unwrap();
        let one = units_back(&returned, 1);
        let taken = fixture.begin_return("one", &one).await.unwrap().return_id;
        fixture.api.cancel(&cancelled.order_id).await.unwrap();
        let console = Console::start(&fixture, &[]).await;

        let close = |id: &str, end: &str| format!("actions/close-saga?id={id}&value={end}");
        let outage = "Money or stock may still move";
        for (reason, path, shown) in [
            ("TIME_IS_UP", format!("sagas/{taken}"), outage),
            ("TIME_IS_UP", close(&taken, "done"), outage),
            ("TIME_IS_UP", close(&cancelled.order_id, "undone"), outage),
            (
                "COMMAND_REJECTED",
                close(&taken, "undone"),
                "only be closed",
            ),
            (
                "COMMAND_REJECTED",
                close(&taken, "done"),
                "To confirm, type",
            ),
        ] {
            assert_eq!(mark_stuck(&fixture, reason, "%").await, 2);
            let page = http().get(format!("{}/{path}", console.url)).send().await;
            let page = page.unwrap().text().await.unwrap();
            assert!(page.contains(shown), "{path}: {page}");
        }
        drop(console);
        fixture.remove().await;
    });
}
