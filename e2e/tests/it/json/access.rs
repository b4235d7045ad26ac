//! Roles, ownership and TLS.

use std::fs;

use reqwest::{Certificate, Client, Identity};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{Answer, Api, answered, basket, restart, send, start};
use crate::{
    connect::{
        files::Files,
        tokens::{Issuer, claims},
    },
    fixture::{self, FINISHES_WITHIN, Fixture, canaries::CUSTOMER},
    recover::scene::books,
};

/// The statuses without a token, for an unknown role, another customer, the order's customer, a service, an operator
/// and the warehouse. 400: the order is not confirmed.
#[rustfmt::skip]
const ROUTES: [(&str, &str, [u16; 7]); 14] = [
    ("GET",  "/v1/products",                          [401, 403, 200, 200, 200, 200, 403]),
    ("GET",  "/v1/orders",                            [401, 403, 200, 200, 200, 200, 403]),
    ("POST", "/v1/orders",                            [401, 403, 403, 200, 200, 200, 403]),
    ("GET",  "/v1/orders/{order_id}",                 [401, 403, 404, 200, 200, 200, 200]),
    ("GET",  "/v1/orders/{order_id}:watch",           [401, 403, 404, 200, 200, 200, 403]),
    ("GET",  "/v1/orders/{order_id}/challenge",       [401, 403, 404, 200, 200, 403, 403]),
    ("POST", "/v1/orders/{order_id}/challenge:check", [401, 403, 404, 200, 200, 200, 403]),
    ("GET",  "/v1/orders:waiting",                    [401, 403, 403, 403, 403, 200, 200]),
    ("POST", "/v1/orders/{order_id}:claim",           [401, 403, 403, 403, 403, 400, 400]),
    ("POST", "/v1/orders/{order_id}:release",         [401, 403, 403, 403, 403, 200, 200]),
    ("POST", "/v1/orders/{order_id}:ship",            [401, 403, 403, 403, 403, 400, 400]),
    ("POST", "/v1/orders/{order_id}:return",          [401, 403, 404, 400, 400, 400, 403]),
    ("POST", "/v1/orders/{order_id}:link",            [401, 403, 403, 403, 400, 400, 403]),
    ("POST", "/v1/orders/{order_id}:cancel",          [401, 403, 404, 200, 200, 200, 403]),
];

/// The role of each column of [`ROUTES`].
const ROLES: [&str; 7] = [
    "",
    "guest",
    "customer",
    "customer",
    "service",
    "operator",
    "warehouse",
];
const NO_TOKEN: usize = 0;
const OTHER_CUSTOMER: usize = 2;
const OWNER: usize = 3;

/// Customers get these routes only with `ORDER_RESTRICT_CUSTOMERS=false`.
const ONLY_FOR_THE_SHOP: [(&str, &str); 2] = [
    ("POST", "/v1/orders"),
    ("POST", "/v1/orders/{order_id}:return"),
];

#[test]
fn every_route_checks_role_owner_and_certificate() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let keys = files.write("jwks", &issuer.jwks());
        let (mut fixture, api) = start(
            "json-access",
            &[
                ("AUTH_JWKS_FILE", &keys),
                ("ORDER_RESTRICT_CUSTOMERS", "false"),
            ],
        )
        .await;
        let document = api.read("/openapi.json").await;
        let paths = document["paths"].as_object().unwrap().values();
        assert_eq!(
            paths.flat_map(|it| it.as_object().unwrap()).count(),
            ROUTES.len()
        );

        let caller = |name, role| Api {
            token: Some(issuer.token(name, role)),
            ..api.clone()
        };
        let (other, owner, shop) = (
            caller("bob", "customer"),
            caller(CUSTOMER, "customer"),
            caller("shop", "service"),
        );
        let warehouse = caller("depot", "warehouse");
        each_pair_of_roles_gets_the_better_status(&shop, &issuer, &[]).await;

        customers_reference_is_not_the_shops(&owner, &shop).await;
        assert_eq!(other.read("/v1/orders").await["orders"], json!([]));
        send(other.get(&format!("/v1/orders?customerId={CUSTOMER}")))
            .await
            .assert_error(403, "PERMISSION_DENIED");
        let mut cheaper = basket();
        cheaper["adjustments"] =
            json!([{"kind": "KIND_DISCOUNT", "name": "Coupon", "amountMinor": -100}]);
        send(owner.place("cheaper", &cheaper))
            .await
            .assert_error(403, "PERMISSION_DENIED");
        let placed = send(shop.place("cheaper", &cheaper)).await.ok();
        fixture.all_ended(FINISHES_WITHIN).await;
        let path = format!(
            "/v1/orders/{}",
            placed["order"]["orderId"].as_str().unwrap()
        );
        assert!(!warehouse.read(&path).await.to_string().contains("pm_card"));
        age_orders(&fixture, 61).await;
        only_the_shop_refunds_after_the_limit(&path, &owner, &shop).await;
        fixture.all_ended(FINISHES_WITHIN).await;

        certificate_gives_the_role(&mut fixture, &api, &files).await;
        fixture.close().await;
    });
}

#[test]
fn restricted_customer_only_reads_watches_authenticates_and_cancels() {
    fixture::run(async {
        let files = Files::new();
        let issuer = Issuer::es256();
        let keys = files.write("jwks", &issuer.jwks());
        let variables = [("AUTH_JWKS_FILE", keys.as_str())];
        let (fixture, api) = start("json-restricted", &variables).await;
        let shop = Api {
            token: Some(issuer.token("shop", "service")),
            ..api
        };
        each_pair_of_roles_gets_the_better_status(&shop, &issuer, &ONLY_FOR_THE_SHOP).await;
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.close().await;
    });
}

async fn age_orders(fixture: &Fixture, minutes: i32) {
    let age = "UPDATE orders SET created_at = now() - make_interval(mins => $1)";
    let aged = sqlx::query(age).bind(minutes).execute(&fixture.pools.order);
    aged.await.unwrap();
}

#[test]
fn by_default_customer_cannot_order_and_cancels_for_an_hour() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let keys = files.write("jwks", &issuer.jwks());
        let (fixture, api) = start("json-customer", &[("AUTH_JWKS_FILE", &keys)]).await;
        let [owner, shop] = [(CUSTOMER, "customer"), ("shop", "service")].map(|(name, role)| Api {
            token: Some(issuer.token(name, role)),
            ..api.clone()
        });
        send(owner.place("own", &basket()))
            .await
            .assert_error(403, "PERMISSION_DENIED");
        let placed = send(shop.place("shop", &basket())).await.ok();
        let id = placed["order"]["orderId"].as_str().unwrap();
        let refunded = async || {
            fixture.all_ended(FINISHES_WITHIN).await;
            let payments = books(&fixture).await.payments;
            let refunds = payments.values().map(|account| account.refunded() > 0);
            refunds.collect::<Vec<_>>()
        };
        assert_eq!(refunded().await, [false]);

        let cancel = || call(&owner, "POST", "/v1/orders/{order_id}:cancel", id);
        age_orders(&fixture, 61).await;
        cancel().await.assert_error(400, "CANCEL_TOO_LATE");
        assert_eq!(refunded().await, [false]);
        age_orders(&fixture, 30).await;
        cancel().await.ok();
        assert_eq!(refunded().await, [true]);
        fixture.close().await;
    });
}

#[test]
fn order_repeated_under_another_name_is_charged_once() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let (mut fixture, api) = start("json-renamed", &[]).await;
        let placed = async |api: &Api, order: &Value| {
            let placed = answered(|| api.place("cart-7", order)).await.ok();
            placed["order"]["orderId"].clone()
        };
        let first = placed(&api, &basket()).await;
        let keys = files.write("jwks", &issuer.jwks());
        restart(&mut fixture, &[("AUTH_JWKS_FILE", &keys)]).await;
        let caller = |name| Api {
            token: Some(issuer.token(name, "service")),
            ..api.clone()
        };
        for name in ["shop", "shop", "id-of-shop"] {
            assert_eq!(placed(&caller(name), &basket()).await, first);
        }
        let mut other = basket();
        other["customerId"] = json!("bob");
        assert_ne!(placed(&caller("kiosk"), &other).await, first);
        fixture.all_ended(FINISHES_WITHIN).await;
        assert_eq!(books(&fixture).await.payments.len(), 2);
        fixture.close().await;
    });
}

#[test]
fn second_packer_is_refused_and_the_first_can_repeat() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let keys = files.write("jwks", &issuer.jwks());
        let (fixture, api) = start("json-packers", &[("AUTH_JWKS_FILE", &keys)]).await;
        let caller = |name, role| Api {
            token: Some(issuer.token(name, role)),
            ..api.clone()
        };
        let placed = send(caller("shop", "service").place("k", &basket()))
            .await
            .ok();
        let id = placed["order"]["orderId"].as_str().unwrap();
        fixture.all_ended(FINISHES_WITHIN).await;
        for (name, role, packer, action, is_accepted) in [
            ("north", "warehouse", "", "claim", true),
            ("south", "warehouse", "", "claim", false),
            ("south", "warehouse", "north", "claim", false),
            ("south", "warehouse", "", "release", false),
            ("north", "warehouse", "", "claim", true),
            ("north", "warehouse", "", "release", true),
            ("south", "warehouse", "station-1", "claim", true),
            ("south", "warehouse", "station-2", "claim", false),
            ("north", "warehouse", "", "release", false),
            ("south", "warehouse", "station-1", "claim", true),
            ("ann", "operator", "", "claim", false),
            ("ann", "operator", "", "release", true),
            ("north", "warehouse", "", "claim", true),
        ] {
            let path = format!("/v1/orders/{id}:{action}");
            let request = caller(name, role).request(http::Method::POST, &path);
            let answer = send(request.json(&json!({ "packer": packer }))).await;
            if is_accepted {
                assert_eq!(answer.ok()["order"]["claimed"], action == "claim");
            } else {
                answer.assert_error(400, "ORDER_CLAIMED");
            }
        }
        fixture.close().await;
    });
}

/// Two roles together may do what one of them may do alone, and no more. A role that is paired with itself checks
/// its own column.
async fn each_pair_of_roles_gets_the_better_status(
    shop: &Api,
    issuer: &Issuer,
    denied_to_customers: &[(&str, &str)],
) {
    let with_token = (1..ROLES.len())
        .flat_map(|first| (first..ROLES.len()).map(move |second| [first, second]))
        .filter(|pair| *pair != [OTHER_CUSTOMER, OWNER]);
    for pair in with_token.chain([[NO_TOKEN; 2]]) {
        let name = if pair.contains(&OWNER) {
            CUSTOMER
        } else {
            "bob"
        };
        let roles = pair.map(|column| ROLES[column]);
        let mut claims = claims(name, "");
        claims["roles"] = json!(roles);
        let caller = Api {
            token: (pair != [NO_TOKEN; 2]).then(|| issuer.sign(&claims)),
            ..shop.clone()
        };
        let id = shop.challenged().await;
        // HTTP libraries encode the colon. Each role meets each spelling in one of its pairs.
        let colon = [":", "%3A", "%3a"][(pair[0] + pair[1]) % 3];
        for (method, path, mut statuses) in ROUTES {
            if denied_to_customers.contains(&(method, path)) {
                statuses[OTHER_CUSTOMER..=OWNER].fill(403);
            }
            let alone = pair.map(|column| statuses[column]).into_iter();
            // 403 allows least. With 404 the role may call the route, but not for this order.
            let better = alone.max_by_key(|&status| (status != 403, status != 404));
            let expected = better.unwrap();
            let path = path.replace(':', colon);
            let answer = call(&caller, method, &path, &id).await;
            assert_eq!(
                answer.status, expected,
                "{name} as {roles:?}: {method} {path}"
            );
        }
        call(shop, "POST", "/v1/orders/{order_id}:cancel", &id)
            .await
            .ok();
    }
}

async fn call(caller: &Api, method: &str, path: &str, order_id: &str) -> Answer {
    let url = path.replace("{order_id}", order_id);
    let mut request = caller.request(method.parse().unwrap(), &url);
    if (method, path) == ("POST", "/v1/orders") {
        request = request.json(&basket());
    } else if path.ends_with("return") {
        request = request.json(&json!({"lines": basket()["lines"]}));
    }
    send(request.header("Idempotency-Key", Uuid::now_v7().to_string())).await
}

async fn customers_reference_is_not_the_shops(owner: &Api, shop: &Api) {
    let mut order = basket();
    order["reference"] = json!("A-1001");
    for (caller, key) in [(owner, "by-customer"), (shop, "by-shop")] {
        send(caller.place(key, &order)).await.ok();
    }
    let found = async |caller: &Api| -> Value {
        let page = caller.read("/v1/orders?reference=A-1001").await;
        let orders = page["orders"].as_array().unwrap().iter();
        orders.map(|order| order["reference"].clone()).collect()
    };
    assert_eq!(found(shop).await, json!(["A-1001"]));
    assert_eq!(found(owner).await, json!(["A-1001", "customer:A-1001"]));
}

async fn only_the_shop_refunds_after_the_limit(path: &str, owner: &Api, shop: &Api) {
    let post = |api: &Api, action, body| {
        send(
            api.request(http::Method::POST, &format!("{path}:{action}"))
                .header("Idempotency-Key", "late")
                .json(&body),
        )
    };
    let lines = json!({"lines": basket()["lines"]});
    post(owner, "cancel", json!({}))
        .await
        .assert_error(400, "CANCEL_TOO_LATE");
    post(owner, "return", lines.clone())
        .await
        .assert_error(400, "CANCEL_TOO_LATE");
    post(owner, "return", json!({"refundShipping": true}))
        .await
        .assert_error(403, "PERMISSION_DENIED");
    let mut stated = lines.clone();
    stated["amountMinor"] = json!(0);
    post(owner, "return", stated)
        .await
        .assert_error(403, "PERMISSION_DENIED");
    let mut free = basket();
    free["replacesOrderId"] = json!(path.strip_prefix("/v1/orders/").unwrap());
    send(owner.place("free", &free))
        .await
        .assert_error(403, "PERMISSION_DENIED");
    post(shop, "return", lines).await.ok();
}

async fn certificate_gives_the_role(fixture: &mut Fixture, api: &Api, files: &Files) {
    let (server, ca) = (files.pem("server"), files.pem("ca"));
    let variables = [
        ("GRPC_TLS_CERT_FILE", &*server),
        ("GRPC_TLS_KEY_FILE", &server),
        ("GRPC_TLS_CLIENT_CA_FILE", &ca),
        ("AUTH_CERTIFICATE_ROLES", "shop=service"),
    ];
    restart(fixture, &variables).await;
    for (certificate, expected) in [
        (Some(files.client("shop")), Some(200)),
        (Some(files.client("stranger")), Some(401)),
        (Some(files.pem("foreign")), None),
        (None, None),
    ] {
        let ca = Certificate::from_pem(&fs::read(&ca).unwrap()).unwrap();
        let mut client = Client::builder().no_proxy().tls_certs_only([ca]);
        if let Some(path) = &certificate {
            client = client.identity(Identity::from_pem(&fs::read(path).unwrap()).unwrap());
        }
        let request = client
            .build()
            .unwrap()
            .get(format!("https://{}/v1/orders", api.address));
        let answer = request.send().await.map(|it| it.status().as_u16());
        assert_eq!(
            answer.as_ref().ok(),
            expected.as_ref(),
            "{certificate:?}: {answer:?}"
        );
    }
    api.get("/openapi.json").send().await.unwrap_err();
}
