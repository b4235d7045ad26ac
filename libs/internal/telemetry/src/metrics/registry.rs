use std::sync::{LazyLock, Once, OnceLock};

use opentelemetry::global;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::metrics::SdkMeterProvider;
use prometheus::{Encoder, Registry, TextEncoder};

/// For `target_info`. Not set in tests of libraries.
static RESOURCE: OnceLock<Resource> = OnceLock::new();

static REGISTRY: LazyLock<Registry> = LazyLock::new(Registry::new);

/// Exports to [`REGISTRY`].
static PROVIDER: LazyLock<Option<SdkMeterProvider>> = LazyLock::new(|| {
    let exporter = opentelemetry_prometheus::exporter()
        .with_registry(REGISTRY.clone())
        .scope_info_enabled(false) // there is one scope only
        .build()
        .inspect_err(|error| tracing::error!(%error, "cannot set up metrics"))
        .ok()?;
    let resource = RESOURCE.get().cloned();
    let provider = SdkMeterProvider::builder()
        .with_reader(exporter)
        .with_resource(resource.unwrap_or_else(|| Resource::builder().build()));
    Some(provider.build())
});

/// The registry behind `/metrics`. Other collectors can be registered, too.
pub fn registry() -> &'static Registry {
    install_if_unset();
    &REGISTRY
}

/// All metrics in Prometheus' text format, and their content type.
///
/// # Errors
/// A registered collector returns metrics that the format does not allow.
pub fn render() -> Result<(String, String), prometheus::Error> {
    let encoder = TextEncoder::new();
    let mut text = Vec::new();
    encoder.encode(&registry().gather(), &mut text)?;
    Ok((
        String::from_utf8_lossy(&text).into_owned(),
        encoder.format_type().to_owned(),
    ))
}

/// Replaces the global provider. The resource for `target_info` has no effect after the first use of an instrument.
pub(crate) fn install(resource: &Resource) {
    RESOURCE.get_or_init(|| resource.clone());
    set_global_provider();
}

/// Instruments bind to the provider that is installed when they are first used.
pub(super) fn install_if_unset() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        // OpenTelemetry has no way to ask whether a provider is set. Its no-op is zero-sized, and a real one has state.
        if size_of_val(&*global::meter_provider()) == 0 {
            set_global_provider();
        }
    });
}

fn set_global_provider() {
    if let Some(provider) = PROVIDER.clone() {
        global::set_meter_provider(provider);
    }
}
