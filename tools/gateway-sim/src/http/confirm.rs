//! `POST /v1/payment_intents/{id}/confirm`: captures or holds the money, or misbehaves as the card demands.
//!
//! A confirm has one or two write transactions. The first returns the response that is stored under the
//! key, or counts the call and processes the card. Cards that act after a delay do so in a second
//! transaction. That one checks the intent again, because it may have been cancelled meanwhile.

use std::time::Duration;

use axum::{
    extract::{Path, State},
    http::{HeaderMap, StatusCode, header::HOST},
};

use super::{
    app::{self, App},
    idempotency::{IdempotentRequest, KeyLock},
    intents::{announce, check_card, new_charge},
    request::PostRequest,
    response::{ApiResponse, HandlerResult},
    tokens,
};
use crate::{
    cards::{self, OnConfirm},
    model::{Charge, Decline, Intent, IntentStatus, Redirect},
    store::Tables,
};

struct ConfirmParams {
    payment_method: Option<String>,
    confirmation_token: Option<String>,
    allowed_type: Option<String>,
    /// `error_on_requires_action`.
    fails_on_action: bool,
    off_session: bool,
    redirect: Option<Redirect>,
}

/// The work of a confirm after its first transaction.
enum NextStep {
    Respond(ApiResponse),
    TimeOut,
    ProcessAfter { delay: Duration, respond: bool },
    ProcessWhenReleased,
}

pub(crate) async fn confirm(
    State(app): State<App>,
    Path(id): Path<String>,
    headers: HeaderMap,
    mut request: PostRequest,
) -> HandlerResult {
    let confirmation_token = request.params.take("confirmation_token");
    let uses_sdk = match request.params.take("use_stripe_sdk").as_deref() {
        // A token has it on, and the request's value takes precedence.
        None => confirmation_token.is_some(),
        Some("true") => true,
        Some("false") => false,
        Some(_) => return Err(ApiResponse::refused("use_stripe_sdk", "Invalid boolean.")),
    };
    let redirect = request
        .params
        .take("return_url")
        .filter(|_| !uses_sdk)
        .map(|return_url| Redirect {
            url: challenge_url(&headers, &id),
            return_url,
        });
    let fails_on_action = request.params.take("error_on_requires_action");
    let params = ConfirmParams {
        redirect,
        payment_method: request.params.take("payment_method"),
        confirmation_token,
        allowed_type: request.params.take("allowed_payment_method_types[]"),
        fails_on_action: fails_on_action.as_deref() == Some("true"),
        off_session: match request.params.take("off_session").as_deref() {
            None | Some("false") => false,
            Some("true" | "one_off" | "recurring") => true,
            Some(_) => return Err(ApiResponse::refused("off_session", "Invalid boolean.")),
        },
    };
    std::mem::take(&mut request.params).finish()?;
    app.run(request, |app, request, key_lock| {
        run(app, id, params, request, key_lock)
    })
    .await
}

/// At the address that the client has used, unless a browser needs another one.
fn challenge_url(headers: &HeaderMap, id: &str) -> String {
    let host = headers.get(HOST).and_then(|it| it.to_str().ok());
    let own = format!("http://{}", host.unwrap_or("localhost"));
    let variables = tercet_connect::Variables::from_env();
    let base = variables.get("GATEWAY_BROWSER_URL").unwrap_or(&own);
    format!(
        "{}/sim/challenge/{}",
        base.trim_end_matches('/'),
        Intent::client_secret(id)
    )
}

async fn run(
    app: App,
    id: String,
    params: ConfirmParams,
    request: IdempotentRequest,
    key_lock: KeyLock,
) -> HandlerResult {
    let (slow, late) = (app.settings.slow(), app.settings.late());
    let begun = {
        let (id, request) = (id.clone(), request.clone());
        app.store
            .write(move |tables| begin(tables, &request, &id, params, slow, late))
            .await?
    };
    match begun {
        NextStep::Respond(response) => Ok(response),
        NextStep::TimeOut => {
            // The key is free again: a repeated request gets the stored response, or is processed.
            drop(key_lock);
            Ok(app.time_out().await)
        }
        NextStep::ProcessAfter { delay, respond } => {
            app.sleep(delay).await;
            let processed = process_delayed(&app, id, request).await;
            drop(key_lock);
            if respond {
                processed
            } else {
                Ok(app.time_out().await)
            }
        }
        NextStep::ProcessWhenReleased => {
            if wait_for_release(&app, &id).await {
                process_delayed(&app, id, request).await
            } else {
                let message = "This confirm was not released in time.";
                Err(ApiResponse::api_error(StatusCode::GATEWAY_TIMEOUT, message))
            }
        }
    }
}

/// The first transaction.
fn begin(
    tables: &mut Tables<'_>,
    request: &IdempotentRequest,
    id: &str,
    params: ConfirmParams,
    slow: Duration,
    late: Duration,
) -> Result<NextStep, redb::Error> {
    let intent = tables.intent(id)?;
    if let Some(response) = request.stored_response(tables, app::now_seconds())? {
        let is_withheld = intent.is_some_and(|intent| {
            behavior_of(&intent) == OnConfirm::CaptureWithoutResponse && !intent.released
        });
        return Ok(if is_withheld {
            NextStep::TimeOut
        } else {
            NextStep::Respond(response)
        });
    }
    let Some(mut intent) = intent else {
        // Like Stripe, without storing a response: the request was not processed.
        let response = ApiResponse::not_found("payment_intent", id);
        return Ok(NextStep::Respond(response));
    };
    let token = params.confirmation_token;
    if let Err(refusal) = tokens::check_types(token.as_deref(), params.allowed_type.as_deref()) {
        let stored = request.store_response(tables, refusal, app::now_seconds())?;
        return Ok(NextStep::Respond(stored));
    }
    intent.allowed_type = params.allowed_type;
    let redeemed = token.map(|token| tokens::redeem(tables, &token, id));
    let card = match redeemed.transpose()?.transpose() {
        Ok(card) => params.payment_method.or(card),
        Err(error) => return Ok(NextStep::Respond(error)),
    };
    if let Some(token) = card
        && let Err(error) = set_card(&mut intent, token)
    {
        return Ok(NextStep::Respond(error));
    }
    intent.confirm_calls = intent.confirm_calls.saturating_add(1);
    intent.off_session = params.off_session;
    if let Some(rejection) = rejection(&intent) {
        tables.put_intent(&intent)?;
        return Ok(NextStep::Respond(rejection));
    }
    let is_first = intent.confirm_calls == 1;
    let behavior = if intent.check_confirmable().is_ok() {
        behavior_of(&intent)
    } else {
        // `process` refuses, and stores the refusal.
        OnConfirm::Approve
    };
    let next = match behavior {
        OnConfirm::TimeOutFirst if is_first => NextStep::TimeOut,
        OnConfirm::CaptureLate if is_first => NextStep::ProcessAfter {
            delay: late,
            respond: false,
        },
        OnConfirm::Slow => NextStep::ProcessAfter {
            delay: slow,
            respond: true,
        },
        OnConfirm::WaitForRelease if !intent.released => NextStep::ProcessWhenReleased,
        OnConfirm::CaptureThenTimeOut | OnConfirm::CaptureWithoutResponse if is_first => {
            process(tables, request, &mut intent)?;
            NextStep::TimeOut
        }
        OnConfirm::RequireAction if !params.fails_on_action && !params.off_session => {
            intent.status = IntentStatus::RequiresAction;
            intent.redirect = params.redirect;
            let response = ApiResponse::ok(intent.render());
            NextStep::Respond(request.store_response(tables, response, app::now_seconds())?)
        }
        _ => NextStep::Respond(process(tables, request, &mut intent)?),
    };
    tables.put_intent(&intent)?;
    Ok(next)
}

/// The response of the cards whose confirm is not processed. It is not stored under the key.
fn rejection(intent: &Intent) -> Option<ApiResponse> {
    intent.check_confirmable().ok()?;
    if intent.has_card(cards::CONFIRM_REFUSED) {
        return Some(ApiResponse::missing("return_url").with_intent(intent));
    }
    let is_locked = intent.has_card(cards::CONFIRM_LOCKED_ONCE) && intent.confirm_calls == 1;
    is_locked.then(ApiResponse::lock_timeout)
}

/// A confirm may come with a card, for example after another one was declined.
fn set_card(intent: &mut Intent, token: String) -> Result<(), ApiResponse> {
    use IntentStatus::{RequiresConfirmation, RequiresPaymentMethod};
    check_card(&token, intent.customer.as_deref())?;
    if matches!(intent.status, RequiresConfirmation | RequiresPaymentMethod) {
        intent.status = RequiresConfirmation;
        intent.payment_method = Some(token.clone());
        intent.card = Some(token);
    }
    Ok(())
}

/// The second transaction, for cards that act after a delay.
async fn process_delayed(app: &App, id: String, request: IdempotentRequest) -> HandlerResult {
    let processed = app.store.write(move |tables| {
        let Some(mut intent) = tables.intent(&id)? else {
            return Ok(ApiResponse::not_found("payment_intent", &id));
        };
        let response = process(tables, &request, &mut intent)?;
        tables.put_intent(&intent)?;
        Ok(response)
    });
    Ok(processed.await?)
}

/// Captures or declines, and stores the response. The caller saves the intent in the same transaction.
fn process(
    tables: &mut Tables<'_>,
    request: &IdempotentRequest,
    intent: &mut Intent,
) -> Result<ApiResponse, redb::Error> {
    let now = app::now_seconds();
    let (charge, before) = (new_charge(request.key.as_deref()), intent.status);
    let response = match behavior_of(intent) {
        OnConfirm::Decline { decline_code } => decline(intent, decline_code),
        OnConfirm::Fail { captures } => fail(intent, captures.then_some(charge)),
        OnConfirm::FailFirst if intent.confirm_calls == 1 => fail(intent, None),
        OnConfirm::RequireAction if intent.off_session => {
            decline(intent, Decline::AUTHENTICATION_REQUIRED)
        }
        OnConfirm::RequireAction => decline(intent, Decline::AUTHENTICATION_NOT_HANDLED),
        _ => match intent.approve(charge) {
            Ok(()) => ApiResponse::ok(intent.render()),
            Err(_) => ApiResponse::unexpected_state("confirm", intent),
        },
    };
    announce(tables, before, intent, request.key.as_deref())?;
    request.store_response(tables, response, now)
}

fn decline(intent: &mut Intent, decline_code: &str) -> ApiResponse {
    let message = match decline_code {
        "insufficient_funds" => "Your card has insufficient funds.",
        Decline::AUTHENTICATION_NOT_HANDLED | Decline::AUTHENTICATION_REQUIRED => {
            "Your card needs an authentication."
        }
        _ => "Your card was declined.",
    };
    let decline = Decline {
        decline_code: decline_code.into(),
        message: message.into(),
    };
    match intent.decline(decline.clone()) {
        Ok(()) => ApiResponse::declined(&decline, intent),
        Err(_) => ApiResponse::unexpected_state("confirm", intent),
    }
}

/// Returns a 500, with or without a capture before it.
fn fail(intent: &mut Intent, charge: Option<Charge>) -> ApiResponse {
    let result = match charge {
        Some(charge) => intent.approve(charge),
        None => intent.check_confirmable(),
    };
    match result {
        Ok(()) => ApiResponse::server_error(),
        Err(_) => ApiResponse::unexpected_state("confirm", intent),
    }
}

/// Waits until the payment is released or the intent changes its state; `false` after a timeout.
async fn wait_for_release(app: &App, id: &str) -> bool {
    // Subscribed before the first check, so that no change in between is missed.
    let mut changes = app.changes.subscribe();
    let released = async {
        loop {
            let intent = app.store.read().and_then(|records| Ok(records.intent(id)?));
            match intent {
                Ok(Some(intent)) if !intent.released && intent.check_confirmable().is_ok() => {}
                _ => return true,
            }
            if changes.changed().await.is_err() {
                return false;
            }
        }
    };
    tokio::select! {
        released = released => released,
        () = app.sleep(app.settings.hang()) => false,
    }
}

fn behavior_of(intent: &Intent) -> OnConfirm {
    let card = intent.card.as_deref().and_then(cards::find);
    card.map_or(OnConfirm::Approve, |card| card.on_confirm)
}
