//! The console behind a reverse proxy: under a path prefix, and with TLS that either of them ends.

use std::collections::BTreeSet;

use reqwest::{Certificate, Response, Url};
use tercet_harness::stack::Part;
use uuid::Uuid;

use super::{Console, for_an_outage, http, pages::scene};
use crate::{
    connect::{files::Files, tokens::Issuer},
    fixture::{self, Fixture},
};

const PREFIX: &str = "/ops/tercet";
const HSTS: &str = "strict-transport-security";

fn header<'a>(response: &'a Response, name: &str) -> &'a str {
    let value = response.headers().get(name);
    value.map_or("", |it| it.to_str().unwrap())
}

fn values(html: &str, attribute: &str) -> Vec<String> {
    let start = format!(" {attribute}=\"");
    let values = html.split(&start).skip(1);
    let values = values.map(|it| it.split('"').next().unwrap());
    let unescape = |it: &str| it.replace("&#x2f;", "/").replace("&amp;", "&");
    values.map(unescape).collect()
}

async fn post(url: &str, path: &str, form: &[(&str, &str)]) -> Response {
    let request = http().post(format!("{url}{PREFIX}{path}"));
    super::confirm(request.header("origin", url).form(form)).await
}

/// Follows every link, asset and redirect. Returns the paths, without the prefix, of those and of all forms.
async fn crawl(mut pending: Vec<Url>) -> BTreeSet<String> {
    let (mut visited, mut paths) = (BTreeSet::new(), BTreeSet::new());
    while let Some(mut url) = pending.pop() {
        url.set_fragment(None);
        if !visited.insert(url.clone()) {
            continue;
        }
        let response = http().get(url.clone()).send().await.unwrap();
        let (status, location) = (response.status(), header(&response, "location").to_owned());
        // The id in a link to the search may belong to nothing.
        let is_expected = status.as_u16() < 400 || url.path().ends_with("/search");
        assert!(is_expected, "{url}: {status}");
        let html = response.text().await.unwrap();
        let links = [values(&html, "href"), values(&html, "src"), vec![location]].concat();
        let forms = values(&html, "action");
        for link in links.iter().chain(&forms) {
            let target = url.join(link).unwrap();
            if link.contains("/trace/") {
                continue;
            }
            let path = target.path().strip_prefix(PREFIX);
            let path = path.filter(|it| it.starts_with('/') && target.origin() == url.origin());
            paths.insert(
                path.unwrap_or_else(|| panic!("{url} leads to {link}"))
                    .to_owned(),
            );
            pending.extend(links.contains(link).then_some(target));
        }
    }
    paths
}

#[test]
#[ignore = "slow: make test-all"]
fn every_page_leads_only_to_pages_under_the_prefix() {
    fixture::run(async {
        let mut fixture = Fixture::start("console-prefix", for_an_outage).await;
        let scene = scene(&mut fixture).await;
        let console = Console::start(&fixture, &[("CONSOLE_PATH_PREFIX", PREFIX.into())]).await;
        let (url, id) = (&console.url, Uuid::now_v7().to_string());
        let job = [("action", "ACTION_REDRIVE"), ("limit", "9")];
        let adjust = [
            ("id", "MUG-STONE"),
            ("value", "1"),
            ("actor", "bob"),
            ("reason", "found"),
            ("request_id", &id),
        ];
        let order = scene["confirmed"].as_str().unwrap();
        let mut starts = vec![format!("{PREFIX}/"), format!("{PREFIX}/search?q={order}")];
        starts.push(format!("{PREFIX}/sagas/{order}"));
        for (path, form) in [("/bulk-jobs", &job[..]), ("/actions/adjust-stock", &adjust)] {
            let response = post(url, path, form).await;
            assert_eq!(response.status(), 303, "{path}");
            starts.push(header(&response, "location").to_owned());
        }

        let starts = starts
            .iter()
            .map(|it| format!("{url}{it}").parse().unwrap());
        let paths = crawl(starts.collect()).await;
        let source = include_str!("../../../../tools/console/src/server.rs");
        let routes = source.split(".route(").skip(1);
        let routes = routes.filter_map(|it| it.trim_start().strip_prefix('"')?.split('"').next());
        // Only the demo has the playground. The shop's pages link to a saga's order, not to its page.
        let unlinked = ["/playground", "/sagas/{id}"];
        for route in routes.filter(|it| !it.starts_with("/sign-") && !unlinked.contains(it)) {
            let is_reached = match route.split_once('{') {
                Some((start, _)) => paths.iter().any(|it| it.starts_with(start)),
                None => paths.contains(route),
            };
            assert!(is_reached, "{route} was not reached: {paths:?}");
        }
        drop(console);
        // Not audited: the scene has made-up rows.
        fixture.remove().await;
    });
}

#[test]
fn sign_in_stays_under_the_prefix_and_tls_sends_hsts() {
    fixture::run(async {
        let (files, issuer) = (Files::new(), Issuer::es256());
        let keys = files.write("jwks", &issuer.jwks());
        let fixture = Fixture::start("console-proxy", |options| {
            options.with_variable(Part::Order(0), "AUTH_JWKS_FILE", &keys)
        })
        .await;
        let console = Console::start(&fixture, &[("CONSOLE_PATH_PREFIX", PREFIX.into())]).await;
        let url = &console.url;
        let get = |path: &str| http().get(format!("{url}{path}"));
        for (path, status, location) in [
            ("/", 307, "/ops/tercet/"),
            ("/healthz", 200, ""),
            ("/ops/tercet/readyz", 200, ""),
            ("/ops/tercet", 401, ""),
            ("/orders", 404, ""),
            ("/ops/tercetorders", 404, ""),
        ] {
            let response = get(path).send().await.unwrap();
            let answer = (response.status().as_u16(), header(&response, "location"));
            assert_eq!(answer, (status, location), "{path}");
        }

        let wanted = format!("{PREFIX}/sagas?stuck=on");
        let form = get(&wanted).send().await.unwrap().text().await.unwrap();
        assert!(values(&form, "action").contains(&format!("{PREFIX}/sign-in")));
        let next = values(form.split_once("name=\"next\"").unwrap().1, "value");
        let token = issuer.token("ann", "operator");
        let signed_in = post(url, "/sign-in", &[("token", &token), ("next", &next[0])]).await;
        assert_eq!(header(&signed_in, "location"), wanted);
        let (cookie, rest) = header(&signed_in, "set-cookie").split_once(';').unwrap();
        assert!(rest.contains(&format!("Path={PREFIX};")), "{rest}");
        let page = get(&wanted).header("cookie", cookie).send().await.unwrap();
        assert_eq!(page.status(), 200);
        let signed_out = post(url, "/sign-out", &[]).await;
        assert_eq!(header(&signed_out, "location"), format!("{PREFIX}/"));

        for (name, value, is_https) in [
            ("x-forwarded-proto", "http", false),
            ("x-forwarded-proto", "HTTPS, http", true),
            ("forwarded", "for=192.0.2.1;proto=http", false),
            (
                "forwarded",
                "for=192.0.2.1; proto=\"https\", proto=http",
                true,
            ),
        ] {
            let response = get(&wanted).header(name, value).send().await.unwrap();
            assert_eq!(response.headers().contains_key(HSTS), is_https, "{value}");
        }
        drop(console);
        assert_own_tls_sends_hsts(&fixture, &files).await;
        fixture.close().await;
    });
}

async fn assert_own_tls_sends_hsts(fixture: &Fixture, files: &Files) {
    let tls = ["CONSOLE_TLS_CERT_FILE", "CONSOLE_TLS_KEY_FILE"].map(|it| (it, files.pem("server")));
    let console = Console::start(fixture, &tls).await;
    let ca = Certificate::from_pem(&std::fs::read(files.pem("ca")).unwrap()).unwrap();
    let client = reqwest::Client::builder().no_proxy().tls_certs_only([ca]);
    let request = (client.build().unwrap()).get(console.url.replace("http:", "https:"));
    let response = request.send().await.unwrap();
    assert_eq!(header(&response, HSTS), "max-age=31536000");
}

#[test]
fn proxy_may_name_the_host_in_http2() {
    fixture::run(async {
        let fixture = Fixture::start("console-h2c", |options| options).await;
        let console = Console::start(&fixture, &[]).await;
        let socket = tokio::net::TcpStream::connect(console.url.replace("http://", "")).await;
        let (mut client, connection) = h2::client::handshake(socket.unwrap()).await.unwrap();
        let mut tasks = tokio::task::JoinSet::new();
        tasks.spawn(connection);
        for (url, status) in [(&*console.url, 200), ("http://other.example", 421)] {
            let request = ::http::Request::get(format!("{url}/sagas"))
                .body(())
                .unwrap();
            client = client.ready().await.unwrap();
            let (response, _) = client.send_request(request, true).unwrap();
            assert_eq!(response.await.unwrap().status(), status, "{url}");
        }
        fixture.close().await;
    });
}
