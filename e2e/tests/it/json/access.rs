//! Roles, ownership and TLS.

use std::fs;

use reqwest::{Certificate, Client, Identity};
use serde_json::json;
use uuid::Uuid;

use super::{Api, basket, restart, send, start};
use crate::{
    connect::{files::Files, tokens::Issuer},
    fixture::{self, FINISHES_WITHIN, Fixture, canaries::CUSTOMER},
};

/// The statuses without a token, for an unknown role, another customer, the order's customer, a service, an operator
/// and the warehouse. 400: the order is not confirmed.
#[rustfmt::skip]
const ROUTES: [(&str, &str, [u16; 7]); 13] = [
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
    ("POST", "/v1/orders/{order_id}:cancel",          [401, 403, 404, 200, 200, 200, 403]),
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
                ("ORDER_CUSTOMER_CANCEL_HOURS", "0"),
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
        let (guest, operator) = (caller("eve", "guest"), caller("ann", "operator"));
        let warehouse = caller("depot", "warehouse");
        let id = owner.challenged().await;
        for (method, path, expected) in ROUTES {
            let mut statuses = Vec::new();
            for caller in [&api, &guest, &other, &owner, &shop, &operator, &warehouse] {
                let mut request =
                    caller.request(method.parse().unwrap(), &path.replace("{order_id}", &id));
                if (method, path) == ("POST", "/v1/orders") {
                    request = request.json(&basket());
                } else if path.ends_with(":return") {
                    request = request.json(&json!({"lines": basket()["lines"]}));
                }
                statuses.push(
                    send(request.header("Idempotency-Key", Uuid::now_v7().to_string()))
                        .await
                        .status,
                );
            }
            assert_eq!(statuses, expected, "{method} {path}");
        }

        assert!(owner.read("/v1/orders").await.to_string().contains(&id));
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
        only_the_shop_refunds_after_the_limit(&path, &owner, &shop).await;
        fixture.all_ended(FINISHES_WITHIN).await;

        certificate_gives_the_role(&mut fixture, &api, &files).await;
        fixture.close().await;
    });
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
