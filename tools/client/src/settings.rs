//! The options of every command. Only here and by clap is the environment read.

use std::{ffi::OsString, time::Duration};

use clap::{Args, Parser, Subcommand, ValueEnum};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use crate::{
    failure::Failure,
    service::{Service, with_services},
    target::default_beside,
};

/// `0.1.1 (commit)`; packagers set `TERCET_COMMIT` when they build.
pub const VERSION: &str = match option_env!("TERCET_COMMIT") {
    Some(commit) => commit,
    None if option_env!("TERCET_UNOPTIMISED").is_some() => {
        concat!(env!("CARGO_PKG_VERSION"), " (unoptimised)")
    }
    None => env!("CARGO_PKG_VERSION"),
};

const EXIT_CODES: &str = "\
Exit codes:
  0  done
  1  failed: an error, or the audit or the demo found a violation
  2  usage: the command line is wrong
  3  not found
  4  refused by a service
  5  unreachable: no answer from a service

Credentials: TERCET_TOKEN or TERCET_OAUTH_…, GRPC_TLS_CA_FILE, GRPC_TLS_CLIENT_CERT_FILE,
GRPC_TLS_CLIENT_KEY_FILE and KAFKA_…, as for the services (tercet explain connect, and access).
A secret X can come from the file X_FILE.

Other servers: TERCET_SAGAS_URL is your own orchestrator, KAFKA_CONNECT_URL has Debezium's connectors, and
TERCET_PUSHGATEWAY_URL takes metrics. For https: KAFKA_CONNECT_CA_FILE, KAFKA_CONNECT_CLIENT_CERT_FILE,
KAFKA_CONNECT_CLIENT_KEY_FILE, TERCET_PUSHGATEWAY_CA_FILE, TERCET_PUSHGATEWAY_CLIENT_CERT_FILE and
TERCET_PUSHGATEWAY_CLIENT_KEY_FILE. TERCET_POSTGRES_BIN is the folder of the PostgreSQL that demo and labs start.

Data goes to stdout, everything else to stderr. NO_COLOR is honoured.";

/// Tercet: sagas over gRPC, Kafka and PostgreSQL. See it run, place orders, prove that they add up.
#[derive(Debug, Parser)]
#[command(
    name = "tercet",
    version = VERSION,
    after_help = EXIT_CODES,
    arg_required_else_help = true,
    max_term_width = 100
)]
pub struct Arguments<C: Subcommand> {
    #[command(flatten)]
    pub global: Global,
    #[command(subcommand)]
    pub command: C,
}

macro_rules! global {
    ($($service:ident { name: $name:ident, prefix: $prefix:literal, url_field: $url:ident, $($rest:tt)* })*) => {
        #[derive(Debug, Clone, Args)]
        #[command(next_help_heading = "Global options")]
        pub struct Global {
            /// How data is printed; fields are never removed from the JSON forms
            #[arg(long, short, global = true, value_enum, default_value_t = Output::Table, env = "TERCET_OUTPUT")]
            pub output: Output,
            /// The same as --output json
            #[arg(long, global = true)]
            pub json: bool,
            /// When to use colours
            #[arg(long, global = true, value_enum, default_value_t = Colour::Auto)]
            pub color: Colour,
            $(
                #[arg(long, global = true, value_name = "URL", help = concat!("The ", stringify!($name), " service"))]
                #[arg(env = Service::$service.facts().client_url_variable)]
                #[arg(default_value = Service::$service.facts().url)]
                pub $url: String,
            )*
            /// The deadline of each call
            #[arg(long = "timeout", global = true, value_name = "SECONDS")]
            #[arg(env = "TERCET_TIMEOUT_SECONDS", default_value_t = 10)]
            #[arg(value_parser = clap::value_parser!(u64).range(1..=600))]
            pub timeout_seconds: u64,
        }

        impl Global {
            /// Where a service serves gRPC.
            pub fn url(&self, service: Service) -> &str {
                match service {
                    $(Service::$service => &self.$url,)*
                }
            }
        }
    };
}
with_services!(global);

impl Global {
    pub fn output(&self) -> Output {
        if self.json { Output::Json } else { self.output }
    }

    /// For a command that changes all services. Fails if the URL of one is a default beside one that was set.
    pub fn require_all_urls_or_none(&self) -> Result<(), Failure> {
        let variable = |it: &Service| it.facts().client_url_variable;
        let is_elsewhere = |it: &Service| self.url(*it) != it.facts().url;
        // The fields are public strings, which cannot show that a default's value was given on purpose.
        let is_set = |it: &Service| {
            let flag = format!("--{it}-url");
            is_elsewhere(it)
                || std::env::var_os(variable(it)).is_some()
                || std::env::args_os().any(|word| word.to_string_lossy().starts_with(&flag))
        };
        let unset = Service::ALL.into_iter().find(|it| !is_set(it));
        match unset.zip(Service::ALL.into_iter().find(is_elsewhere)) {
            Some((unset, set)) => Err(default_beside(variable(&unset), variable(&set))),
            None => Ok(()),
        }
    }

    pub fn timeout(&self) -> Duration {
        Duration::from_secs(self.timeout_seconds)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Output {
    /// For people
    Table,
    /// One JSON document
    Json,
    /// One JSON object a line
    Jsonl,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Colour {
    /// On a terminal, unless `NO_COLOR` is set
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

/// The default of `--actor` where `USER` is not set. In a container the user may have no name.
pub fn user_name() -> String {
    let id = nix::unistd::getuid();
    let user = nix::unistd::User::from_uid(id).ok().flatten();
    user.map_or_else(|| format!("uid {id}"), |user| user.name)
}

/// Parses an option that is a point in time.
pub fn parse_time(text: &str) -> Result<OffsetDateTime, &'static str> {
    let time = OffsetDateTime::parse(text, &Rfc3339);
    let time = time.ok().or_else(|| parse_age(text));
    time.ok_or("must be a time with its zone, such as 2026-03-01T09:00:00Z, or an age, such as 90m, 26h or 7d")
}

/// An id, a reference or a SKU without the blanks that were copied with it.
pub fn parse_name(text: &str) -> Result<String, std::convert::Infallible> {
    Ok(text.trim().to_owned())
}

/// Parses an age such as `90m`, `26h` or `7d`.
///
/// For humantime, `15M` is months and `5ms` is milliseconds. Both are more likely mistyped minutes, and are refused.
pub(crate) fn age(text: &str) -> Option<Duration> {
    const AGE_MAX: Duration = Duration::from_hours(100 * 365 * 24);
    let age = humantime::parse_duration(text).ok()?;
    (!text.contains('M') && !text.contains("ms") && age.subsec_nanos() == 0 && age <= AGE_MAX)
        .then_some(age)
}

/// The time that was `90m`, `26h` or `7d` ago.
pub fn parse_age(text: &str) -> Option<OffsetDateTime> {
    age(text).map(|age| now() - age)
}

/// This machine's clock.
#[expect(clippy::disallowed_methods, reason = "for times that no database has")]
pub fn now() -> OffsetDateTime {
    OffsetDateTime::now_utc()
}

/// Variables that clap cannot read as options: that they are set means something.
#[derive(Debug, Clone, Default)]
pub struct Environment {
    no_color: Option<OsString>,
    term: Option<OsString>,
}

impl Environment {
    pub fn read() -> Self {
        Self {
            no_color: std::env::var_os("NO_COLOR"),
            term: std::env::var_os("TERM"),
        }
    }

    /// Whether to colour a stream.
    pub(crate) fn wants_colour(&self, colour: Colour, is_terminal: bool) -> bool {
        match colour {
            Colour::Always => true,
            Colour::Never => false,
            Colour::Auto => is_terminal && !self.is_dumb() && !self.refuses_colour(),
        }
    }

    /// Whether the terminal can move its cursor.
    pub fn is_dumb(&self) -> bool {
        self.term.as_ref().is_some_and(|term| term == "dumb")
    }

    // no-color.org: present and not empty, whatever its value.
    fn refuses_colour(&self) -> bool {
        self.no_color
            .as_ref()
            .is_some_and(|value| !value.is_empty())
    }
}

/// A service's name on the command line.
pub fn parse_service(name: &str) -> Result<Service, String> {
    let names = Service::ALL.map(|it| it.facts().name).join(", ");
    Service::named(name).ok_or_else(|| format!("must be one of {names}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_color_is_only_a_default() {
        let set = Environment {
            no_color: Some("1".into()),
            term: None,
        };
        assert!(!set.wants_colour(Colour::Auto, true));
        assert!(set.wants_colour(Colour::Always, true));
        let empty = Environment {
            no_color: Some("".into()),
            term: None,
        };
        assert!(empty.wants_colour(Colour::Auto, true));
        assert!(!empty.wants_colour(Colour::Auto, false));
    }

    #[test]
    fn help_lists_every_exit_code() {
        for code in 0..=5 {
            assert!(EXIT_CODES.contains(&format!("\n  {code}  ")), "{code}");
        }
    }
}
