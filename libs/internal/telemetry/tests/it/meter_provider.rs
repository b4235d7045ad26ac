//! Who sets the global meter provider.

use opentelemetry::global;
use opentelemetry_sdk::metrics::SdkMeterProvider;
use prometheus::{Registry, TextEncoder};
use tercet_telemetry::{
    LogFormat, init,
    metrics::{Counter, render},
};

use crate::program::run_as;

#[test]
fn only_init_replaces_the_provider_of_the_application() {
    let ran = run_as("meter_provider::with_own_provider", &[]);
    assert!(ran.stdout.contains("1 passed"), "{}", ran.stdout);
}

#[test]
fn first_metric_installs_a_provider_if_none_is_set() {
    let ran = run_as("meter_provider::without_provider", &[]);
    assert!(ran.stdout.contains("1 passed"), "{}", ran.stdout);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a program that other tests start"]
async fn with_own_provider() {
    let own = Registry::new();
    let exporter = opentelemetry_prometheus::exporter().with_registry(own.clone());
    let provider = SdkMeterProvider::builder().with_reader(exporter.build().unwrap());
    global::set_meter_provider(provider.build());

    Counter::new("sagas", "Sagas").add(1, &[]);
    render().unwrap();
    global::meter("app")
        .u64_counter("loans")
        .build()
        .add(1, &[]);
    let text = TextEncoder::new().encode_to_string(&own.gather()).unwrap();
    assert!(text.contains("loans_total") && text.contains("sagas_total"));

    let _guard = init("app", "app-1", LogFormat::Json).unwrap();
    Counter::new("steps", "Steps").add(1, &[]);
    assert!(render().unwrap().0.contains("steps_total"));
}

#[test]
#[ignore = "a program that other tests start"]
fn without_provider() {
    Counter::new("sagas", "Sagas").add(1, &[]);
    assert!(render().unwrap().0.contains("sagas_total"));
}
