//! The clients that generators make of `/openapi.json`. `e2e/clients` has a program for each.

use axum::{
    Router,
    body::Bytes,
    http::{HeaderMap, Method, Uri, header},
};
use serde_json::Value;
use tokio::{net::TcpListener, process::Command, task::JoinSet};

use super::{Api, start};
use crate::{fixture, layers::root, recover::scene::books};

const LANGUAGES: [&str; 4] = ["go", "java", "python", "typescript"];

#[test]
#[ignore = "needs clients: make test-all"]
fn generated_clients_place_an_order_and_accept_new_fields() {
    fixture::run(async {
        let (fixture, api) = start("clients", &[]).await;
        let (url, _server) = later_release(api.clone()).await;
        for language in LANGUAGES {
            let folder = tempfile::tempdir().unwrap();
            let mut run = Command::new(root().join("e2e/clients/run.sh"));
            let output = run.args([language, &url]).arg(folder.path()).output();
            let output = output.await.unwrap();
            let errors = String::from_utf8_lossy(&output.stderr);
            assert_eq!(
                String::from_utf8_lossy(&output.stdout).trim(),
                "STATE_CONFIRMED 1900 1 INVALID_REQUEST",
                "{language}: {errors}"
            );
        }
        let (records, list) = (books(&fixture).await, api.read("/v1/orders").await);
        let orders = list["orders"].as_array().unwrap().iter();
        let payments = orders.map(|it| it["paymentId"].as_str().unwrap().parse().unwrap());
        let captured: Vec<_> = payments.map(|id| records.of(id).captured()).collect();
        assert_eq!(captured, [1_900; LANGUAGES.len()]);
        fixture.close().await;
    });
}

/// A proxy that adds a field to every object of a response, as a later release may.
async fn later_release(api: Api) -> (String, JoinSet<()>) {
    let forward = async move |method: Method, uri: Uri, headers: HeaderMap, body: Bytes| {
        let request = api.request(method, &uri.to_string()).headers(headers);
        let response = request.body(body).send().await.unwrap();
        let kind = response.headers()[header::CONTENT_TYPE].clone();
        let (status, mut text) = (response.status(), response.text().await.unwrap());
        if let (Ok(mut json), true) = (serde_json::from_str(&text), uri != "/openapi.json") {
            add_field(&mut json);
            text = json.to_string();
        }
        (status, [(header::CONTENT_TYPE, kind)], text)
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (mut server, router) = (JoinSet::new(), Router::new().fallback(forward));
    server.spawn(async { axum::serve(listener, router).await.unwrap() });
    (url, server)
}

fn add_field(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(add_field),
        Value::Object(fields) => {
            fields.values_mut().for_each(add_field);
            fields.insert("addedLater".to_owned(), "new".into());
        }
        _ => {}
    }
}
