//! One request: who asks, and with which parameters.

use std::{str::FromStr, sync::Arc, time::Duration};

use axum::{
    extract::FromRequestParts,
    http::{
        HeaderMap, HeaderName, Method, StatusCode, Uri, header::SET_COOKIE, request::Parts,
        uri::PathAndQuery,
    },
};
use clap::Args;
use tercet_client::{admin::Remotes, failure::Failure, view::SagaView};
use tercet_connect::Secret;
use tercet_service_kit::{access::bearer, cross_site::header};
use url::form_urlencoded;

use crate::{
    command::Command,
    guard,
    sessions::{self, Session},
    state::Console,
};

/// Without authentication: the name from the last form.
pub(crate) const ACTOR_COOKIE: &str = "tercet_actor";
/// A service that does not answer must not delay the rest of a page for long.
const READ_TIMEOUT: Duration = Duration::from_secs(4);

#[derive(Debug, Clone)]
pub(crate) struct Visit {
    pub(crate) console: Arc<Console>,
    /// With the visitor's token.
    pub(crate) remotes: Remotes,
    pub(crate) session: Option<Session>,
    /// From a session, or from the `Authorization` header that a proxy has set.
    pub(crate) has_token: bool,
    pub(crate) uri: Uri,
    pub(crate) method: Method,
    headers: HeaderMap,
    /// The query of a GET, or the form of a POST. Without empty values.
    pub(crate) parameters: Vec<(String, String)>,
    /// The others.
    pub(crate) blanks: Vec<(String, String)>,
}

impl<S: Sync> FromRequestParts<S> for Visit {
    type Rejection = StatusCode;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, StatusCode> {
        parts
            .extensions
            .remove()
            .ok_or(StatusCode::INTERNAL_SERVER_ERROR)
    }
}

impl Visit {
    pub(crate) fn new(console: Arc<Console>, parts: &Parts, form: &[u8]) -> Self {
        let query = parts.uri.query().unwrap_or_default().as_bytes();
        let parameters = form_urlencoded::parse(if parts.method.is_safe() { query } else { form });
        let (blanks, parameters) = parameters
            .into_owned()
            .partition(|(_, value)| value.is_empty());
        let session = console
            .sessions
            .find(&cookie(&parts.headers, sessions::COOKIE));
        let forwarded = parts.headers.get("authorization").and_then(bearer);
        let token = match &session {
            Some(session) => session.token.clone(),
            None => sessions::token(forwarded.unwrap_or_default()),
        };
        Self {
            remotes: remotes(&console, &token, &parts.method),
            console,
            has_token: session.is_some() || forwarded.is_some(),
            session,
            uri: parts.uri.clone(),
            method: parts.method.clone(),
            headers: parts.headers.clone(),
            parameters,
            blanks,
        }
    }

    pub(crate) fn remotes_for(&self, token: &Secret) -> Remotes {
        remotes(&self.console, token, &Method::GET)
    }

    /// Where the visitor continues after signing in. An action leads to its preview, with all that was typed.
    pub(crate) fn return_path(&self) -> String {
        let path = self.uri.path();
        if self.method.is_safe() {
            return self
                .uri
                .path_and_query()
                .map_or("/", PathAndQuery::as_str)
                .to_owned();
        }
        if !path.starts_with("/actions/") {
            return "/".to_owned();
        }
        let mut query = form_urlencoded::Serializer::new(String::new());
        format!("{path}?{}", query.extend_pairs(&self.parameters).finish())
    }

    /// Whether the saga's subject is an order of the shop. Another orchestrator may use the same name for a kind.
    pub(crate) fn is_order(&self, saga: &SagaView) -> bool {
        !self.console.settings.has_only_sagas && saga.is_of_an_order()
    }

    /// A parameter; empty if it is missing.
    pub(crate) fn get(&self, name: &str) -> &str {
        let found = self.parameters.iter().find(|(key, _)| key == name);
        found.map_or("", |(_, value)| value)
    }

    /// Parses the parameters that are named as options of `T`, and adds them to `command`. So a page and its
    /// command cannot differ.
    pub(crate) fn options<T: Args>(&self, command: &mut Command) -> Result<T, Failure> {
        let parser = T::augment_args(clap::Command::new("").no_binary_name(true));
        let mut words = Vec::new();
        for option in parser.get_arguments() {
            let name = option.get_long().unwrap_or_default();
            match self.get(name).trim() {
                "" => {}
                value if option.get_action().takes_values() => {
                    words.push(format!("--{name}={value}"));
                    *command = command.clone().option(name, value);
                }
                _ => {
                    words.push(format!("--{name}"));
                    *command = command.clone().flag(name);
                }
            }
        }
        let parsed = parser.try_get_matches_from(words);
        parsed
            .and_then(|matches| T::from_arg_matches(&matches))
            .map_err(|error| {
                let text = error.to_string();
                Failure::usage(
                    text.lines()
                        .next()
                        .unwrap_or_default()
                        .trim_start_matches("error: "),
                )
            })
    }

    /// This page's address with another value of one parameter. `None` if that is empty.
    pub(crate) fn link_with(&self, name: &str, value: &str) -> Option<String> {
        let others = self
            .parameters
            .iter()
            .filter(|(key, _)| key != name && key != "done");
        let mut query = form_urlencoded::Serializer::new(String::new());
        let query = query.extend_pairs(others).append_pair(name, value).finish();
        (!value.is_empty()).then(|| format!("{}?{query}", self.uri.path()))
    }

    /// Empty if it is missing.
    pub(crate) fn cookie(&self, name: &str) -> String {
        cookie(&self.headers, name)
    }

    /// For the response to a form. `Lax`, so that a link from an alert finds its reader signed in.
    pub(crate) fn set_cookie(&self, name: &str, value: &str) -> [(HeaderName, String); 1] {
        let is_https = header(&self.headers, "origin").starts_with("https:")
            || guard::is_https(&self.console, &self.headers);
        let secure = if is_https { "; Secure" } else { "" };
        let cookie = format!(
            "{name}={}; Path={}; HttpOnly; SameSite=Lax{secure}",
            encode(value),
            self.console.prefix.cookie_path()
        );
        [(SET_COOKIE, cookie)]
    }
}

/// For a query or a cookie.
pub(crate) fn encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

fn cookie(headers: &HeaderMap, name: &str) -> String {
    let cookies = headers
        .get_all("cookie")
        .iter()
        .flat_map(|it| it.as_bytes().split(|byte| *byte == b';'));
    let mut cookies = cookies.filter_map(|it| form_urlencoded::parse(it.trim_ascii()).next());
    let found = cookies.find(|(key, _)| key == name);
    found
        .map(|(_, value)| value.into_owned())
        .unwrap_or_default()
}

fn remotes(console: &Console, token: &Secret, method: &Method) -> Remotes {
    let timeout = if method.is_safe() {
        READ_TIMEOUT
    } else {
        console.timeout
    };
    Remotes::from_fn(|service| console.remotes[service].for_caller(token.clone(), timeout))
}

pub(crate) fn number<T: FromStr>(text: &str, what: &str) -> Result<T, Failure> {
    let parsed = text.trim().parse();
    parsed.map_err(|_| Failure::usage(format!("{what} must be a whole number, not {text:?}")))
}
