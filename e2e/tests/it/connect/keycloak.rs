//! The example of docs/operate/access.md, with a real Keycloak.

use serde_json::{Value, json};
use tercet_testbed::local::LocalKeycloak;

use super::{files::Files, scene::ORDER};
use crate::fixture::{self, Fixture};

#[test]
#[ignore = "needs keycloak: make test-all"]
fn keycloak_provides_keys_and_tokens_across_a_key_rotation() {
    fixture::run(async {
        let keycloak = LocalKeycloak::start("shop", &realm().to_string())
            .await
            .unwrap();
        let files = Files::new();
        files.write("client-secret", "sesame");
        let example = files.example_in(
            "operate/access.md",
            "An identity provider",
            &[
                ("https://id.example.com", keycloak.url()),
                ("SERVICE_ACCOUNT_ID", "id-of-order-service"),
            ],
        );
        let (servers, _) = example.split_at(3);
        let fixture = Fixture::start("keycloak", |mut options| {
            for part in fixture::participants_then_order() {
                for (name, value) in if part == ORDER { &example } else { servers } {
                    options = options.with_variable(part, name, value);
                }
            }
            options
        })
        .await;
        let run = async |client: &str, secret: &str, arguments: &str, exit: i32, words: &str| {
            let variables = [
                ("AUTH_OIDC_ISSUER", servers[0].1.as_str()),
                ("TERCET_OAUTH_CLIENT_ID", client),
                ("TERCET_OAUTH_CLIENT_SECRET", secret),
            ];
            let (code, output) = fixture.tercet(arguments, &variables).await;
            assert!(
                code == exit && output.contains(words),
                "{client}: {arguments}: {code}: {output}"
            );
        };
        let place = "order place --customer id-of-ada --watch MUG-STONE=1";
        run("ada", "sesame", place, 4, "ORDER_RESTRICT_CUSTOMERS").await;
        run("ops", "sesame", place, 0, "CONFIRMED").await;
        run("ada", "sesame", "order list", 0, "CONFIRMED").await;
        run("ada", "sesame", "saga list", 4, "needs the role operator").await;
        run("ops", "sesame", "stock list", 0, "MUG-STONE").await;
        run(
            "ops",
            "wrong",
            "stock list",
            4,
            "check TERCET_OAUTH_CLIENT_ID and",
        )
        .await;
        run("unmapped", "sesame", "stock list", 4, "AUTH_JWT_").await;

        add_signing_key(keycloak.url()).await;
        run("ops", "sesame", place, 0, "CONFIRMED").await;
        fixture.close().await;
    });
}

/// A client for each role, and one without the audience mapper.
fn realm() -> Value {
    let callers = [
        ("order-service", "service"),
        ("ops", "operator"),
        ("ada", "customer"),
        ("unmapped", "other"),
    ];
    let clients = callers.map(|(id, _)| {
        let audience = json!({ "name": "audience", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
            "config": { "included.custom.audience": "tercet", "access.token.claim": "true" } });
        let mappers = if id == "unmapped" { vec![] } else { vec![audience] };
        json!({ "clientId": id, "secret": "sesame", "serviceAccountsEnabled": true, "standardFlowEnabled": false,
            "protocolMappers": mappers })
    });
    let mut users = callers.map(|(id, role)| {
        json!({ "id": format!("id-of-{id}"), "username": format!("service-account-{id}"), "enabled": true,
            "serviceAccountClientId": id, "realmRoles": [role] })
    });
    users[1]["clientRoles"] = json!({ "realm-management": ["manage-realm"] });
    let roles = callers.map(|(_, role)| json!({ "name": role }));
    json!({ "realm": "shop", "enabled": true, "roles": { "realm": roles }, "clients": clients, "users": users })
}

/// Keycloak signs all further tokens with it.
async fn add_signing_key(url: &str) {
    let http = tercet_connect::http::clear_text()
        .no_proxy()
        .build()
        .unwrap();
    let token = async || {
        let request = http.post(format!("{url}/realms/shop/protocol/openid-connect/token"));
        let request = request
            .basic_auth("ops", Some("sesame"))
            .form(&[("grant_type", "client_credentials")]);
        let response: Value = request.send().await.unwrap().json().await.unwrap();
        response["access_token"].as_str().unwrap().to_owned()
    };
    let key = json!({ "name": "next", "providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider",
        "config": { "priority": ["200"] } });
    let before = token().await;
    let request = http.post(format!("{url}/admin/realms/shop/components"));
    let response = request.bearer_auth(&before).json(&key).send().await;
    response.unwrap().error_for_status().unwrap();
    let key_id = |token: &str| jsonwebtoken::decode_header(token).unwrap().kid;
    assert_ne!(key_id(&before), key_id(&token().await));
}
