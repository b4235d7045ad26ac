//! Signing in with one's own token. The token stays in this process, and the browser gets a random id: browsers send
//! a host's cookies to all of its ports, and a token would be valid at the services too.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use axum::response::{IntoResponse as _, Redirect, Response};
use serde_json::json;
use tercet_connect::Secret;
use tercet_contracts::admin::v1::GetOverviewRequest;
use tercet_operator::{call, failure::Failure};

use crate::{page::Page, visit::Visit};

pub(crate) const COOKIE: &str = "tercet_session";
const LIFETIME: Duration = Duration::from_hours(12);
/// The oldest session ends when there are more.
const SESSIONS_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct Sessions(Mutex<VecDeque<Session>>);

#[derive(Debug, Clone)]
pub(crate) struct Session {
    id: u128,
    started: Instant,
    pub(crate) token: Secret,
    /// As the services read it from the token.
    pub(crate) name: String,
}

impl Sessions {
    pub(crate) fn find(&self, cookie: &str) -> Option<Session> {
        let id: u128 = cookie.parse().ok()?;
        self.lock().iter().find(|it| it.id == id).cloned()
    }

    /// Without the expired ones.
    fn lock(&self) -> MutexGuard<'_, VecDeque<Session>> {
        let mut sessions = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        sessions.retain(|it| it.started.elapsed() < LIFETIME);
        sessions
    }
}

/// What is sent to the services for `text`. Never nothing: a call without a token would get the roles of the
/// console's client certificate. Services without authentication ignore it.
pub(crate) fn token(text: &str) -> Secret {
    let is_valid = !text.is_empty() && text.bytes().all(|it| it.is_ascii_graphic());
    Secret::fixed(if is_valid { text } else { "none" }.into())
}

/// The page that asks for a token, and then leads to `next`.
pub(crate) fn page(next: &str, failure: Option<Failure>) -> Page {
    let page = Page::new("sign_in.html", json!({ "next": next }));
    page.failures(failure)
        .status(axum::http::StatusCode::UNAUTHORIZED)
}

/// The services verify the token, here and with every later call.
pub(crate) async fn sign_in(visit: Visit) -> Response {
    let (token, next) = (
        token(visit.get("token").trim()),
        local_path(visit.get("next")),
    );
    let remotes = visit.remotes_for(&token);
    let (names, failures) = remotes
        .ask_all(|_, remote| async move {
            Ok(vec![
                call!(remote, admin.get_overview, GetOverviewRequest {})
                    .await?
                    .caller,
            ])
        })
        .await;
    let Some(name) = names.into_iter().find(|name| !name.is_empty()) else {
        let off = || Failure::usage("the services have authentication off: no token is needed");
        return page(next, Some(failures.into_iter().next().unwrap_or_else(off))).into_response();
    };
    let (id, started) = (rand::random(), Instant::now());
    let mut sessions = visit.console.sessions.lock();
    sessions.push_front(Session {
        id,
        started,
        token,
        name,
    });
    sessions.truncate(SESSIONS_MAX);
    (
        visit.set_cookie(COOKIE, &id.to_string()),
        Redirect::to(next),
    )
        .into_response()
}

pub(crate) async fn sign_out(visit: Visit) -> Response {
    let id = visit.session.as_ref().map(|it| it.id);
    visit.console.sessions.lock().retain(|it| Some(it.id) != id);
    (visit.set_cookie(COOKIE, ""), Redirect::to("/")).into_response()
}

/// `/` unless `path` stays on this host. Browsers read `//host` and `/\host` as other hosts.
fn local_path(path: &str) -> &str {
    let is_plain = path.bytes().all(|it| it.is_ascii_graphic() && it != b'\\');
    if is_plain && path.starts_with('/') && !path.starts_with("//") {
        path
    } else {
        "/"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sign_in_never_redirects_to_another_host() {
        assert_eq!(local_path("/sagas?stuck=on"), "/sagas?stuck=on");
        let others = [
            "",
            "https://a.example",
            "//a.example",
            "/\\a.example",
            "/\t/a.example",
        ];
        assert_eq!(others.map(local_path), ["/"; 5]);
    }
}
