//! Where spans are sent: the variables `OTEL_EXPORTER_OTLP_*`.

use http::{HeaderMap, HeaderName, HeaderValue};
use percent_encoding::percent_decode_str;
use tercet_connect::{
    File, Invalid, Variables,
    http::is_internal,
    tls::{ClientTls, Names},
};
use url::Url;

use super::InitError;

/// The name of the variable for traces if that is set, otherwise of the one for all signals.
macro_rules! name {
    ($variables:expr, $what:literal) => {{
        let of_traces = concat!("OTEL_EXPORTER_OTLP_TRACES_", $what);
        if $variables.get(of_traces).is_some() || $variables.secret_file(of_traces).is_some() {
            of_traces
        } else {
            concat!("OTEL_EXPORTER_OTLP_", $what)
        }
    }};
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Grpc,
    Http,
}

#[derive(Debug, Clone)]
pub(super) struct Collector {
    pub(super) protocol: Protocol,
    pub(super) url: Url,
    pub(super) tls: ClientTls,
    pub(super) timeout: std::time::Duration,
    variables: Variables,
}

impl Collector {
    /// `None` if the variables do not enable the export of spans.
    pub(super) fn read(variables: &Variables) -> Result<Option<Self>, InitError> {
        let address = name!(variables, "ENDPOINT");
        let exporter = variables.get("OTEL_TRACES_EXPORTER");
        // By the specification, an invalid boolean is false.
        let is_off = variables.flag("OTEL_SDK_DISABLED") == Ok(Some(true))
            || exporter.is_some_and(|it| it.eq_ignore_ascii_case("none"));
        let Some(endpoint) = variables.get(address).filter(|_| !is_off) else {
            return Ok(None);
        };
        let protocol = match variables.get(name!(variables, "PROTOCOL")) {
            None | Some("grpc") => Protocol::Grpc,
            Some("http/protobuf") => Protocol::Http,
            Some(other) => return Err(InitError::Protocol(other.to_owned())),
        };
        let names = Names {
            address,
            ca: name!(variables, "CERTIFICATE"),
            certificate: name!(variables, "CLIENT_CERTIFICATE"),
            key: name!(variables, "CLIENT_KEY"),
        };
        let tls = ClientTls::read(variables, names)?;
        let mut url = url(endpoint, variables, &tls)?;
        if protocol == Protocol::Http && !address.contains("TRACES") {
            url.set_path(&format!("{}/v1/traces", url.path().trim_end_matches('/')));
        }
        let timeout_ms = variables.parse(name!(variables, "TIMEOUT")).ok().flatten();
        let timeout = std::time::Duration::from_millis(timeout_ms.unwrap_or(10_000));
        Ok(Some(Self {
            protocol,
            url,
            tls,
            timeout,
            variables: variables.clone(),
        }))
    }

    /// The files that may be rotated.
    pub(super) fn files(&self) -> Vec<File> {
        let mut files = self.tls.files();
        files.extend(self.variables.secret_file(name!(self.variables, "HEADERS")));
        files
    }

    /// The present headers: `name=value`, separated by commas, with values percent-encoded.
    pub(super) fn headers(&self) -> Result<HeaderMap, Invalid> {
        let variable = name!(self.variables, "HEADERS");
        let text = self.variables.read_secret(variable)?.unwrap_or_default();
        let header = |pair: &str| {
            let (name, value) = pair.split_once('=')?;
            let value: Vec<u8> = percent_decode_str(value.trim()).collect();
            Some((
                HeaderName::try_from(name.trim()).ok()?,
                HeaderValue::try_from(value).ok()?,
            ))
        };
        let pairs = text.split([',', '\n']).filter(|it| !it.trim().is_empty());
        let headers: Option<HeaderMap> = pairs.map(header).collect();
        headers.ok_or_else(|| Invalid::new(variable, "must be name=value, separated by commas"))
    }
}

/// Without a scheme, only an internal host that gets no credentials is spoken to in clear text.
fn url(endpoint: &str, variables: &Variables, tls: &ClientTls) -> Result<Url, Invalid> {
    let parse = |text: &str| {
        let url = Url::parse(text)
            .ok()
            .filter(|it| matches!(it.scheme(), "http" | "https"));
        url.ok_or_else(|| {
            Invalid::new(
                tls.names().address,
                "must be host:port, http://host:port or https://host:port",
            )
        })
    };
    if endpoint.contains("://") {
        return parse(endpoint);
    }
    let clear_text = parse(&format!("http://{endpoint}"))?;
    let has_credentials = !tls.files().is_empty()
        || variables
            .read_secret(name!(variables, "HEADERS"))?
            .is_some();
    let is_insecure = variables.flag(name!(variables, "INSECURE"))?;
    if is_insecure.unwrap_or(!has_credentials && clear_text.host_str().is_some_and(is_internal)) {
        Ok(clear_text)
    } else {
        parse(&format!("https://{endpoint}"))
    }
}

#[cfg(test)]
mod tests {
    use super::{Collector, InitError};

    const ENDPOINT: (&str, &str) = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://localhost:4317");

    fn with(variables: &[(&str, &str)]) -> Result<bool, InitError> {
        Ok(Collector::read(&variables.iter().copied().collect())?.is_some())
    }

    #[test]
    fn address_without_scheme_uses_tls_unless_it_is_internal() {
        for (endpoint, other, url) in [
            ("jaeger:4317", ("", ""), "http://jaeger:4317/"),
            (
                "jaeger:4318",
                ("PROTOCOL", "http/protobuf"),
                "http://jaeger:4318/v1/traces",
            ),
            (
                "jaeger:4317",
                ("HEADERS", "token=x"),
                "https://jaeger:4317/",
            ),
            ("otlp.example.com", ("", ""), "https://otlp.example.com/"),
            (
                "otlp.example.com:4317",
                ("INSECURE", "yes"),
                "http://otlp.example.com:4317/",
            ),
        ] {
            let variables = [("ENDPOINT", endpoint), other]
                .map(|(name, it)| (format!("OTEL_EXPORTER_OTLP_{name}"), it));
            let collector = Collector::read(&variables.into_iter().collect());
            assert_eq!(collector.unwrap().unwrap().url.as_str(), url);
        }
    }

    #[test]
    fn spans_are_exported_only_to_a_configured_endpoint() {
        assert!(!with(&[]).unwrap());
        assert!(with(&[ENDPOINT]).unwrap());
        assert!(with(&[("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", ENDPOINT.1)]).unwrap());
    }

    #[test]
    fn export_can_be_disabled() {
        assert!(!with(&[ENDPOINT, ("OTEL_SDK_DISABLED", "TRUE")]).unwrap());
        assert!(with(&[ENDPOINT, ("OTEL_SDK_DISABLED", "false")]).unwrap());
        assert!(!with(&[ENDPOINT, ("OTEL_TRACES_EXPORTER", "none")]).unwrap());
    }

    #[test]
    fn an_unsupported_protocol_is_an_error() {
        let protocol = |value| ("OTEL_EXPORTER_OTLP_PROTOCOL", value);
        assert!(with(&[ENDPOINT, protocol("grpc")]).unwrap());
        let refused = with(&[ENDPOINT, protocol("http/json")]);
        assert!(
            matches!(refused, Err(InitError::Protocol(_))),
            "{refused:?}"
        );
        assert!(!with(&[protocol("http/json")]).unwrap());
    }
}
