//! What a customer may see and send, under the settings that the examples and the docs give.

use serde_json::{Value, json};
use tercet_harness::stack::Part;

use super::{access, scene::ORDER, tokens::claims};
use crate::{
    bad_input::Digest,
    fixture::{self, Fixture},
    layers::root,
};

type Settings = Vec<(String, String)>;

/// A provider, the claims of its customer `@`, and those of order-service.
fn providers() -> [(&'static str, Value, Value); 7] {
    // Users may choose their `preferred_username`, so both customers have the same.
    let keycloak = |name: &str, client: &str, role: &str| {
        json!({ "aud": "tercet", "sub": name, "azp": client, "preferred_username": "chosen",
            "realm_access": { "roles": [role] } })
    };
    let (customer, service) = (
        keycloak("@", "web", "customer"),
        keycloak("SERVICE_ACCOUNT_ID", "order-service", "service"),
    );
    let zitadel = "urn:zitadel:iam:org:project:roles";
    [
        ("the chart", customer.clone(), service.clone()),
        ("Keycloak", customer, service),
        (
            "Cognito",
            json!({ "sub": "@", "client_id": "WEB_ID", "scope": "openid", "cognito:groups": ["tercet/customer"] }),
            json!({ "sub": "CLIENT_ID", "client_id": "CLIENT_ID", "scope": "tercet/service" }),
        ),
        (
            "Auth0",
            json!({ "sub": "auth0|@", "aud": ["API_IDENTIFIER"], "azp": "web", "permissions": ["customer"] }),
            json!({ "sub": "CLIENT_ID@clients", "aud": "API_IDENTIFIER", "azp": "CLIENT_ID", "permissions": ["service"] }),
        ),
        (
            "Entra ID",
            json!({ "sub": "@", "aud": "API_CLIENT_ID", "azp": "web", "scp": "customer", "groups": vec!["g".repeat(36); 400] }),
            json!({ "sub": "OBJECT_ID", "aud": "API_CLIENT_ID", "azp": "CLIENT_ID", "roles": ["service"] }),
        ),
        (
            "Okta",
            json!({ "sub": "@", "aud": "api://default", "cid": "web", "groups": ["customer"], "scp": ["openid"] }),
            json!({ "sub": "CLIENT_ID", "aud": "api://default", "cid": "CLIENT_ID", "scp": ["service"] }),
        ),
        (
            "Zitadel",
            json!({ "sub": "@", "aud": ["PROJECT_ID"], "client_id": "web", zitadel: { "customer": { "1": "shop" } } }),
            json!({ "sub": "USER_ID", "aud": ["PROJECT_ID"], zitadel: { "service": { "1": "shop" } } }),
        ),
    ]
}

/// From the files that users copy them from.
fn settings_of(provider: &str) -> Settings {
    let read = |path| std::fs::read_to_string(root().join(path)).unwrap();
    let page = read("docs/operate/access.md");
    let lines: Vec<String> = match provider {
        "the chart" => read("deploy/examples/values.yaml")
            .lines()
            .map(|it| it.trim().replace(": ", "="))
            .collect(),
        "Keycloak" => page.lines().map(str::to_owned).collect(),
        _ => {
            let row = page
                .lines()
                .find(|it| it.starts_with(&format!("| {provider} |")))
                .unwrap();
            let cells: Vec<&str> = row.split('|').collect();
            let jwt = cells[2].split('`').map(|it| format!("AUTH_JWT_{it}"));
            jwt.chain([format!(
                "AUTH_ORCHESTRATOR={}",
                cells[3].split('`').nth(1).unwrap()
            )])
            .collect()
        }
    };
    let pairs = lines.iter().filter_map(|it| it.split_once('='));
    let pairs = pairs.filter(|(name, _)| name.starts_with("AUTH_") && *name != "AUTH_OIDC_ISSUER");
    pairs
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

async fn restart_all(fixture: &mut Fixture, settings: Settings) {
    let names = [
        "NAME_CLAIM",
        "ROLES_CLAIM",
        "ROLE_PREFIX",
        "AUDIENCE",
        "CLIENT_IDS",
    ]
    .map(|it| format!("AUTH_JWT_{it}"));
    let unset = names
        .into_iter()
        .chain(["AUTH_ORCHESTRATOR".to_owned()])
        .map(|it| (it, String::new()));
    let settings: Settings = unset.chain(settings).collect();
    for part in fixture::participants_then_order() {
        fixture.restart_with(part, &settings).await;
        fixture.is_healthy(part).await;
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn documented_settings_of_each_provider_keep_two_customers_apart() {
    fixture::run(async {
        let (mut fixture, files, issuer) = access::start("providers").await;
        let sign = |shape: &Value, name: &str| {
            let mut token: Value =
                serde_json::from_str(&shape.to_string().replace('@', name)).unwrap();
            (token["iss"], token["exp"]) = (json!("tercet"), claims("", "")["exp"].clone());
            issuer.sign(&token)
        };
        for (provider, customer, service) in providers() {
            files.write("token", &sign(&service, "@"));
            restart_all(&mut fixture, settings_of(provider)).await;
            let run = async |name, arguments: &str, exit: i32| {
                let (code, output) = fixture
                    .tercet(arguments, &[("TERCET_TOKEN", sign(&customer, name))])
                    .await;
                assert_eq!(code, exit, "{provider}, {name}: {arguments}: {output}");
                output
            };
            let placed = run("ada", "order place --customer= --watch TEA-GREEN-100G=1", 0).await;
            assert!(placed.contains("CONFIRMED"), "{provider}: {placed}");
            let order = latest_order(&fixture).await;
            assert!(run("ada", "order list", 0).await.contains(&order));
            assert!(
                !run("bob", "order list", 0).await.contains(&order),
                "{provider}"
            );
            for verb in ["get", "cancel"] {
                run("bob", &format!("order {verb} {order}"), 3).await;
            }
        }

        fixture
            .restart_with(ORDER, &[("AUTH_JWT_NAME_CLAIM", "client_id")])
            .await;
        fixture.is_healthy(Part::Order(0)).await;
        let shared = [("TERCET_TOKEN", sign(&providers()[6].1, "ada"))];
        let (exit, output) = fixture.tercet("order list", &shared).await;
        assert!(exit == 4 && output.contains("set it to sub"), "{output}");
        fixture.close().await;
    });
}

#[test]
fn customer_neither_stores_a_card_number_nor_sees_a_processor_customer() {
    fixture::run(async {
        let (fixture, _files, issuer) = access::start("secrets").await;
        let run = async |role, arguments: &str| {
            fixture
                .tercet(arguments, &[("TERCET_TOKEN", issuer.token("ada", role))])
                .await
        };
        let place = "order place --customer ada MUG-STONE=1 --card";
        let before = Digest::of(&fixture.pools).await;
        for card in [
            "4242424242424242",
            "4242-4242-4242-4242",
            "cus_ada:pm_4242424242424242",
            "sk_test_42424242",
        ] {
            let (exit, output) = run("customer", &format!("{place} {card}")).await;
            assert!(
                exit == 4 && output.contains("nothing was stored") && !output.contains(card),
                "{output}"
            );
            assert!(!fixture.log_of(ORDER).contains(card));
        }
        assert_eq!(Digest::of(&fixture.pools).await, before);

        let place = format!("{place} cus_ada:pm_card_visa_of_ada --json");
        let mut outputs = vec![run("customer", &place).await.1];
        let order = latest_order(&fixture).await;
        for verb in ["watch", "get", "cancel", "watch"] {
            outputs.push(
                run("customer", &format!("order {verb} {order} --json"))
                    .await
                    .1,
            );
        }
        assert!(outputs[4].contains("CANCELLED_BY_CUSTOMER"), "{outputs:?}");
        outputs.push(run("customer", "order list --json").await.1);
        for output in outputs {
            assert!(
                output.contains("pm_card_visa_of_ada") && !output.contains("cus_"),
                "{output}"
            );
        }
        assert!(
            run("service", &format!("order get {order}"))
                .await
                .1
                .contains("cus_ada:")
        );

        let mut huge = claims("ada", "customer");
        huge["groups"] = json!("g".repeat(50_000));
        let (_, output) = fixture
            .tercet("order list", &[("TERCET_TOKEN", issuer.sign(&huge))])
            .await;
        assert!(
            output.contains("the token is too large") && !output.contains("TLS"),
            "{output}"
        );
        fixture.close().await;
    });
}

#[test]
fn operators_cancellation_is_recorded_as_the_operators() {
    fixture::run(async {
        let fixture = Fixture::start("operator-cancels", |options| options).await;
        let cancel = async |order: &str| {
            let line = format!("order cancel {order} --reason fraud");
            assert_eq!(fixture.tercet(&line, &[("USER", "ann")]).await.0, 0);
        };
        let confirmed = fixture.api.place("pm_card_visa", &[("MUG-STONE", 1)]).await;
        fixture.api.ended(&confirmed.order_id).await;
        cancel(&confirmed.order_id).await;
        let pending = fixture
            .api
            .place("pm_sim_confirm_held", &[("MUG-STONE", 1)])
            .await;
        fixture.charging(&pending).await;
        cancel(&pending.order_id).await;
        fixture.api.release(&pending.payment_id).await;
        for order in [confirmed, pending] {
            let reason = fixture.api.ended(&order.order_id).await.cancel_reason;
            assert_eq!(reason.unwrap().reason, "CANCELLED_BY_OPERATOR");
        }
        fixture.close().await;
    });
}

async fn latest_order(fixture: &Fixture) -> String {
    let latest = sqlx::query_scalar("SELECT id::text FROM orders ORDER BY created_at DESC LIMIT 1");
    latest.fetch_one(&fixture.pools.order).await.unwrap()
}
