//! A handler's result: a template with its data, the equivalent command, and the calls that failed.

use axum::{
    Extension,
    http::StatusCode,
    response::{Html, IntoResponse, Response},
};
use minijinja::{context, value::Serde};
use serde_json::{Map, Value, json};
use tercet_client::{
    failure::{Exit, Failure},
    ids,
    view::OverviewView,
};

use crate::{
    command::Command,
    problems::{details, message},
    visit::{ACTOR_COOKIE, Visit},
};

pub(crate) type Answer<T = Page> = Result<T, Problem>;

#[derive(Debug, Clone)]
pub(crate) struct Page {
    template: &'static str,
    data: Value,
    command: Option<String>,
    failures: Vec<Failure>,
    restore_notices: Vec<String>,
    status: StatusCode,
}

/// Nothing of the page could be read.
#[derive(Debug)]
pub(crate) struct Problem(Failure);

impl Page {
    pub(crate) fn new(template: &'static str, data: Value) -> Self {
        Self {
            template,
            data,
            command: None,
            failures: Vec::new(),
            restore_notices: Vec::new(),
            status: StatusCode::OK,
        }
    }

    /// The page that asks for a token, and then leads to `next`.
    pub(crate) fn sign_in(next: &str, failure: Option<Failure>) -> Self {
        let page = Self::new("sign_in.html", json!({ "next": next }));
        page.failures(failure).status(StatusCode::UNAUTHORIZED)
    }

    pub(crate) fn command(mut self, command: &Command) -> Self {
        self.command = Some(command.to_string());
        self
    }

    /// Shown above the page. Each text once, however many calls have failed with it.
    pub(crate) fn failures(mut self, failures: impl IntoIterator<Item = Failure>) -> Self {
        for failure in failures {
            if !self
                .failures
                .iter()
                .any(|it| message(it) == message(&failure))
            {
                self.failures.push(failure);
            }
        }
        self
    }

    pub(crate) fn restore_banner(mut self, overviews: &[OverviewView]) -> Self {
        let notices = overviews.iter().flat_map(OverviewView::restore_notices);
        self.restore_notices.extend(notices);
        self
    }

    pub(crate) fn status(mut self, status: StatusCode) -> Self {
        self.status = status;
        self
    }

    /// With the failure, and the HTTP status that belongs to it.
    pub(crate) fn failed(self, failure: Failure) -> Self {
        let status = match failure.exit {
            _ if failure.has_reason("PERMISSION_DENIED") => StatusCode::FORBIDDEN,
            Exit::Usage => StatusCode::BAD_REQUEST,
            Exit::NotFound => StatusCode::NOT_FOUND,
            Exit::Refused => StatusCode::UNPROCESSABLE_ENTITY,
            Exit::Failed => StatusCode::BAD_GATEWAY,
            Exit::Unreachable => StatusCode::SERVICE_UNAVAILABLE,
        };
        self.failures([failure]).status(status)
    }

    pub(crate) fn render(mut self, visit: &Visit) -> Response {
        let refused = self
            .failures
            .iter()
            .find(|it| it.has_reason("UNAUTHENTICATED"));
        if let Some(refused) = refused.filter(|_| self.status != StatusCode::UNAUTHORIZED) {
            self = Self::sign_in(
                &visit.return_path(),
                visit.has_token.then(|| refused.clone()),
            );
        }
        let parameters = visit
            .parameters
            .iter()
            .map(|(name, value)| (name.clone(), json!(value)));
        let problems = self
            .failures
            .iter()
            .map(|it| json!({ "message": message(it), "details": details(it) }));
        let frame = json!({
            "path": visit.uri.path(),
            "parameters": parameters.collect::<Map<_, _>>(),
            "command": self.command,
            "problems": problems.collect::<Vec<_>>(),
            "restore_notices": self.restore_notices,
            "signed_in_as": visit.session.as_ref().map(|it| &it.name),
            "has_token": visit.has_token,
            "has_playground": visit.console.playground.is_some(),
            "has_only_sagas": visit.console.settings.has_only_sagas,
            "last_actor": visit.cookie(ACTOR_COOKIE),
            "request_id": ids::fresh(),
        });
        let template = visit.console.templates.get_template(self.template);
        match template.and_then(|it| it.render(context! { ..Serde(&self.data), ..Serde(&frame) })) {
            Ok(html) => (self.status, Html(html)).into_response(),
            Err(error) => {
                tracing::error!(
                    error = tercet_error_chain::chain(&error),
                    "cannot render page"
                );
                (
                    StatusCode::INTERNAL_SERVER_ERROR,
                    "internal error; see the console's log\n",
                )
                    .into_response()
            }
        }
    }
}

/// [`serve`] renders it.
impl IntoResponse for Page {
    fn into_response(self) -> Response {
        Extension(self).into_response()
    }
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        Self(failure)
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        Page::new("problem.html", json!({}))
            .failed(self.0)
            .into_response()
    }
}
