//! `POST /v1/payment_intents/{id}/capture`: captures a hold, or misbehaves as the card demands.

use axum::extract::{Path, State};

use super::{
    app::{self, App},
    intents::{announce, new_charge},
    request::PostRequest,
    response::{ApiResponse, HandlerResult},
};
use crate::{cards, model::Intent};

pub(crate) async fn capture(
    State(app): State<App>,
    Path(id): Path<String>,
    mut request: PostRequest,
) -> HandlerResult {
    std::mem::take(&mut request.params).finish()?;
    app.run(request, |app, request, key_lock| async move {
        let captured = app.store.write(move |tables| {
            let now = app::now_seconds();
            if let Some(response) = request.stored_response(tables, now)? {
                return Ok(Some(response));
            }
            let Some(mut intent) = tables.intent(&id)? else {
                return Ok(Some(ApiResponse::not_found("payment_intent", &id)));
            };
            let (before, key) = (intent.status, request.key.as_deref());
            intent.capture_calls = intent.capture_calls.saturating_add(1);
            let response = process(&mut intent, key, now);
            announce(tables, before, &intent, key)?;
            tables.put_intent(&intent)?;
            let response = request.store_response(tables, response, now)?;
            let times_out = intent.has_card(cards::CAPTURE_TIMES_OUT) && intent.capture_calls == 1;
            Ok((!times_out).then_some(response))
        });
        let response = captured.await?;
        drop(key_lock);
        match response {
            Some(response) => Ok(response),
            None => Ok(app.time_out().await),
        }
    })
    .await
}

fn process(intent: &mut Intent, key: Option<&str>, now: i64) -> ApiResponse {
    let is_held_on = |intent: &Intent, card| intent.held() > 0 && intent.has_card(card);
    if is_held_on(intent, cards::HOLD_EXPIRES) && intent.cancel(now).is_ok() {
        return ApiResponse::invalid("charge_expired_for_capture", "", "The hold has expired.");
    }
    if is_held_on(intent, cards::CAPTURE_REFUSED) {
        return ApiResponse::refused("", "This hold cannot be captured.");
    }
    if is_held_on(intent, cards::CAPTURE_FAILS_ONCE) && intent.capture_calls == 1 {
        return ApiResponse::server_error();
    }
    match intent.capture(new_charge(key)) {
        Ok(()) => ApiResponse::ok(intent.render()),
        Err(_) => ApiResponse::unexpected_state("capture", intent),
    }
}
