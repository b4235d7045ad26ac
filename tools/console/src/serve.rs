//! What happens before and after the handler of each page.

use std::sync::Arc;

use axum::{
    body::{Body, to_bytes},
    extract::{Request, State},
    http::StatusCode,
    middleware::Next,
    response::{IntoResponse as _, Response},
};

use crate::{page::Page, pages::sign_in, restored, state::Console, visit::Visit};

/// A token is the longest field.
const FORM_BYTES_MAX: usize = 96 * 1024;

/// Passes a [`Visit`] to the handler, and renders the [`Page`] that it returns.
pub(crate) async fn serve(
    State(console): State<Arc<Console>>,
    request: Request,
    next: Next,
) -> Response {
    let (mut parts, body) = request.into_parts();
    let Ok(form) = to_bytes(body, FORM_BYTES_MAX).await else {
        return (
            StatusCode::PAYLOAD_TOO_LARGE,
            "the form is larger than 96 KiB\n",
        )
            .into_response();
    };
    let visit = Visit::new(console, &parts, &form);
    if let Some(refusal) = sign_in::refusal(&visit).await {
        return refusal.render(&visit);
    }
    parts.extensions.insert(visit.clone());
    let handler = next.run(Request::from_parts(parts, Body::empty()));
    let (mut response, overviews) = tokio::join!(handler, restored::overviews(&visit));
    visit.console.prefix.add_to_redirect(&mut response);
    match response.extensions_mut().remove::<Page>() {
        Some(page) => page.restore_banner(&overviews).render(&visit),
        None => response,
    }
}
