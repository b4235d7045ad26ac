use crate::program::{CALLER_TRACE, run, run_as};

#[test]
fn a_line_has_its_trace_and_the_fields_of_its_spans() {
    let ran = run(&[]);
    assert!(ran.succeeded, "{}", ran.stdout);
    let line = ran.line_with_message("sent");
    assert_eq!(line["level"], "INFO");
    assert_eq!(line["quantity"], 3);
    assert_eq!(line["span"], "step");
    assert_eq!(line["tercet.order.id"], "o-1");
    assert_eq!(line["tercet.saga.step"], "reserve-stock");
    assert_eq!(line["trace_id"], CALLER_TRACE);
    assert_eq!(line["span_id"].as_str().unwrap().len(), 16);
    assert!(line.get("otel.kind").is_none(), "{line}");
    assert!(line["timestamp"].as_str().unwrap().ends_with('Z'), "{line}");
}

#[test]
fn a_field_of_the_event_overrides_that_of_the_span() {
    let ran = run(&[]);
    let line = ran.line_with_message("retried");
    assert_eq!(line["tercet.saga.step"], "its own");
    let text = ran.stdout.lines().find(|it| it.contains("retried"));
    assert_eq!(text.unwrap().matches("tercet.saga.step").count(), 1);
}

#[test]
fn the_log_filter_does_not_filter_spans() {
    let ran = run(&[("RUST_LOG", "warn")]);
    assert!(ran.lines().iter().all(|it| it["message"] != "sent"));
    let line = ran.line_with_message("retried");
    assert_eq!(line["tercet.order.id"], "o-1");
    assert_eq!(line["trace_id"], CALLER_TRACE);
    assert!(ran.stdout.contains(&format!("sent 00-{CALLER_TRACE}-")));
}

#[test]
fn an_invalid_log_filter_is_an_error() {
    let ran = run(&[("RUST_LOG", "tercet=loud=very")]);
    assert!(!ran.succeeded, "{}", ran.stdout);
}

#[test]
fn the_text_format_has_no_control_characters() {
    let ran = run_as("program::pretty", &[]);
    let line = ran.stdout.lines().find(|it| it.contains("retried"));
    let line = line.unwrap_or_else(|| panic!("{}", ran.stdout));
    assert!(line.contains("tercet.order.id=\"o-1\""), "{line}");
    assert!(
        line.ends_with(&format!(" trace_id={CALLER_TRACE}")),
        "{line}"
    );
    assert!(!line.contains('\u{1b}'), "{line}");
}

#[test]
fn metrics_name_the_service_instance() {
    let ran = run(&[(
        "OTEL_RESOURCE_ATTRIBUTES",
        "deployment.environment.name=test",
    )]);
    let build = "tercet_build_info{service_name=\"order-service\",version=\"";
    assert!(ran.stdout.contains(build), "{}", ran.stdout);
    let target = ran.stdout.lines().find(|it| it.starts_with("target_info{"));
    let target = target.unwrap_or_else(|| panic!("{}", ran.stdout));
    for attribute in [
        "deployment_environment_name=\"test\"",
        "service_instance_id=\"order-1\"",
        "service_name=\"order-service\"",
        "service_namespace=\"tercet\"",
        "telemetry_sdk_language=\"rust\"",
    ] {
        assert!(target.contains(attribute), "{attribute} in {target}");
    }
}

#[test]
fn a_panic_is_one_line_with_the_fields_of_its_spans() {
    let line = run_as("program::panics", &[]).line_with_message("thread panicked");
    assert_eq!(line["error"], "two\nlines");
    assert_eq!(line["tercet.order.id"], "o-1");
}
