//! The console's search and `tercet why` find the same ids, also with authentication on.

use reqwest::StatusCode;
use serde_json::Value;
use tercet_contracts::order::v1::Order;
use tercet_harness::stack::{Part, StackOptions};
use tercet_inspect::records::ProcessorRecords;
use tercet_testbed::eventually;
use uuid::Uuid;

use super::{Console, http};
use crate::{
    connect::{files::Files, tokens::Issuer},
    fixture::{self, Basket, FINISHES_WITHIN, Fixture, SOON, checkout::request},
};

const SKU: &str = "MUG-STONE";
const NO_VARIABLES: &[(&str, &str)] = &[];

impl Console {
    /// The status, and the page that the search leads to.
    pub(crate) async fn search(&self, id: &str, token: &str) -> (StatusCode, Option<String>) {
        let mut request = http().get(format!("{}/search", self.url));
        if !token.is_empty() {
            request = request.bearer_auth(token);
        }
        let answer = request.query(&[("q", id)]).send().await.unwrap();
        let location = answer.headers().get("location");
        let location = location.map(|it| it.to_str().unwrap().to_owned());
        (answer.status(), location)
    }
}

/// Waits until `tercet why` finds the order, and returns the kind of the id. A busy machine can miss its deadline.
async fn kind_by_why(fixture: &Fixture, id: &str, order_id: &str) -> String {
    eventually(&format!("tercet why finds {id}"), SOON, async || {
        let arguments = format!("why {id} --json");
        let (_, output) = fixture.tercet(&arguments, NO_VARIABLES).await;
        let answer: Value = serde_json::from_str(&output).ok()?;
        (answer["order_id"] == order_id).then(|| answer["kind"].as_str().unwrap().to_owned())
    })
    .await
}

async fn confirmed(fixture: &Fixture, key: &str) -> Order {
    let basket = Basket::new("pm_card_visa", &[(SKU, 1)]);
    let (order, _) = fixture.api.place_under(key, &basket).await.unwrap();
    fixture.api.ended(&order.order_id).await
}

#[test]
fn idempotency_key_of_any_caller_is_found_by_operators_only() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let keys = files.write("jwks", &issuer.jwks());
        let with_tokens = |options: StackOptions| {
            options
                .with_variable(Part::Order(0), "AUTH_JWKS_FILE", &keys)
                .with_variable(Part::Order(0), "ORDER_RESTRICT_CUSTOMERS", "false")
        };
        let fixture = Fixture::start("search-keys", with_tokens).await;
        let console = Console::start(&fixture, &[]).await;
        let operator = issuer.token("ann", "operator");

        let mut orders = Vec::new();
        for customer in ["ada", "bob"] {
            let token = [("TERCET_TOKEN", issuer.token(customer, "customer"))];
            let place =
                format!("order place {SKU}=1 --customer {customer} --key key-of-{customer} --json");
            let (exit, output) = fixture.tercet(&place, &token).await;
            assert_eq!(exit, 0, "{output}");
            let stored = "SELECT id::text FROM orders WHERE customer_id = $1";
            let stored = sqlx::query_scalar::<_, String>(stored).bind(customer);
            orders.push((
                customer,
                stored.fetch_one(&fixture.pools.order).await.unwrap(),
            ));
        }

        for (customer, order_id) in orders {
            let key = format!("key-of-{customer}");
            assert_eq!(
                kind_by_why(&fixture, &key, &order_id).await,
                "idempotency key"
            );
            let page = Some(format!("/orders/{order_id}"));
            assert_eq!(console.search(&key, &operator).await.1, page);
            let list = Some(format!("/orders?search={customer}"));
            assert_eq!(console.search(customer, &operator).await.1, list);
            let refused = console.search(&key, &issuer.token("ada", "customer")).await;
            assert_eq!(refused, (StatusCode::FORBIDDEN, None));
        }
        drop(console);
        fixture.close().await;
    });
}

#[test]
fn orders_are_found_by_title_customer_and_parcel_in_any_case() {
    fixture::run(async {
        let fixture = Fixture::start("search-orders", |options| options).await;
        let console = Console::start(&fixture, &[]).await;
        let mut orders = Vec::new();
        for (customer, reference) in [("Ada", ""), ("ada", "A-1001"), ("Adam", "customer:B-7")] {
            let mut request = request("pm_card_visa", &[(SKU, 1)]);
            (request.customer_id, request.reference) = (customer.into(), reference.into());
            let placed = fixture.check_out(request).await;
            orders.push(fixture.api.ended(&placed.order_id).await);
        }
        fixture.ship(&orders[1]).await.unwrap();

        let page = |at: usize| format!("/orders/{}", orders[at].order_id);
        let end = orders[0].order_id.get(28..).unwrap();
        for (text, path) in [
            (end.to_uppercase(), page(0)),
            (format!("…{end}"), page(0)),
            (format!("Order ...{end}"), page(0)),
            ("order a-1001".into(), page(1)),
            ("<B>jd1</B>".into(), page(1)),
            ("bjd1b".into(), page(1)),
            ("B JD-1 B".into(), page(1)),
            ("b-7".into(), page(2)),
            ("adam".into(), "/orders?search=adam".into()),
            (SKU.to_lowercase(), format!("/stock?sku={SKU}")),
        ] {
            assert_eq!(console.search(&text, "").await.1, Some(path), "{text}");
        }
        for (options, expected) in [
            ("--search ADA", [true, true, false]),
            ("--search ADA --limit 1", [false, true, false]),
            ("--search ADA --customer Ada", [true, false, false]),
            ("--search ADA --state cancelled", [false; 3]),
            ("--search %", [false; 3]),
            ("--reference A-1001 --state confirmed", [false, true, false]),
            ("--reference A-1001 --state cancelled", [false; 3]),
        ] {
            let line = format!("order list {options}");
            let (exit, output) = fixture.tercet(&line, NO_VARIABLES).await;
            let listed = [0, 1, 2].map(|at: usize| output.contains(&orders[at].order_id));
            assert_eq!((exit, listed), (0, expected), "{line}: {output}");
        }
        let payments = http().get(format!("{}/payments", console.url)).send().await;
        let payments = payments.unwrap().text().await.unwrap();
        assert!(payments.contains(">Adam<"), "{payments}");
        drop(console);
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.close().await;
    });
}

#[test]
fn disputes_and_refunds_are_found_by_the_search_and_by_why() {
    fixture::run(async {
        let fixture = Fixture::start("search-money", |options| options).await;
        let console = Console::start(&fixture, &[]).await;

        let disputed = confirmed(&fixture, "disputed").await;
        fixture.dispute(&disputed, "needs_response").await;
        fixture
            .shows_withdrawn(&disputed, disputed.total_minor)
            .await;
        let stored = async |sql| -> String {
            let id = sqlx::query_scalar::<_, String>(sql);
            id.fetch_one(&fixture.pools.payment).await.unwrap()
        };
        let dispute = stored("SELECT id FROM disputes").await;

        let cancelled = confirmed(&fixture, "cancelled").await;
        fixture.api.cancel(&cancelled.order_id).await.unwrap();
        fixture
            .payment_when(&cancelled, |it| it.refunded_minor > 0)
            .await;
        let refund = stored("SELECT refund_id::text FROM refunds").await;
        let records = ProcessorRecords::fetch(&fixture.sources.gateway_url)
            .await
            .unwrap();
        let account = records.of(cancelled.payment_id.parse().unwrap());
        let at_processor = account.refunds[0].id.clone();

        let outside = confirmed(&fixture, "outside").await;
        fixture.refund_outside(&outside, "100").await;
        fixture
            .payment_when(&outside, |it| it.refunded_minor > 0)
            .await;
        let not_ours = stored("SELECT id FROM processor_refunds").await;

        for (id, order, kind) in [
            (dispute, &disputed, "payment"),
            (refund, &cancelled, "refund"),
            (format!("refunds/{at_processor}"), &cancelled, "refund"),
            (at_processor, &cancelled, "refund"),
            (not_ours, &outside, "refund"),
            // The order database has it too, and leaves it to payment-service.
            (disputed.payment_id.clone(), &disputed, "payment"),
        ] {
            assert_eq!(
                kind_by_why(&fixture, &id, &order.order_id).await,
                kind,
                "{id}"
            );
            let page = Some(format!("/payments/{}", order.payment_id));
            assert_eq!(console.search(&id, "").await.1, page, "{id}");
        }
        for unknown in ["re_unknown", "dp_unknown", &Uuid::now_v7().to_string()] {
            assert_eq!(
                console.search(unknown, "").await,
                (StatusCode::NOT_FOUND, None)
            );
        }
        fixture.dispute(&disputed, "won").await;
        fixture.shows_withdrawn(&disputed, 0).await;
        drop(console);
        fixture.close().await;
    });
}
