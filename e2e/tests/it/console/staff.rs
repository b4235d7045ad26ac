//! What the people of the shop do: they know an order by its customer or its reference, and goods by their names.

use serde_json::{Value, json};
use tercet_contracts::order::v1::Order;

use super::{Console, browser};
use crate::{
    evidence::Story,
    fixture::{
        self, FINISHES_WITHIN, Fixture,
        checkout::{CHALLENGED, request},
    },
    recover::scene::run,
};

const LINES: &[(&str, i64)] = &[("TEA-GREEN-100G", 2), ("MUG-STONE", 1)];

/// The first has a reference of its own, and the others share one.
async fn three_orders(fixture: &Fixture) -> Vec<Order> {
    let mut orders = Vec::new();
    for (name, reference) in [("ada", "A-1001"), ("grace", "A-1002"), ("alan", "A-1002")] {
        let mut request = request("pm_card_visa", LINES);
        (request.customer_id, request.reference) =
            (format!("{name}@example.com"), reference.into());
        let placed = fixture.check_out(request).await;
        orders.push(fixture.api.ended(&placed.order_id).await);
    }
    orders
}

#[test]
#[ignore = "needs browser: make test-all"]
fn one_line_is_shipped_and_taken_back_without_an_id() {
    let browser = browser();
    fixture::run(async {
        let fixture = Fixture::start("staff", |options| options).await;
        let orders = three_orders(&fixture).await;
        let console = Console::start(&fixture, &[]).await;
        console.browse(&browser, "staff.js", json!({})).await;
        fixture.all_ended(FINISHES_WITHIN).await;

        let books = reqwest::get(format!("{}/sim/books", fixture.sources.gateway_url));
        let books: Value = books.await.unwrap().json().await.unwrap();
        let refunds = books["refunds"].as_array().unwrap().iter();
        assert_eq!(refunds.map(|it| &it["amount"]).collect::<Vec<_>>(), [1900]);
        let story = Story::of(&fixture, &orders[0]).await;
        assert_eq!(story.stock_of("MUG-STONE"), (498, 0));
        drop(console);
        fixture.close().await;
    });
}

#[test]
fn sold_out_replacement_fails_in_command_and_console() {
    fixture::run(async {
        let fixture = Fixture::start("replace-sold-out", |options| options).await;
        fixture.api.offer("E2E-LAST", 1).await;
        let id = fixture
            .api
            .place("pm_card_visa", &[("E2E-LAST", 1)])
            .await
            .order_id;
        fixture.api.ended(&id).await;
        let missing = "E2E-LAST: 1 wanted";

        let line = format!("order replace {id} E2E-LAST=1");
        let (exit, text) = fixture.tercet(&line, &[("USER", "ann")]).await;
        let is_explained = text.contains(missing) && text.contains("tercet payment refund");
        assert!(exit == 4 && is_explained, "{text}");

        let console = Console::start(&fixture, &[]).await;
        let form = [
            ("id", id.as_str()),
            ("value", "E2E-LAST=1"),
            ("actor", "ann"),
            ("reason", "exchange"),
        ];
        let post = super::http().post(format!("{}/actions/replace-order", console.url));
        let response = super::confirm(post.header("origin", &console.url).form(&form)).await;
        assert_eq!(response.status(), 422);
        let page = response.text().await.unwrap();
        assert!(page.contains(missing), "{page}");
        drop(console);
        fixture.close().await;
    });
}

#[test]
fn commands_take_a_reference_and_name_several_candidates() {
    fixture::run(async {
        let fixture = Fixture::start("references", |options| options).await;
        let orders = three_orders(&fixture).await;
        let [ada, grace, alan] = [0, 1, 2].map(|at| orders[at].order_id.as_str());
        let tercet = async |line: &str| fixture.tercet(line, &[] as &[(&str, &str)]).await;
        for line in [
            "order get REF",
            "order watch REF",
            "order claim REF",
            "order release REF",
            "order ship REF MUG-STONE=1",
            "order return REF MUG-STONE=1",
            "saga show REF",
            "saga list --subject REF",
            "audit-log --target REF",
            "tail --order REF --since 600 --no-follow",
            "order replace REF MUG-STONE=1",
        ] {
            let (exit, output) = tercet(&(line.replace("REF", "A-1001") + " --json")).await;
            assert!(exit == 0 && output.contains(ada), "{line}: {output}");
            let (exit, output) = tercet(&line.replace("REF", "A-1002")).await;
            assert!(
                exit == 2 && output.contains(grace) && output.contains(alan),
                "{line}: {output}"
            );
        }
        for line in [
            "order cancel A-1002",
            "order history A-1002",
            "trace A-1002",
            "saga retry A-1002 --reason test",
            "webhook resend shop --order A-1002 --reason test",
        ] {
            let (exit, output) = tercet(line).await;
            assert!(exit == 2 && output.contains(grace), "{line}: {output}");
        }
        let (exit, output) = tercet("order get A-1003").await;
        let unknown = r#"no order has the id or the reference "A-1003", nor that short name"#;
        assert!(exit == 2 && output.contains(unknown), "{output}");

        // A reference that is another order's id does not take that order's place.
        let mut impostor = request("pm_card_visa", LINES);
        grace.clone_into(&mut impostor.reference);
        fixture.check_out(impostor).await;
        assert_eq!(
            run(&fixture, &format!("order get {grace}")).await.1["order_id"],
            grace
        );
        short_name_is_taken_unless_it_is_ambiguous(&fixture).await;
        fixture.all_ended(FINISHES_WITHIN).await;

        // A lookup that fails says nothing about the name, although the command's own call would be answered.
        let mut migration = fixture.pools.order.begin().await.unwrap();
        let lock = sqlx::query("LOCK orders");
        lock.execute(&mut *migration).await.unwrap();
        for command in ["saga show", "saga list --subject", "audit-log --target"] {
            for name in ["A-1001", "6f1c2a9e-3b7d-4c55-9a10-2e8d7f4b6c01"] {
                let (exit, output) = tercet(&format!("{command} {name} --timeout 1")).await;
                assert_eq!(exit, 5, "{command} {name}: {output}");
            }
        }
        let (_, output) = tercet(&format!("trace orders/{ada} --timeout 1")).await;
        assert!(!output.contains("ListOrders"), "{output}");
        migration.rollback().await.unwrap();
        fixture.close().await;
    });
}

async fn short_name_is_taken_unless_it_is_ambiguous(fixture: &Fixture) {
    let place = async |customer: &str, reference: &str| {
        let mut request = request("pm_card_visa", LINES);
        (request.customer_id, request.reference) = (customer.into(), reference.into());
        let placed = fixture.check_out(request).await;
        fixture.api.ended(&placed.order_id).await.order_id
    };
    let prints = async |line: String, code, id: &str| {
        let (exit, output) = fixture.tercet(&line, &[("USER", "ann")]).await;
        assert!(exit == code && output.contains(id), "{line}: {output}");
    };
    let id = place("ada", "").await;
    let end = id.get(28..).unwrap();
    // The search finds this customer's order too.
    place(end, "").await;
    for name in [end.to_uppercase(), format!("…{end}"), format!("...{end}")] {
        for command in ["order get", "saga show", "why"] {
            prints(format!("{command} {name} --json"), 0, &id).await;
        }
    }
    let (_, new) = run(fixture, &format!("order replace {end} MUG-STONE=1")).await;
    let new = new["order_id"].as_str().unwrap().get(28..).unwrap();
    let exchange = format!("order return {end} MUG-STONE=1 --amount 0 --replacement {new}");
    prints(exchange.replace(new, "deadbeef"), 2, "short name").await;
    prints("saga show deadbeef".into(), 4, "short name").await;
    prints("saga list --subject deadbeef".into(), 2, "short name").await;
    prints(exchange, 0, &id).await;

    let other = place("bob", end).await;
    prints(format!("order cancel {end}"), 2, &other).await;
}

#[test]
fn latency_leaves_out_an_order_that_waited_at_the_bank() {
    fixture::run(async {
        let fixture = Fixture::start("bank-time", |options| options).await;
        let has_latency = async || {
            let (_, overview) = run(&fixture, "overview").await;
            overview.to_string().contains("latency_p50_seconds")
        };
        let challenged = fixture.check_out(request(CHALLENGED, LINES)).await;
        fixture.challenge(&challenged).await;
        fixture.authenticate(&challenged, "succeeded").await;
        fixture.api.ended(&challenged.order_id).await;
        assert!(!has_latency().await);
        let console = Console::start(&fixture, &[]).await;
        let page = super::http().get(&console.url).send().await.unwrap();
        let page = page.text().await.unwrap();
        assert!(
            page.contains("36.80 EUR")
                && page.contains("1 confirmed order<")
                && page.matches(" confirmed").count() == 1,
            "{page}"
        );

        let held = fixture.check_out(request("pm_card_visa", LINES)).await;
        fixture.api.ended(&held.order_id).await;
        assert!(has_latency().await);
        drop(console);
        fixture.close().await;
    });
}
