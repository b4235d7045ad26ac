//! Other web sites cannot use the port through a browser, and programs can.

use http::Method;
use uuid::Uuid;

use super::{Answer, Api, restart, send, start};
use crate::{
    connect::{files::Files, tokens::Issuer},
    fixture,
};

type Headers = &'static [(&'static str, &'static str)];

const OTHER: (&str, &str) = ("origin", "https://other.example");
const CROSS_SITE: (&str, &str) = ("sec-fetch-site", "cross-site");
const TEXT: (&str, &str) = ("content-type", "text/plain");
const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");

#[rustfmt::skip]
const FROM_OTHER_SITES: [Headers; 8] = [
    &[OTHER, CROSS_SITE, TEXT],
    &[OTHER, CROSS_SITE, FORM],
    &[OTHER, CROSS_SITE],
    &[OTHER, TEXT],
    &[OTHER, ("content-type", "text/plain; application/json")],
    &[OTHER, TEXT, ("authorization", "Basic YTpi")],
    &[("origin", "null"), TEXT],
    &[("origin", "http://localhost:3000"), ("sec-fetch-site", "same-site")],
];

#[rustfmt::skip]
const ALLOWED: [Headers; 6] = [
    // curl, without and with a body.
    &[],
    &[FORM],
    // A page that the same proxy serves, and one that the setting lists.
    &[("origin", "https://api.shop.example"), ("sec-fetch-site", "same-origin")],
    &[("origin", "https://shop.example"), CROSS_SITE, TEXT],
    // A proxy has answered the preflight.
    &[OTHER, CROSS_SITE, ("content-type", "application/json; charset=utf-8")],
    &[OTHER, CROSS_SITE, ("authorization", "Bearer token")],
];

#[test]
fn json_port_refuses_other_sites_and_admits_programs() {
    fixture::run(async {
        let origins = [("ORDER_HTTP_CORS_ORIGINS", "https://shop.example")];
        let (fixture, api) = start("json-cross-site", &origins).await;
        for headers in FROM_OTHER_SITES {
            let answer = claim(&api, headers).await;
            assert_eq!(answer.status, 403, "{headers:?}");
            answer.assert_error(403, "PERMISSION_DENIED");
        }
        for headers in ALLOWED {
            let answer = claim(&api, headers).await;
            assert_eq!(
                answer.body["error"]["reason"], "ORDER_NOT_FOUND",
                "{headers:?}"
            );
        }
        fixture.close().await;
    });
}

#[test]
fn json_port_without_tokens_serves_only_known_hosts() {
    fixture::run(async {
        let (mut fixture, api) = start("json-hosts", &[]).await;
        // After DNS rebinding, a page can add a proxy's headers to its requests.
        let list = |host: &str| {
            let request = api.get("/v1/orders").header("host", host);
            request.header("x-forwarded-host", "localhost")
        };
        let statuses = async || {
            let mut statuses = Vec::new();
            for host in ["localhost:8081", &api.address, "shop:8081", "other.example"] {
                statuses.push(send(list(host)).await.status);
            }
            statuses
        };
        assert_eq!(statuses().await, [200, 200, 421, 421]);
        send(list("shop"))
            .await
            .assert_error(421, "PERMISSION_DENIED");
        restart(&mut fixture, &[("ORDER_HTTP_HOSTS", "shop,")]).await;
        assert_eq!(statuses().await, [200, 200, 200, 421]);

        let files = Files::new();
        let keys = files.write("jwks", &Issuer::es256().jwks());
        restart(&mut fixture, &[("AUTH_JWKS_FILE", &keys)]).await;
        assert_eq!(statuses().await, [401, 401, 401, 421]);
        restart(&mut fixture, &[("ORDER_HTTP_HOSTS", "")]).await;
        assert_eq!(statuses().await, [401; 4]);
        restart(&mut fixture, &[("AUTH_JWKS_FILE", "")]).await;
        fixture.close().await;
    });
}

/// Claims an order that does not exist, so a request that passes the guard is not found.
async fn claim(api: &Api, headers: Headers) -> Answer {
    let path = format!("/v1/orders/{}:claim", Uuid::now_v7());
    let mut request = api.request(Method::POST, &path);
    for &(name, value) in headers {
        request = request.header(name, value);
    }
    send(request).await
}
