//! Who can use the console: no other site, and with authentication on nobody without a token of their own.

use reqwest::{RequestBuilder, StatusCode};
use serde_json::json;
use tercet_harness::stack::Part;
use tercet_testbed::eventually;
use uuid::Uuid;

use super::{Console, browser, http};
use crate::{
    connect::{files::Files, tokens::Issuer},
    fixture::{self, Fixture, SOON, program},
};

const ADJUSTMENTS: &str = "SELECT concat_ws(': ', actor, reason) FROM audit_entries ORDER BY id";

impl Console {
    /// The form that adds one mug.
    fn adjust(&self, reason: &str, request_id: Uuid) -> RequestBuilder {
        let request_id = request_id.to_string();
        let form = [
            ("id", "MUG-STONE"),
            ("value", "1"),
            ("actor", "bob"),
            ("reason", reason),
            ("request_id", &request_id),
        ];
        http()
            .post(format!("{}/actions/adjust-stock", self.url))
            .form(&form)
    }
}

async fn status(request: RequestBuilder) -> StatusCode {
    request.send().await.unwrap().status()
}

async fn confirmed(request: RequestBuilder) -> StatusCode {
    super::confirm(request).await.status()
}

async fn adjustments(fixture: &Fixture) -> Vec<String> {
    sqlx::query_scalar(ADJUSTMENTS)
        .fetch_all(&fixture.pools.inventory)
        .await
        .unwrap()
}

#[test]
fn only_complete_forms_of_its_own_pages_change_anything() {
    fixture::run(async {
        let fixture = Fixture::start("console-guards", |options| options).await;
        let mut console =
            Console::start(&fixture, &[("CONSOLE_HOSTS", "console.test".to_owned())]).await;
        let (url, id) = (console.url.clone(), Uuid::now_v7());
        for (headers, expected) in [
            (&[][..], 403),
            (&[("origin", "null")], 403),
            (&[("origin", "http://127.0.0.1:1")], 403),
            (&[("origin", &url), ("sec-fetch-site", "same-site")], 403),
            (
                &[
                    ("host", "other.test"),
                    ("origin", "http://other.test"),
                    ("sec-fetch-site", "same-origin"),
                ],
                421,
            ),
        ] {
            let with = |request: RequestBuilder, (name, value): &(&str, &str)| {
                request.header(*name, *value)
            };
            let request = headers.iter().fold(console.adjust("forged", id), with);
            assert_eq!(status(request).await, expected, "{headers:?}");
        }
        let own = |reason: &str| console.adjust(reason, id).header("origin", &url);
        assert_eq!(confirmed(own(" ")).await, 400);
        assert_eq!(confirmed(own("a\0")).await, 422);
        assert_eq!(status(own("without a preview")).await, 422);
        assert_eq!(status(own(&"x".repeat(99_000))).await, 413);
        for (host, expected) in [("other.test", 421), ("console.test:80", 200)] {
            assert_eq!(
                status(http().get(&url).header("host", host)).await,
                expected
            );
        }
        let preview = format!(
            "{url}/actions/adjust-stock?id=MUG-STONE&value=1&actor=a&reason=b&request_id={id}"
        );
        let preview = http().get(preview).send().await.unwrap();
        let policy = preview.headers()["content-security-policy"]
            .to_str()
            .unwrap();
        assert!(
            policy.starts_with("default-src 'none'; script-src 'self';"),
            "{policy}"
        );
        assert_eq!(adjustments(&fixture).await, [""; 0]);

        for _ in 0..2 {
            assert_eq!(
                confirmed(console.adjust("found", id).header("origin", &url)).await,
                303
            );
        }
        assert_eq!(adjustments(&fixture).await, ["bob: found"]);

        let is_healthy = async || {
            let mut check = tokio::process::Command::new(program("tercet"));
            check
                .args(["console", "healthcheck"])
                .env("CONSOLE_ADDR", url.trim_start_matches("http://"));
            check.output().await.unwrap().status.success()
        };
        assert!(is_healthy().await);
        assert!(console.process.terminate(SOON).await.unwrap().success());
        assert!(!is_healthy().await);
        fixture.close().await;
    });
}

#[test]
fn console_beyond_the_loopback_opens_no_service_unless_allowed() {
    fixture::run(async {
        let fixture = Fixture::start("console-exposed", |options| options).await;
        let (exit, output) = fixture
            .tercet("console", &[("CONSOLE_ADDR", "0.0.0.0:0")])
            .await;
        assert!(exit != 0 && output.contains("AUTH_INSECURE"), "{output}");

        let choice = |value: &str| ("AUTH_INSECURE", value.to_owned());
        let only_sagas = ("TERCET_SAGAS_URL", fixture.stack.url(Part::Order(0)));
        for more in [None, Some(only_sagas)] {
            let variables: Vec<_> = more
                .into_iter()
                .chain([choice("plaintext-tokens")])
                .collect();
            let console = Console::start(&fixture, &variables).await;
            let url = &console.url;
            let sagas = || http().get(format!("{url}/sagas"));
            let adjust = || {
                console
                    .adjust("refused", Uuid::now_v7())
                    .header("origin", url)
            };
            let sign_in = http().post(format!("{url}/sign-in")).header("origin", url);
            for request in [
                sagas(),
                sagas().bearer_auth("made-up"),
                adjust(),
                adjust().bearer_auth("made-up"),
                sign_in.form(&[("token", "made-up")]),
            ] {
                assert_eq!(status(request).await, 401, "{variables:?}");
            }
        }

        let console = Console::start(&fixture, &[choice("unauthenticated")]).await;
        let adjust = console.adjust("allowed", Uuid::now_v7());
        assert_eq!(confirmed(adjust.header("origin", &console.url)).await, 303);
        assert_eq!(adjustments(&fixture).await, ["bob: allowed"]);
        drop(console);
        fixture.close().await;
    });
}

#[test]
fn console_beyond_the_loopback_admits_an_operators_token() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let (fixture, _) = start_with_authentication(&files, &issuer).await;
        let token = issuer.token("ann", "operator");
        let only_sagas = ("TERCET_SAGAS_URL", fixture.stack.url(Part::Order(0)));
        for more in [None, Some(only_sagas)] {
            let choice = ("AUTH_INSECURE", "plaintext-tokens".to_owned());
            let variables: Vec<_> = more.into_iter().chain([choice]).collect();
            let console = Console::start(&fixture, &variables).await;
            let url = &console.url;
            let sagas = || http().get(format!("{url}/sagas"));
            assert_eq!(status(sagas().bearer_auth(&token)).await, 200);
            let other_form = sagas().header("authorization", format!("bearer  {token}"));
            assert_eq!(status(other_form).await, 200);
            let customer = issuer.token("ada", "customer");
            assert_eq!(status(sagas().bearer_auth(customer)).await, 401);

            let sign_in = http().post(format!("{url}/sign-in")).header("origin", url);
            let signed_in = sign_in.form(&[("token", &token)]).send().await.unwrap();
            let cookie = signed_in.headers()["set-cookie"].to_str().unwrap();
            let (cookie, _) = cookie.split_once(';').unwrap();
            assert_eq!(status(sagas().header("cookie", cookie)).await, 200);
        }
        fixture.close().await;
    });
}

#[test]
fn visitor_never_gets_the_credentials_of_the_console() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let (fixture, console) = start_with_authentication(&files, &issuer).await;
        let (url, token) = (&console.url, issuer.token("ann", "operator"));
        let adjust = |reason| console.adjust(reason, Uuid::now_v7()).header("origin", url);
        let stock = || http().get(format!("{url}/stock"));

        eventually("inventory-service answers", SOON, async || {
            (status(stock().bearer_auth(&token)).await == 200).then_some(())
        })
        .await;
        assert_eq!(status(stock()).await, 401);
        assert_eq!(status(stock().bearer_auth("a\tb")).await, 401);
        assert_eq!(status(adjust("nobody")).await, 401);
        assert_eq!(
            status(adjust("a shop").bearer_auth(issuer.token("shop", "service"))).await,
            403
        );
        assert_eq!(
            confirmed(adjust("by a proxy").bearer_auth(&token)).await,
            303
        );

        let post = |path| http().post(format!("{url}/{path}")).header("origin", url);
        assert_eq!(status(post("sign-in").form(&[("token", "\n")])).await, 401);
        let signed_in = post("sign-in")
            .form(&[("token", &token)])
            .send()
            .await
            .unwrap();
        let cookie = signed_in.headers()["set-cookie"].to_str().unwrap();
        assert!(
            cookie.contains("HttpOnly") && !cookie.contains(&token),
            "{cookie}"
        );
        let (cookie, _) = cookie.split_once(';').unwrap();
        assert_eq!(
            confirmed(adjust("signed in").header("cookie", cookie)).await,
            303
        );
        assert_eq!(status(post("sign-out").header("cookie", cookie)).await, 303);
        assert_eq!(
            status(adjust("signed out").header("cookie", cookie)).await,
            401
        );

        assert_eq!(
            adjustments(&fixture).await,
            ["ann: by a proxy", "ann: signed in"]
        );
        drop(console);
        fixture.close().await;
    });
}

#[test]
#[ignore = "needs browser: make test-all"]
fn operator_signs_in_with_a_token_in_chromium() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let (fixture, console) = start_with_authentication(&files, &issuer).await;
        let token = issuer.token("ann", "operator");
        eventually("inventory-service answers", SOON, async || {
            let stock = http().get(format!("{}/stock", console.url));
            (status(stock.bearer_auth(&token)).await == 200).then_some(())
        })
        .await;
        let scene = json!({ "token": token, "customer_token": issuer.token("ada", "customer"), "reason": "in Chromium" });
        console.browse(&browser(), "sign_in.js", scene).await;
        assert_eq!(adjustments(&fixture).await, ["ann: in Chromium"]);
        drop(console);
        fixture.close().await;
    });
}

async fn start_with_authentication(files: &Files, issuer: &Issuer) -> (Fixture, Console) {
    let (keys, certificate) = (files.write("jwks", &issuer.jwks()), files.client("console"));
    let fixture = Fixture::start("console-tokens", |options| {
        let tls = [
            ("GRPC_TLS_CERT_FILE", files.pem("server")),
            ("GRPC_TLS_KEY_FILE", files.pem("server")),
            ("GRPC_TLS_CLIENT_CA_FILE", files.pem("ca")),
            ("AUTH_CERTIFICATE_ROLES", "console=operator".to_owned()),
        ];
        let options = tls.iter().fold(options, |it, (name, value)| {
            it.with_variable(Part::Inventory, name, value)
        });
        fixture::services().into_iter().fold(options, |it, part| {
            it.with_variable(part, "AUTH_JWKS_FILE", &keys)
        })
    })
    .await;
    // Both of its own credentials have the role operator.
    let variables = [
        (
            "TERCET_INVENTORY_URL",
            fixture
                .stack
                .url(Part::Inventory)
                .replace("http:", "https:"),
        ),
        ("GRPC_TLS_CA_FILE", files.pem("ca")),
        ("GRPC_TLS_CLIENT_CERT_FILE", certificate.clone()),
        ("GRPC_TLS_CLIENT_KEY_FILE", certificate),
        ("TERCET_TOKEN", issuer.token("root", "operator")),
    ];
    let console = Console::start(&fixture, &variables).await;
    (fixture, console)
}
