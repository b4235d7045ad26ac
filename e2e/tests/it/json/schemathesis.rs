//! Requests that are generated from `/openapi.json`. `e2e/schemathesis` has the settings.

use http::Method;
use tercet_testbed::local::built;
use tokio::process::Command;

use super::{SKU, send, start};
use crate::{
    fixture::{self, FINISHES_WITHIN, print_line},
    layers::root,
};

#[test]
#[ignore = "needs schemathesis: make test-all"]
fn generated_requests_get_the_documented_responses() {
    fixture::run(async {
        let (fixture, api) = start("schemathesis", &[]).await;
        let (challenged, finished) = (
            api.challenged().await,
            fixture.api.place("pm_card_visa", &[(SKU, 1)]).await,
        );
        let (settings, folder) = (
            root().join("e2e/schemathesis"),
            tempfile::tempdir().unwrap(),
        );
        let output =
            Command::new(built("schemathesis-python").expect("scripts/setup.sh schemathesis"))
                .args(["-B", "-m", "schemathesis.cli", "--config-file"])
                .arg(settings.join("schemathesis.toml"))
                .args(["run", &format!("{}/openapi.json", api.url)])
                .env("PYTHONPATH", &settings)
                .envs([
                    ("SKU", SKU),
                    ("CHALLENGED", &challenged),
                    ("FINISHED", &finished.order_id),
                ])
                .current_dir(&folder)
                .kill_on_drop(true)
                .output()
                .await
                .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success(), "{text}");
        let orders = api.read("/v1/orders?pageSize=200").await["orders"]
            .as_array()
            .unwrap()
            .len();
        assert!(orders > 10, "too few requests were valid: {text}");
        print_line(&format!("{text}{orders} orders"));
        let cancel = api.request(Method::POST, &format!("/v1/orders/{challenged}:cancel"));
        send(cancel.header("Idempotency-Key", "last")).await.ok();
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.close().await;
    });
}
