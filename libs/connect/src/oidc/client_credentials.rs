//! Access tokens by the client credentials grant (RFC 6749, section 4.4), renewed before they expire.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use reqwest::Url;
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::Value;
use url::form_urlencoded::byte_serialize;

use super::{ISSUER, Issuer, Refreshing, provider::Server};
use crate::{Insecure, Invalid, Secret, Variables, exposure::check_destination};

/// The shortest time between two requests for a token.
const PAUSE: Duration = Duration::from_secs(5);
/// While every token is refused. Providers limit the tokens of a month.
const PAUSE_MAX: Duration = Duration::from_mins(30);
/// If the response has no `expires_in`.
const LIFETIME_DEFAULT: Duration = Duration::from_mins(5);
const LIFETIME_MAX: Duration = Duration::from_hours(24);

/// An access token.
#[derive(Debug)]
#[non_exhaustive]
pub struct Token {
    /// Without `Bearer`.
    pub text: SecretString,
    /// Counted from the request, so the provider's clock does not matter.
    pub expires_at: Instant,
}

/// A client of the provider, and its current token. The first use requests one.
#[derive(Debug, Clone)]
pub struct ClientCredentials {
    id: String,
    tokens: Refreshing<Token>,
}

struct Client {
    prefix: &'static str,
    id: String,
    secret: Secret,
    endpoint: Endpoint,
    insecure: Option<Insecure>,
    parameters: Vec<(&'static str, String)>,
}

enum Endpoint {
    Given(Server),
    Discovered(Issuer),
}

impl ClientCredentials {
    /// Reads the variable `endpoint`, which is `{prefix}_TOKEN_ENDPOINT_URL`, and `{prefix}_CLIENT_ID`,
    /// `_CLIENT_SECRET`, `_SCOPE` and `_AUDIENCE`.
    pub(crate) fn read(
        variables: &Variables,
        endpoint: &'static str,
    ) -> Result<Option<Self>, Invalid> {
        let prefix = endpoint.trim_end_matches("_TOKEN_ENDPOINT_URL");
        let names = ["CLIENT_ID", "CLIENT_SECRET", "SCOPE", "AUDIENCE"];
        let [id_name, secret_name, scope, audience] = names.map(|it| format!("{prefix}_{it}"));
        let missing = |name, other| Invalid::new(name, format!("is missing; {other} needs it"));
        let secret = Secret::read(variables, &secret_name)?;
        let (id, secret) = match (variables.get(&id_name), secret) {
            (Some(id), Some(secret)) => (id.to_owned(), secret),
            (None, None) => return Ok(None),
            (Some(_), None) => return Err(missing(&secret_name, &id_name)),
            (None, Some(_)) => return Err(missing(&id_name, &secret_name)),
        };
        let url_of = |name| Some((name, Url::parse(variables.get(name)?).ok()?));
        let provider = url_of(endpoint).or_else(|| url_of(ISSUER));
        let endpoint = match Server::read(variables, endpoint)? {
            Some(server) => Endpoint::Given(server),
            None => Endpoint::Discovered(Issuer::read(variables)?.ok_or_else(|| {
                Invalid::new(
                    endpoint,
                    format!("is missing; {id_name} needs it or {ISSUER}"),
                )
            })?),
        };
        let insecure = Insecure::allowed(variables)?;
        if let Some((name, url)) = provider {
            let checked = check_destination((Some(url.scheme()), url.host_str()), insecure);
            checked.map_err(|problem| Invalid::new(name, problem))?;
        }
        let mut parameters = vec![("grant_type", "client_credentials".to_owned())];
        for (parameter, name) in [("scope", scope), ("audience", audience)] {
            parameters.extend(variables.get(&name).map(|it| (parameter, it.to_owned())));
        }
        let client = Client {
            prefix,
            id: id.clone(),
            secret,
            endpoint,
            insecure,
            parameters,
        };
        let tokens =
            Refreshing::with_backoff("access token", PAUSE..=PAUSE_MAX, move || client.fetch());
        Ok(Some(Self { id, tokens }))
    }

    /// The client's ID.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The current token, or why there is none. It does not wait.
    pub fn token(&self) -> Result<Arc<Token>, String> {
        let state = self.tokens.state();
        let state = state.borrow();
        let token = state.value.clone();
        let token = token.filter(|it| it.expires_at > Instant::now());
        token.ok_or_else(|| {
            let reason = state.error.as_deref().unwrap_or("it is being requested");
            format!("no token for the client {}: {reason}", self.id)
        })
    }

    /// To wait for the first token, or to ask for a new one.
    pub fn tokens(&self) -> &Refreshing<Token> {
        &self.tokens
    }
}

impl Client {
    /// A token, and the time until its renewal. Half of its life is left for an outage of the provider.
    fn fetch(&self) -> Result<(Token, Duration), String> {
        let began = Instant::now();
        let response = match &self.endpoint {
            Endpoint::Given(server) => self.request(server, &server.url, true),
            Endpoint::Discovered(issuer) => {
                let document = issuer.discover()?;
                let url = issuer.endpoint(&document, "token_endpoint")?;
                self.request(&issuer.server, &url, takes_basic(&document))
            }
        }?;
        let text = response.get("access_token").and_then(Value::as_str);
        let text = text.filter(|it| !it.is_empty() && it.bytes().all(|it| it.is_ascii_graphic()));
        let text = text.ok_or("the token endpoint's response has no valid access_token")?;
        let lifetime = lifetime(&response);
        let token = Token {
            text: text.into(),
            expires_at: began + lifetime,
        };
        Ok((token, lifetime / 2))
    }

    fn request(&self, server: &Server, url: &Url, is_basic: bool) -> Result<Value, String> {
        // An issuer may name a token endpoint on another host.
        check_destination((Some(url.scheme()), url.host_str()), self.insecure)?;
        let secret = self.secret.get();
        let (id, secret) = (self.id.as_str(), secret.expose_secret());
        let parameters = self.parameters.iter();
        let mut form: Vec<_> = parameters.map(|(name, it)| (*name, it.as_str())).collect();
        let response = server.send(url, |client, url| {
            let mut request = client.post(url);
            if is_basic {
                // RFC 6749, section 2.3.1: both are form-encoded first.
                let encode = |it: &str| byte_serialize(it.as_bytes()).collect::<String>();
                request = request.basic_auth(encode(id), Some(encode(secret)));
            } else {
                form.extend([("client_id", id), ("client_secret", secret)]);
            }
            request.form(&form)
        });
        response.map_err(|error| {
            if error.contains("_client") {
                let prefix = self.prefix;
                format!("{error}; check {prefix}_CLIENT_ID and {prefix}_CLIENT_SECRET")
            } else {
                error
            }
        })
    }
}

/// Without a list, the specification's default is HTTP Basic.
fn takes_basic(document: &Value) -> bool {
    let methods = document.get("token_endpoint_auth_methods_supported");
    let methods = methods.and_then(Value::as_array);
    methods.is_none_or(|it| it.iter().any(|method| method == "client_secret_basic"))
}

/// Some providers send the number as a string.
fn lifetime(response: &Value) -> Duration {
    let seconds = response.get("expires_in");
    let seconds = seconds.and_then(|it| it.as_u64().or_else(|| it.as_str()?.parse().ok()));
    let lifetime = seconds.filter(|it| *it > 0).map(Duration::from_secs);
    lifetime.unwrap_or(LIFETIME_DEFAULT).min(LIFETIME_MAX)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lifetime_is_a_number_a_string_or_absent() {
        for (response, seconds) in [
            (json!({ "expires_in": 60 }), 60),
            (json!({ "expires_in": "3599" }), 3599),
            (json!({ "expires_in": u64::MAX }), 86_400),
            (json!({}), 300),
        ] {
            assert_eq!(lifetime(&response).as_secs(), seconds);
        }
    }

    #[test]
    fn secret_goes_beyond_the_loopback_in_clear_text_only_by_choice() {
        let client = [("X_CLIENT_ID", "shop"), ("X_CLIENT_SECRET", "sesame")];
        for name in ["X_TOKEN_ENDPOINT_URL", ISSUER] {
            // Nothing is requested before the first use.
            let read = |url, choice| {
                let variables = Variables::from_iter(client).with(name, Some(url));
                let variables = variables.with("AUTH_INSECURE", choice);
                ClientCredentials::read(&variables, "X_TOKEN_ENDPOINT_URL")
            };
            let refusal = read("http://keycloak/", None).unwrap_err().to_string();
            assert!(
                refusal.starts_with(name) && refusal.contains("clear text"),
                "{refusal}"
            );
            read("http://keycloak/", Some("plaintext-tokens")).unwrap();
            read("http://localhost/", None).unwrap();
        }
    }

    #[test]
    fn incomplete_settings_name_the_variable_to_set() {
        let (id, secret) = (("X_CLIENT_ID", "shop"), ("X_CLIENT_SECRET", "sesame"));
        for (variables, error) in [
            (vec![id], "X_CLIENT_SECRET: is missing"),
            (vec![secret], "X_CLIENT_ID: is missing"),
            (vec![id, secret], "X_TOKEN_ENDPOINT_URL: is missing"),
        ] {
            let variables = Variables::from_iter(variables);
            let found = ClientCredentials::read(&variables, "X_TOKEN_ENDPOINT_URL").unwrap_err();
            assert!(found.to_string().starts_with(error), "{found}");
        }
    }
}
