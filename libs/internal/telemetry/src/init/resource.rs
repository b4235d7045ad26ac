use opentelemetry::KeyValue;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::resource::TelemetryResourceDetector;
use percent_encoding::percent_decode_str;

use super::NAMESPACE;

/// All of Tercet's crates have the same version.
pub(super) const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The Dockerfile sets this while it compiles Compose's quick image. It is no setting of a running program.
pub(super) const IS_UNOPTIMISED: bool = option_env!("TERCET_UNOPTIMISED").is_some();

/// The attributes of this process. `OTEL_RESOURCE_ATTRIBUTES` overrides them, `OTEL_SERVICE_NAME` both.
pub(super) fn of(
    service: &'static str,
    instance_id: &str,
    variable: impl Fn(&str) -> Option<String>,
) -> Resource {
    let ours = [
        KeyValue::new("service.name", service),
        KeyValue::new("service.namespace", NAMESPACE),
        KeyValue::new("service.version", VERSION),
        KeyValue::new("service.instance.id", instance_id.to_owned()),
    ];
    let given = variable("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default();
    let builder = Resource::builder_empty()
        .with_detector(Box::new(TelemetryResourceDetector))
        .with_attributes(ours)
        .with_attributes(given.split(',').filter_map(attribute));
    match variable("OTEL_SERVICE_NAME") {
        Some(name) => builder.with_service_name(name).build(),
        None => builder.build(),
    }
}

/// Reads `name=value`. The specification has both percent-encoded, which the SDK's own detector does not decode.
fn attribute(pair: &str) -> Option<KeyValue> {
    let decode = |text: &str| {
        percent_decode_str(text.trim())
            .decode_utf8_lossy()
            .into_owned()
    };
    let (name, value) = pair.split_once('=')?;
    Some(KeyValue::new(decode(name), decode(value)))
}

#[cfg(test)]
mod tests {
    use opentelemetry::Key;

    use super::of;

    #[test]
    fn otel_service_name_overrides_the_default() {
        let name = |resource: opentelemetry_sdk::Resource| {
            resource.get(&Key::new("service.name")).unwrap().to_string()
        };
        assert_eq!(name(of("order-service", "a", |_| None)), "order-service");
        let given = |name: &str| (name == "OTEL_SERVICE_NAME").then(|| "orders".to_owned());
        assert_eq!(name(of("order-service", "a", given)), "orders");
    }

    #[test]
    fn given_attributes_are_percent_decoded() {
        let attributes = "team=order%20desk%2C%20EU, load=100% ,broken,";
        let given =
            |name: &str| (name == "OTEL_RESOURCE_ATTRIBUTES").then(|| attributes.to_owned());
        let resource = of("order-service", "a", given);
        let value = |name| resource.get(&Key::new(name)).unwrap().to_string();
        assert_eq!(["team", "load"].map(value), ["order desk, EU", "100%"]);
    }
}
