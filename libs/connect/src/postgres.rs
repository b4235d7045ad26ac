//! PostgreSQL URLs as libpq reads them, and failed connections in plain words.

use sqlx::postgres::{PgConnectOptions, PgSslMode};
use url::Url;

use crate::{NO_TLS, Variables, tls::Names};

const FORMAT: &str = "must be postgres://user:password@host:port/database";
const ENCODING: &str = "in a password, write / as %2F, ? as %3F, # as %23 and % as %25";

/// An invalid URL. The error never contains the password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidUrl(String);

/// The options for a URL: [`normalize`] with the variables of this process.
pub fn options(url: &str) -> Result<PgConnectOptions, InvalidUrl> {
    // sqlx would send it as a startup parameter, which PgBouncer refuses by default.
    Ok(parse(&normalize(url, &Variables::from_env())?)?.extra_float_digits(None))
}

/// Checks a URL, and rewrites the TLS parameters that sqlx reads differently from libpq. `PGSSLMODE` and the other
/// `PGSSL…` variables apply where the URL has no such parameter. A named CA means `verify-full`, unless the mode is
/// `verify-ca` or `disable`.
pub fn normalize(text: &str, variables: &Variables) -> Result<String, InvalidUrl> {
    let mut url = parse_url(text)?;
    let parameter = |name: &str| {
        let given = url
            .query_pairs()
            .filter(|(key, _)| key.replace("ssl-ca", "sslrootcert").replace('-', "") == name)
            .last();
        let variable = variables.get(&format!("PG{}", name.to_uppercase()));
        given
            .map(|(_, value)| value.into_owned())
            .or(variable.map(str::to_owned))
    };
    if parameter("sslpassword").is_some() {
        return Err(InvalidUrl(
            "sslpassword is not supported; decrypt the key file".into(),
        ));
    }
    // As in libpq, a CA does not apply to a Unix socket, where PostgreSQL has no TLS.
    let target = parse(url.as_str());
    let is_socket =
        target.is_ok_and(|to| to.get_socket().is_some() || to.get_host().starts_with('/'));
    let ca = parameter("sslrootcert").filter(|ca| !ca.is_empty() && !is_socket);
    let mode = ssl_mode(parameter("sslmode").as_deref(), ca.as_deref())?;
    let is_system = ca.as_deref() == Some("system");
    if mode != "disable" && mode != "prefer" {
        if !cfg!(feature = "tls") {
            return Err(InvalidUrl(NO_TLS.into()));
        }
        for name in ["sslrootcert", "sslcert", "sslkey"] {
            // sqlx would report a missing file like a server that is down.
            let path = parameter(name).filter(|it| it != "system" && !it.contains("-----BEGIN"));
            if let Some(path) = path {
                std::fs::read(&path)
                    .map_err(|error| InvalidUrl(format!("cannot read {name} {path}: {error}")))?;
            }
        }
    }
    // The last of two equal parameters counts.
    if is_system {
        // sqlx always trusts the public CAs, so there is none to add.
        url.query_pairs_mut()
            .append_pair("sslrootcert", "/dev/null");
    }
    url.query_pairs_mut().append_pair("sslmode", mode);
    parse(url.as_str())?;
    Ok(url.into())
}

fn parse_url(text: &str) -> Result<Url, InvalidUrl> {
    let rest = text
        .strip_prefix("postgres://")
        .or(text.strip_prefix("postgresql://"));
    let rest = rest.ok_or_else(|| InvalidUrl(FORMAT.into()))?;
    let hosts = rest
        .rsplit('@')
        .next()
        .and_then(|it| it.split(['/', '?']).next());
    let url = Url::parse(text);
    let lists_hosts = |url: &Url| {
        url.query_pairs()
            .any(|(key, it)| key == "host" && it.contains(','))
    };
    if hosts.is_some_and(|it| it.contains(',')) || url.as_ref().is_ok_and(lists_hosts) {
        let problem =
            "several hosts are not supported; use one name that always leads to the primary";
        return Err(InvalidUrl(problem.into()));
    }
    // Parts of such a password would become the port and the database, and appear in errors.
    let splits_password = |url: &Url| {
        let mut query = url.query_pairs();
        url.path().contains('@')
            || url.fragment().is_some_and(|it| it.contains('@'))
            || query.any(|(key, value)| {
                let is_unexpected = url.path().is_empty() && key != "user" && key != "password";
                key.contains('@') || (is_unexpected && value.contains('@'))
            })
    };
    let url = url.ok().filter(|url| !splits_password(url));
    url.ok_or_else(|| InvalidUrl(format!("{FORMAT}; {ENCODING}")))
}

fn ssl_mode(mode: Option<&str>, ca: Option<&str>) -> Result<&'static str, InvalidUrl> {
    let mode = mode.map(str::parse).transpose().map_err(|_| {
        InvalidUrl(
            "sslmode (PGSSLMODE) must be disable, allow, prefer, require, verify-ca or verify-full"
                .into(),
        )
    })?;
    Ok(match (mode, ca) {
        (Some(PgSslMode::Disable), _) => "disable",
        (Some(PgSslMode::VerifyCa), ca) if ca != Some("system") => "verify-ca",
        // sqlx would ignore the CA. It also trusts the public CAs, so only the host name keeps their customers out.
        (Some(PgSslMode::VerifyFull | PgSslMode::VerifyCa), _) | (_, Some(_)) => "verify-full",
        (Some(PgSslMode::Require), None) => "require",
        // With `allow`, sqlx never tries TLS.
        (Some(PgSslMode::Allow | PgSslMode::Prefer) | None, None) => "prefer",
    })
}

fn parse(url: &str) -> Result<PgConnectOptions, InvalidUrl> {
    url.parse().map_err(|_| {
        InvalidUrl(format!(
            "a parameter or a percent-encoding is not valid; {ENCODING}"
        ))
    })
}

/// If a connection failed because of certificates or credentials: the reason, and what to check in `variable`.
pub fn refusal(error: &sqlx::Error, variable: &str) -> Option<String> {
    let [address, ca, certificate, key] = ["the host", "sslrootcert", "sslcert", "sslkey"]
        .map(|part| format!("{part} in {variable}"));
    let names = Names {
        address: &address,
        ca: &ca,
        certificate: &certificate,
        key: &key,
    };
    names.explain(error).or_else(|| match error {
        sqlx::Error::Tls(error) => Some(format!("{error}; check sslmode in {variable}")),
        sqlx::Error::Database(error) => match error.code()?.as_ref() {
            "28P01" => Some(format!(
                "{}; check the password in {variable} ({ENCODING})",
                error.message()
            )),
            "28000" => Some(format!(
                "{}; check user, sslmode and sslcert in {variable}",
                error.message()
            )),
            _ => None,
        },
        _ => None,
    })
}

/// Opens one connection. If the server rejects the credentials or TLS, the error says what to change.
pub async fn connect(url: &str) -> sqlx::Result<sqlx::PgConnection> {
    let options = options(url).map_err(sqlx::Error::config)?;
    let connected = Box::pin(sqlx::ConnectOptions::connect(&options)).await;
    connected.map_err(|error| match refusal(&error, "the database URL") {
        Some(refusal) => sqlx::Error::Configuration(refusal.into()),
        None => error,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(url: &str) -> String {
        normalize(url, &Variables::default())
            .unwrap_err()
            .to_string()
    }

    #[test]
    fn password_with_any_punctuation_works_or_is_refused_unprinted() {
        for special in (b' '..=b'~')
            .map(char::from)
            .filter(|it| !it.is_alphanumeric())
        {
            for start in ["ab", "12", "", "a@b"] {
                let url = format!("postgres://u:{start}{special}sesame=x@db:5/shop");
                if "/?#".contains(special) {
                    assert_eq!(error(&url), format!("{FORMAT}; {ENCODING}"), "{url}");
                } else {
                    let options = parse(&normalize(&url, &Variables::default()).unwrap()).unwrap();
                    assert_eq!(
                        (options.get_host(), options.get_database()),
                        ("db", Some("shop"))
                    );
                }
            }
        }
    }

    #[test]
    fn several_hosts_are_refused_with_a_remedy() {
        for url in [
            "postgres://u:p@a:1,b:2/d",
            "postgres://a,b/d",
            "postgres:///d?host=a,b",
        ] {
            assert!(
                error(url).starts_with("several hosts are not supported; use"),
                "{url}"
            );
        }
    }

    #[test]
    fn mistyped_sslmode_is_an_error_also_in_the_variable() {
        assert!(error("postgres://h/d?sslmode=verify_full").contains("verify-full"));
        let variables = Variables::from_iter([("PGSSLMODE", "required")]);
        assert!(normalize("postgres://h/d", &variables).is_err());
    }

    #[test]
    fn named_ca_is_verified_unless_the_mode_forbids_it() {
        for mode in [None, Some("allow"), Some("prefer"), Some("require")] {
            assert_eq!(ssl_mode(mode, Some("ca.pem")), Ok("verify-full"));
        }
        for mode in ["verify-ca", "disable"] {
            assert_eq!(ssl_mode(Some(mode), Some("ca.pem")), Ok(mode));
        }
        assert_eq!(
            ssl_mode(Some("verify-ca"), Some("system")),
            Ok("verify-full")
        );
    }

    #[test]
    fn every_spelling_of_a_ca_counts_except_for_a_socket() {
        for name in ["sslrootcert", "ssl-root-cert", "ssl-ca"] {
            let url = format!("postgres://h/d?{name}=/missing");
            assert!(normalize(&url, &Variables::default()).is_err(), "{name}");
        }
        let variables = Variables::from_iter([("PGSSLROOTCERT", "/missing")]);
        assert!(normalize("postgres://h/d", &variables).is_err());
        let socket = normalize("postgres:///d?host=/run/postgresql", &variables);
        assert!(socket.unwrap().ends_with("sslmode=prefer"));
    }
}
