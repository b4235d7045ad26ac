//! The settings for TLS, credentials and callers. They are variables only, and the same in every service.

use std::net::SocketAddr;
use std::num::{NonZeroU16, NonZeroU32};

use tercet_connect::{
    Exposed, Insecure, Invalid, Variables, grpc::Credentials, kafka::KafkaSettings, tls::ServerTls,
};

use crate::access::Authenticator;

/// How a service protects its server and connects to Kafka.
#[derive(Debug, Clone, Default)]
pub struct Security {
    /// For the service's Kafka clients.
    pub kafka: KafkaSettings,
    pub(crate) server_tls: Option<ServerTls>,
    pub(crate) authenticator: Option<Authenticator>,
    pub(crate) exposure: Exposure,
    pub(crate) calls_max: Option<NonZeroU16>,
    pub(crate) calls_per_second_max: Option<NonZeroU32>,
}

/// Decides on which addresses a server may listen.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Exposure {
    weakness: Option<Insecure>,
    allowed: Option<Insecure>,
}

impl Default for Exposure {
    fn default() -> Self {
        Self::unauthenticated(None)
    }
}

impl Exposure {
    pub(crate) fn unauthenticated(allowed: Option<Insecure>) -> Self {
        let weakness = Some(Insecure::Unauthenticated);
        Self { weakness, allowed }
    }

    pub(crate) fn check(self, address: SocketAddr) -> Result<(), Exposed> {
        let check = |weakness: Insecure| weakness.check(address, self.allowed);
        self.weakness.map_or(Ok(()), check)
    }
}

fn weakness(tls: Option<&ServerTls>, authenticator: Option<&Authenticator>) -> Option<Insecure> {
    match (tls, authenticator) {
        (Some(_), Some(_)) => None,
        // Without roles, but only the holders of the CA's certificates get in.
        (Some(tls), None) if tls.requires_client_certificate() => None,
        (_, None) => Some(Insecure::Unauthenticated),
        (None, Some(_)) => Some(Insecure::PlaintextTokens),
    }
}

impl Security {
    /// The variables, for `--help`.
    pub const HELP: &str = "\
TLS and credentials (variables only; see `tercet explain connect` and `access`):
  this server     GRPC_TLS_CERT_FILE, GRPC_TLS_KEY_FILE, GRPC_TLS_CLIENT_CA_FILE,
                  GRPC_TLS_REQUIRE_CLIENT_CERT [default: true with a client CA]
  its callers     AUTH_OIDC_ISSUER and AUTH_OIDC_CA_FILE, or AUTH_JWKS_FILE,
                  AUTH_JWT_ISSUER and AUTH_JWT_AUDIENCE [default: tercet], AUTH_JWT_CLIENT_IDS,
                  AUTH_JWT_NAME_CLAIM [default: sub], AUTH_JWT_ROLES_CLAIM [default: roles],
                  AUTH_JWT_CLOCK_SKEW_SECONDS [default: 60], AUTH_JWT_ROLE_PREFIX,
                  AUTH_CERTIFICATE_ROLES, AUTH_ORCHESTRATOR [default: order-service],
                  AUTH_OIDC_CLIENT_CERT_FILE, AUTH_OIDC_CLIENT_KEY_FILE,
                  AUTH_INSECURE [unauthenticated or plaintext-tokens: allows that beyond the loopback]
  limits          GRPC_CALLS_MAX [default: 256], GRPC_CALLS_PER_SECOND_MAX [default: none]
  other services  GRPC_TLS_CA_FILE, GRPC_TLS_CLIENT_CERT_FILE, GRPC_TLS_CLIENT_KEY_FILE, TERCET_TOKEN,
                  TERCET_OAUTH_TOKEN_ENDPOINT_URL, _CLIENT_ID, _CLIENT_SECRET, _SCOPE, _AUDIENCE
  Kafka           KAFKA_SECURITY_PROTOCOL, KAFKA_SASL_MECHANISM, KAFKA_SASL_USERNAME,
                  KAFKA_SASL_PASSWORD, KAFKA_SSL_CA_LOCATION, KAFKA_SSL_CERTIFICATE_LOCATION,
                  KAFKA_SSL_KEY_LOCATION, KAFKA_SSL_KEY_PASSWORD, KAFKA_COMPRESSION_TYPE,
                  KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM [default: https], KAFKA_MESSAGE_MAX_BYTES,
                  KAFKA_SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL, _CLIENT_ID, _CLIENT_SECRET, _SCOPE,
                  _AUDIENCE, KAFKA_SESSION_TIMEOUT_MS, KAFKA_DELIVERY_TIMEOUT_MS,
                  KAFKA_FETCH_WAIT_MS, KAFKA_SOCKET_TIMEOUT_MS,
                  KAFKA_SOCKET_CONNECTION_SETUP_TIMEOUT_MS, TERCET_TAKE_OVER_TOPICS [default: false]
  traces          OTEL_EXPORTER_OTLP_ENDPOINT, _PROTOCOL, _HEADERS, _CERTIFICATE, _CLIENT_CERTIFICATE,
                  _CLIENT_KEY, _INSECURE, _TIMEOUT, OTEL_SERVICE_NAME, OTEL_RESOURCE_ATTRIBUTES,
                  OTEL_TRACES_EXPORTER, OTEL_TRACES_SAMPLER, OTEL_BSP_SCHEDULE_DELAY, OTEL_SDK_DISABLED
  the machine     SSL_CERT_FILE, SSL_CERT_DIR, HTTPS_PROXY, HTTP_PROXY, ALL_PROXY, NO_PROXY
  diagnosis       RUST_LOG [default: info], TERCET_TRIAL_WRITES [default: true]

A secret X can come from the file X_FILE. Rotated files are used without a restart.";

    /// Reads the variables and their files, and returns all problems together.
    pub fn read(variables: &Variables) -> Result<Self, Vec<String>> {
        fn take<T: Default>(read: Result<T, Invalid>, problems: &mut Vec<String>) -> T {
            read.unwrap_or_else(|invalid| {
                // Two parts may read the same variable.
                let problem = invalid.to_string();
                if !problems.contains(&problem) {
                    problems.push(problem);
                }
                T::default()
            })
        }
        let mut problems = Vec::new();
        take(
            Credentials::read(variables, "GRPC_TLS_CA_FILE"),
            &mut problems,
        );
        let kafka = take(KafkaSettings::read(variables), &mut problems);
        let server_tls = take(ServerTls::read(variables, "GRPC_TLS", "h2"), &mut problems);
        let authenticator = take(Authenticator::read(variables), &mut problems);
        let security = Self {
            kafka,
            exposure: Exposure {
                weakness: weakness(server_tls.as_ref(), authenticator.as_ref()),
                allowed: take(Insecure::allowed(variables), &mut problems),
            },
            server_tls,
            authenticator,
            calls_max: take(variables.parse("GRPC_CALLS_MAX"), &mut problems),
            calls_per_second_max: take(variables.parse("GRPC_CALLS_PER_SECOND_MAX"), &mut problems),
        };
        if problems.is_empty() {
            Ok(security)
        } else {
            Err(problems)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variable_that_two_parts_read_is_reported_once() {
        let variables = Variables::default().with("AUTH_INSECURE", Some("true"));
        let problems = Security::read(&variables).err().unwrap();
        assert_eq!(problems.len(), 1, "{problems:?}");
    }
}
