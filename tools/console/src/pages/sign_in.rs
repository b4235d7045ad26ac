//! Signing in and out.

use axum::response::{IntoResponse as _, Redirect, Response};
use futures::{FutureExt as _, future::select_ok};
use tercet_client::{admin::Remotes, call, failure::Failure, remote::Remote, service::Service};
use tercet_contracts::{admin::v1::GetOverviewRequest, saga::v1::ListStuckGroupsRequest};

use crate::{
    page::Page,
    sessions::{COOKIE, token},
    visit::Visit,
};

pub(crate) const PATH: &str = "/sign-in";

/// The page for a visitor who needs a token, and has none that a service confirms.
pub(crate) async fn refusal(visit: &Visit) -> Option<Page> {
    if !visit.console.requires_token || visit.session.is_some() || visit.uri.path() == PATH {
        return None;
    }
    let failure = if visit.has_token {
        Some(verify(visit, &visit.remotes).await.err()?)
    } else {
        None
    };
    Some(Page::sign_in(&visit.return_path(), failure))
}

/// The services verify the token, here and with every later call.
pub(crate) async fn sign_in(visit: Visit) -> Response {
    let (token, next) = (
        token(visit.get("token").trim()),
        local_path(visit.get("next")),
    );
    let name = match verify(&visit, &visit.remotes_for(&token)).await {
        Ok(name) => name,
        Err(failure) => return Page::sign_in(next, Some(failure)).into_response(),
    };
    let id = visit.console.sessions.start(token, name);
    (
        visit.set_cookie(COOKIE, &id.to_string()),
        Redirect::to(next),
    )
        .into_response()
}

/// Returns the operator's name, as soon as one service has verified the token of `remotes`.
async fn verify(visit: &Visit, remotes: &Remotes) -> Result<String, Failure> {
    if !visit.console.settings.has_only_sagas {
        let names = Service::ALL.map(|service| caller(&remotes[service]).boxed());
        return Ok(select_ok(names).await?.0);
    }
    // This API does not say who calls. It records the token's own name with each action.
    read_sagas(&remotes.order).await?;
    let anonymous = visit.remotes_for(&token(""));
    match read_sagas(&anonymous.order).await {
        Err(failure) if failure.has_reason("UNAUTHENTICATED") => Ok("operator".to_owned()),
        Err(failure) => Err(failure),
        Ok(()) => Err(authentication_off()),
    }
}

async fn caller(remote: &Remote) -> Result<String, Failure> {
    let overview = call!(remote, admin.get_overview, GetOverviewRequest {}).await?;
    let name = Some(overview.caller).filter(|name| !name.is_empty());
    name.ok_or_else(authentication_off)
}

async fn read_sagas(remote: &Remote) -> Result<(), Failure> {
    let request = ListStuckGroupsRequest::default();
    call!(remote, saga_admin_service.list_stuck_groups, request).await?;
    Ok(())
}

fn authentication_off() -> Failure {
    Failure::usage(
        "the services have authentication off, so no token can be verified; \
         beyond the loopback, the console then needs AUTH_INSECURE=unauthenticated",
    )
}

pub(crate) async fn sign_out(visit: Visit) -> Response {
    if let Some(session) = &visit.session {
        visit.console.sessions.end(session);
    }
    (visit.set_cookie(COOKIE, ""), Redirect::to("/")).into_response()
}

/// `/` unless `path` stays on this host and below the prefix. Browsers read `//host` and `/\host` as other hosts, and
/// `%2e` as a dot.
fn local_path(path: &str) -> &str {
    let is_plain = path.bytes().all(|it| it.is_ascii_graphic() && it != b'\\');
    let mut segments = path.split(['?', '#']).take(1).flat_map(|it| it.split('/'));
    let goes_up = segments.any(|it| it.to_ascii_lowercase().replace("%2e", ".") == "..");
    if is_plain && !goes_up && path.starts_with('/') && !path.starts_with("//") {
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
            "/../other",
            "/orders/.%2E/%2e.?a",
        ];
        assert_eq!(others.map(local_path), ["/"; 7]);
    }
}
