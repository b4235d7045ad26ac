//! Stripe's own client library works with the simulator.

use tercet_gateway_sim::settings::WebhookSettings;
use tercet_testbed::local::{built, free_port};
use tokio::process::Command;

use crate::client::Sim;

#[tokio::test]
#[ignore = "needs stripe: make test-all"]
async fn stripe_library_gets_the_expected_responses() {
    let program = built("stripe-client").expect("scripts/setup.sh stripe has built it");
    let receiver = format!("127.0.0.1:{}", free_port());
    let sim = Sim::start_with(WebhookSettings {
        webhook_url: Some(format!("http://{receiver}/")),
        webhook_secret: "whsec_library".to_owned(),
        webhook_faults: Vec::new(),
    })
    .await;
    let url = format!("http://{}", sim.addr);
    let output = Command::new(program)
        .args([url, receiver])
        .output()
        .await
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
}
