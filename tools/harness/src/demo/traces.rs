//! Where the demo's traces go: to a Jaeger of its own, to the collector that the environment names, or nowhere.

use std::time::Duration;

use tercet_connect::Variables;
use tercet_testbed::local::LocalJaeger;

use crate::stack::{Part, StackOptions};

pub(super) const JAEGER_URL: &str = "TERCET_JAEGER_URL";
const ENDPOINTS: [&str; 2] = [
    "OTEL_EXPORTER_OTLP_ENDPOINT",
    "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT",
];

/// A process that is killed loses the spans that it has not exported. With the default of five seconds, those would be
/// nearly all of the demo's.
const EXPORT_EVERY: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) enum Traces {
    Jaeger(LocalJaeger),
    /// The services inherit its variables.
    GivenCollector,
    Off,
}

impl Traces {
    pub(super) fn from_env() -> Self {
        let variables = Variables::from_env();
        if ENDPOINTS.iter().any(|name| variables.get(name).is_some()) {
            Self::GivenCollector
        } else {
            Self::Off
        }
    }

    /// The URL of Jaeger's web page.
    pub(super) fn page(&self) -> Option<String> {
        match self {
            Self::Jaeger(jaeger) => Some(jaeger.query_url().to_owned()),
            Self::GivenCollector => {
                let given = Variables::from_env().get(JAEGER_URL).map(str::to_owned);
                Some(given.unwrap_or_else(|| format!("http://localhost:{}", super::ports::JAEGER)))
            }
            Self::Off => None,
        }
    }

    pub(super) fn configure(&self, mut options: StackOptions) -> StackOptions {
        let every = EXPORT_EVERY.as_millis().to_string();
        let mut variables = vec![("OTEL_BSP_SCHEDULE_DELAY", every.as_str())];
        if let Self::Jaeger(jaeger) = self {
            variables.extend(ENDPOINTS.map(|name| (name, jaeger.otlp_url())));
            variables.push(("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "grpc"));
        }
        for part in Part::services(options.order_instances).chain([Part::Gateway]) {
            for (name, value) in &variables {
                options = options.with_variable(part, name, value);
            }
        }
        options
    }

    /// Gives the services time to export the spans that have ended. OTLP has no call that asks a collector for them.
    pub(super) async fn wait_for_export(&self) {
        if !matches!(self, Self::Off) {
            tokio::time::sleep(10 * EXPORT_EVERY).await;
        }
    }
}
