//! Other web sites cannot use the port through a browser, and programs can.

use http::Method;
use uuid::Uuid;

use super::{Answer, Api, restart, send, start};
use crate::fixture;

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
const ALLOWED: [Headers; 8] = [
    // curl, without and with a body.
    &[],
    &[FORM],
    // In a cluster, and behind a proxy.
    &[("host", "tercet-order.shop.svc:8081")],
    &[("host", "api.shop.example"), ("x-forwarded-for", "192.0.2.1")],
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
        let (mut fixture, api) = start("json-cross-site", &origins).await;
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

        restart(&mut fixture, &[("ORDER_HTTP_HOSTS", "order-service,")]).await;
        let list = |host: &str| api.get("/v1/orders").header("host", host);
        for host in ["order-service:8081", "localhost:8081", api.address.as_str()] {
            send(list(host)).await.ok();
        }
        // After DNS rebinding, a page can add a proxy's headers to its requests.
        let rebound = list("other.example:8081").header("x-forwarded-host", "localhost");
        send(rebound).await.assert_error(421, "PERMISSION_DENIED");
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
