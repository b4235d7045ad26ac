//! Signing in and out.

use axum::response::{IntoResponse as _, Redirect, Response};
use tercet_client::{call, failure::Failure, remote::Remote};
use tercet_contracts::current::{admin::v1::GetOverviewRequest, saga::v1::ListStuckGroupsRequest};

use crate::{
    page::Page,
    sessions::{COOKIE, token},
    visit::Visit,
};

/// The services verify the token, here and with every later call.
pub(crate) async fn sign_in(visit: Visit) -> Response {
    let (token, next) = (
        token(visit.get("token").trim()),
        local_path(visit.get("next")),
    );
    let remotes = visit.remotes_for(&token);
    let (names, failures) = if visit.console.settings.has_only_sagas {
        // This API does not say who calls. It records the token's own name with each action.
        match call!(
            remotes.order,
            saga_admin_service.list_stuck_groups,
            ListStuckGroupsRequest::default()
        )
        .await
        {
            Ok(_) => (vec!["operator".to_owned()], Vec::new()),
            Err(failure) => (Vec::new(), vec![failure]),
        }
    } else {
        remotes.ask_all(|_, remote| caller(remote)).await
    };
    let Some(name) = names.into_iter().find(|name| !name.is_empty()) else {
        let off = || Failure::usage("the services have authentication off: no token is needed");
        return Page::sign_in(next, Some(failures.into_iter().next().unwrap_or_else(off)))
            .into_response();
    };
    let id = visit.console.sessions.start(token, name);
    (
        visit.set_cookie(COOKIE, &id.to_string()),
        Redirect::to(next),
    )
        .into_response()
}

async fn caller(remote: &Remote) -> Result<Vec<String>, Failure> {
    let overview = call!(remote, admin.get_overview, GetOverviewRequest {}).await?;
    Ok(vec![overview.caller])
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
