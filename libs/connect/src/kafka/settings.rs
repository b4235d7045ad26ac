//! From variables to librdkafka's properties.

use std::{sync::Arc, time::Duration};

use rdkafka::{ClientConfig, config::RDKafkaLogLevel, producer::BaseProducer};

use super::{
    Tokens,
    timeouts::{SETUP, SOCKET, Timeouts},
};
use crate::{Invalid, NO_TLS, Reloading, Variables, oidc::ClientCredentials};

pub(super) const PROTOCOL: &str = "KAFKA_SECURITY_PROTOCOL";
pub(super) const MECHANISM: &str = "KAFKA_SASL_MECHANISM";
pub(super) const USERNAME: &str = "KAFKA_SASL_USERNAME";
pub(super) const PASSWORD: &str = "KAFKA_SASL_PASSWORD";
pub(super) const CA: &str = "KAFKA_SSL_CA_LOCATION";
pub(super) const CERTIFICATE: &str = "KAFKA_SSL_CERTIFICATE_LOCATION";
pub(super) const KEY: &str = "KAFKA_SSL_KEY_LOCATION";
pub(super) const CLIENT_ID: &str = "KAFKA_SASL_OAUTHBEARER_CLIENT_ID";
const TOKEN_ENDPOINT: &str = "KAFKA_SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL";
const KEY_PASSWORD: &str = "KAFKA_SSL_KEY_PASSWORD";
const HOST_CHECK: &str = "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM";
const COMPRESSION: &str = "KAFKA_COMPRESSION_TYPE";
const MESSAGE_MAX: &str = "KAFKA_MESSAGE_MAX_BYTES";

const OAUTHBEARER: &str = "OAUTHBEARER";
const FILES: [&str; 3] = [CA, CERTIFICATE, KEY];
const SECRETS: [&str; 3] = [USERNAME, PASSWORD, KEY_PASSWORD];

/// How to connect to a Kafka cluster. The default is clear text without credentials.
#[derive(Debug, Clone)]
pub struct KafkaSettings {
    pub(super) variables: Variables,
    security: Reloading<ClientConfig>,
    compression: Option<&'static str>,
    message_max: Option<u32>,
    pub(super) tokens: Tokens,
    timeouts: Timeouts,
}

/// Differs after a file was rotated. librdkafka reads credentials once, so a client must be recreated then.
#[derive(Clone)]
pub struct Version(Arc<ClientConfig>);

impl KafkaSettings {
    /// Reads the variables, and checks them with their files.
    pub fn read(variables: &Variables) -> Result<Self, Invalid> {
        keep_openssl_at_exit();
        let files = FILES.map(|name| variables.file(name));
        let secrets = SECRETS.map(|name| variables.secret_file(name));
        let copy = variables.clone();
        let client = ClientCredentials::read(variables, TOKEN_ENDPOINT)?;
        Ok(Self {
            variables: variables.clone(),
            security: Reloading::new(files.into_iter().chain(secrets).flatten(), move || {
                security(&copy)
            })?,
            compression: variables
                .choice(COMPRESSION, &["none", "gzip", "snappy", "lz4", "zstd"])?,
            message_max: match variables.parse::<u32>(MESSAGE_MAX)? {
                bytes @ (None | Some(1_000..=100_000_000)) => bytes,
                Some(_) => {
                    return Err(Invalid::new(
                        MESSAGE_MAX,
                        "must be between 1000 and 100000000",
                    ));
                }
            },
            tokens: Tokens(client),
            timeouts: Timeouts::read(variables)?,
        })
    }

    /// The configuration of any client of `brokers`, with the present credentials. With OAUTHBEARER, the client also
    /// needs [`tokens`](Self::tokens).
    pub fn client_config(&self, brokers: &str) -> ClientConfig {
        let mut config = ClientConfig::clone(&self.security.get());
        config.set("bootstrap.servers", brokers);
        self.set_socket_timeouts(&mut config);
        config
    }

    /// Adds the present credentials, the compression and the size limit to a producer's configuration.
    pub fn configure_producer(&self, config: &mut ClientConfig) {
        let security = self.security.get();
        // The map has placeholders instead of the passwords.
        for name in security.config_map().into_keys() {
            config.set(name, security.get(name).unwrap_or_default());
        }
        if let Some(compression) = self.compression {
            config.set(property(COMPRESSION), compression);
        }
        if let Some(bytes) = self.message_max {
            config.set(property(MESSAGE_MAX), bytes.to_string());
        }
        self.set_socket_timeouts(config);
    }

    /// The largest record that a producer sends: `KAFKA_MESSAGE_MAX_BYTES`, or librdkafka's default.
    pub fn record_bytes_max(&self) -> usize {
        self.message_max.unwrap_or(1_000_000) as usize
    }

    fn set_socket_timeouts(&self, config: &mut ClientConfig) {
        for (name, timeout) in [(SOCKET, self.timeouts.socket), (SETUP, self.timeouts.setup)] {
            config.extend(timeout.map(|it| (property(name), it.as_millis().to_string())));
        }
    }

    /// `KAFKA_SESSION_TIMEOUT_MS`, for a member of a consumer group. Its other timings must follow it.
    pub fn session_timeout(&self) -> Option<Duration> {
        self.timeouts.session
    }

    /// `KAFKA_FETCH_WAIT_MS`, for a consumer: how long the broker holds a fetch for which it has no records.
    pub fn fetch_wait(&self) -> Option<Duration> {
        self.timeouts.fetch_wait
    }

    /// `KAFKA_DELIVERY_TIMEOUT_MS`, for a producer. A relay's lease must follow it.
    pub fn delivery_timeout(&self) -> Option<Duration> {
        self.timeouts.delivery
    }

    /// The version of the credentials. Take it before a client is created.
    pub fn version(&self) -> Version {
        Version(self.security.get())
    }
}

impl Default for KafkaSettings {
    fn default() -> Self {
        keep_openssl_at_exit();
        Self {
            variables: Variables::default(),
            security: Reloading::fixed(ClientConfig::new()),
            compression: None,
            message_max: None,
            tokens: Tokens::default(),
            timeouts: Timeouts::default(),
        }
    }
}

impl PartialEq for Version {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl std::fmt::Debug for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Version").finish_non_exhaustive()
    }
}

fn security(variables: &Variables) -> Result<ClientConfig, Invalid> {
    let mut config = ClientConfig::new();
    for (name, choices) in [
        (
            PROTOCOL,
            ["PLAINTEXT", "SSL", "SASL_SSL", "SASL_PLAINTEXT"].as_slice(),
        ),
        (
            MECHANISM,
            &["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", OAUTHBEARER],
        ),
        (HOST_CHECK, &["https", "none"]),
    ] {
        config.extend(
            variables
                .choice(name, choices)?
                .map(|it| (property(name), it.to_owned())),
        );
    }
    for name in SECRETS {
        config.extend(variables.read_secret(name)?.map(|it| (property(name), it)));
    }
    variables.file_pair(CERTIFICATE, KEY)?;
    for name in FILES {
        variables
            .file(name)
            .map(|file| file.read_text())
            .transpose()?;
        config.extend(
            variables
                .get(name)
                .map(|it| (property(name), it.to_owned())),
        );
    }
    check_sasl(&config, variables)?;
    check_tls(&config)?;
    Ok(config)
}

fn protocol(config: &ClientConfig) -> &str {
    config.get(&property(PROTOCOL)).unwrap_or("PLAINTEXT")
}

fn ignored(protocol: &str, name: &str, needed: &str) -> Invalid {
    let problem = format!("{protocol} would ignore {name}; set it to {needed}");
    Invalid::new(PROTOCOL, problem)
}

fn check_sasl(config: &ClientConfig, variables: &Variables) -> Result<(), Invalid> {
    let (protocol, mechanism) = (protocol(config), config.get(&property(MECHANISM)));
    let needed: &[&str] = match mechanism {
        Some(OAUTHBEARER) => &[MECHANISM, CLIENT_ID],
        _ => &[MECHANISM, USERNAME, PASSWORD],
    };
    for name in [MECHANISM, USERNAME, PASSWORD, CLIENT_ID] {
        let is_set = variables.get(name).is_some() || config.get(&property(name)).is_some();
        let problem = match (protocol.starts_with("SASL"), needed.contains(&name), is_set) {
            (false, _, true) => return Err(ignored(protocol, name, "SASL_SSL")),
            (true, true, false) => format!("is missing; {protocol} needs it"),
            (true, false, true) => format!("{} would ignore it", mechanism.unwrap_or_default()),
            _ => continue,
        };
        return Err(Invalid::new(name, problem));
    }
    // Without OpenSSL, librdkafka has only PLAIN.
    if mechanism.is_some_and(|it| it != "PLAIN") && !has_openssl() {
        return Err(Invalid::new(MECHANISM, NO_TLS));
    }
    Ok(())
}

/// Before the first client. As librdkafka initialises it, OpenSSL frees its state at the exit. A client's thread that
/// still runs then crashes the process, also without TLS, because it takes its random numbers from there.
fn keep_openssl_at_exit() {
    #[cfg(feature = "kafka-tls")]
    openssl_sys::init();
}

/// Not by the feature `tls`, because an application may turn on rdkafka's `ssl` itself.
fn has_openssl() -> bool {
    ClientConfig::new()
        .set("builtin.features", "ssl")
        .create_native_config()
        .is_ok()
}

fn check_tls(config: &ClientConfig) -> Result<(), Invalid> {
    let protocol = protocol(config);
    if !protocol.ends_with("SSL") {
        let file = FILES.iter().find(|it| config.get(&property(it)).is_some());
        return file.map_or(Ok(()), |it| Err(ignored(protocol, it, "SSL or SASL_SSL")));
    }
    if !cfg!(feature = "tls") {
        return Err(Invalid::new(PROTOCOL, NO_TLS));
    }
    // A client without brokers loads the files and connects to nothing.
    let client = config
        .clone()
        .set_log_level(RDKafkaLogLevel::Emerg)
        .create::<BaseProducer>();
    client.map(drop).map_err(|error| {
        let error = error.to_string();
        let name = FILES
            .into_iter()
            .find(|name| error.contains(&property(name)));
        Invalid::new(name.unwrap_or(KEY), error)
    })
}

/// `KAFKA_SASL_USERNAME` is `sasl.username`.
fn property(variable: &str) -> String {
    variable
        .trim_start_matches("KAFKA_")
        .to_lowercase()
        .replace('_', ".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn socket_timeouts_reach_consumers_and_producers() {
        let variables = Variables::from_iter([(SOCKET, "9000"), (SETUP, "7000")]);
        let settings = KafkaSettings::read(&variables).unwrap();
        let mut producer = ClientConfig::new();
        settings.configure_producer(&mut producer);
        for config in [settings.client_config(""), producer] {
            let native = config.create_native_config().unwrap();
            assert_eq!(native.get("socket.timeout.ms").unwrap(), "9000");
            assert_eq!(
                native.get("socket.connection.setup.timeout.ms").unwrap(),
                "7000"
            );
        }
    }

    #[test]
    fn incomplete_settings_name_the_variable_to_set() {
        for (variables, error) in [
            (
                vec![(PASSWORD, "sesame")],
                "KAFKA_SECURITY_PROTOCOL: PLAINTEXT would ignore KAFKA_SASL_PASSWORD; set it to SASL_SSL",
            ),
            (
                vec![(PROTOCOL, "sasl_ssl"), (MECHANISM, "plain")],
                "KAFKA_SASL_USERNAME: is missing; SASL_SSL needs it",
            ),
            (
                vec![(PROTOCOL, "sasl_ssl"), (MECHANISM, "oauthbearer")],
                "KAFKA_SASL_OAUTHBEARER_CLIENT_ID: is missing; SASL_SSL needs it",
            ),
            (
                vec![
                    (PROTOCOL, "sasl_ssl"),
                    (MECHANISM, OAUTHBEARER),
                    (PASSWORD, "sesame"),
                ],
                "KAFKA_SASL_PASSWORD: OAUTHBEARER would ignore it",
            ),
            (
                vec![("KAFKA_SESSION_TIMEOUT_MS", "8")],
                "KAFKA_SESSION_TIMEOUT_MS: 8 is not between 6000 and 300000",
            ),
            (
                vec![(PROTOCOL, "tls")],
                "KAFKA_SECURITY_PROTOCOL: \"tls\" is not one of PLAINTEXT, SSL, SASL_SSL, SASL_PLAINTEXT",
            ),
        ] {
            let settings = KafkaSettings::read(&Variables::from_iter(variables));
            assert_eq!(settings.unwrap_err().to_string(), error);
        }
    }
}
