//! A real collector with TLS and a token, by gRPC and by HTTP.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use tercet_harness::stack::Part::{Inventory, Payment};
use tercet_testbed::{
    eventually,
    local::{LocalJaeger, free_port},
};

use super::{
    files::{Files, WRONG},
    scene::ORDER,
};
use crate::fixture::{self, Fixture, SOON};

const FAILED: &str = "trace export failed";
const RESUMED: &str = "trace export resumed";

#[test]
#[ignore = "needs jaeger: make test-all"]
fn certificates_and_token_work_or_are_logged_once() {
    fixture::run(async {
        let files = Files::new();
        let (jaeger, receivers) = start(&files).await;
        let mut fixture = Fixture::start("otlp", |options| options).await;
        let token = |password| {
            let token = BASE64_STANDARD.encode(format!("tercet:{password}"));
            files.write("otlp-headers", &format!("authorization=Basic%20{token}"))
        };
        token("wrong");
        let quickly = ("OTEL_BSP_SCHEDULE_DELAY".to_owned(), "100".to_owned());
        let checks = ["CERTIFICATE", "ENDPOINT", "ENDPOINT"];
        let wrong = WRONG
            .into_iter()
            .zip(checks)
            .map(|((name, words), check)| (name, format!("{words} OTEL_EXPORTER_OTLP_{check}")));
        for (name, words) in wrong.chain([("server", "OTEL_EXPORTER_OTLP_HEADERS".to_owned())]) {
            let [grpc, http] = &receivers[name];
            for (part, address, protocol) in
                [(Inventory, grpc, "grpc"), (Payment, http, "http/protobuf")]
            {
                let mut variables = files.example(
                    "Traces",
                    &[("otlp.example.com", address), ("http/protobuf", protocol)],
                );
                variables.push(quickly.clone());
                fixture.restart_with(part, &variables).await;
            }
            fixture.confirms_an_order().await;
            for part in [Inventory, Payment] {
                fixture.logs(part, &words).await;
            }
        }
        let without_scheme = jaeger.otlp_url().replace("http://", "");
        fixture
            .restart_with(
                ORDER,
                &[
                    ("OTEL_EXPORTER_OTLP_ENDPOINT".to_owned(), without_scheme),
                    quickly,
                ],
            )
            .await;
        fixture.confirms_an_order().await;

        token("sesame");
        eventually("Jaeger has the spans of all services", SOON, async || {
            fixture.confirms_an_order().await;
            let services = reqwest::get(format!("{}/api/v3/services", jaeger.query_url()))
                .await
                .ok()?;
            (services.text().await.ok()?.matches("-service").count() == 3).then_some(())
        })
        .await;
        outage_has_two_log_lines(&fixture).await;
        fixture.close().await;
    });
}

async fn outage_has_two_log_lines(fixture: &Fixture) {
    for part in [Inventory, Payment] {
        fixture.logs(part, RESUMED).await;
        let log = fixture.log_of(part);
        let lines: Vec<_> = log
            .lines()
            .filter(|it| it.contains("export") || it.contains("Export"))
            .collect();
        assert!(
            matches!(lines[..], [first, _resumed] if first.contains(FAILED)),
            "{lines:#?}"
        );
    }
}

/// A Jaeger with a further receiver for each certificate. Returns their gRPC and HTTP addresses.
async fn start(files: &Files) -> (LocalJaeger, BTreeMap<&'static str, [String; 2]>) {
    let names = WRONG.map(|(name, _)| name).into_iter().chain(["server"]);
    let receivers: BTreeMap<_, _> = names
        .map(|name| (name, [(); 2].map(|()| format!("127.0.0.1:{}", free_port()))))
        .collect();
    let adjust = |settings: String| {
        let mut settings: Value = serde_yaml_ng::from_str(&settings).unwrap();
        let add = |list: &mut Value, name: &str| list.as_array_mut().unwrap().push(name.into());
        settings["extensions"]["basicauth"] = json!({ "htpasswd": { "inline": "tercet:sesame" } });
        add(&mut settings["service"]["extensions"], "basicauth");
        for (name, addresses) in &receivers {
            let tls = json!({ "cert_file": files.pem(name), "key_file": files.pem(name) });
            let [grpc, http] = addresses.each_ref().map(|it| json!({ "endpoint": it, "tls": tls, "auth": { "authenticator": "basicauth" } }));
            let name = format!("otlp/{name}");
            settings["receivers"][&name] = json!({ "protocols": { "grpc": grpc, "http": http } });
            add(
                &mut settings["service"]["pipelines"]["traces"]["receivers"],
                &name,
            );
        }
        settings.to_string()
    };
    (LocalJaeger::start_with(adjust).await.unwrap(), receivers)
}
