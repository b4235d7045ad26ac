//! 3-D Secure: the bank's page for a browser, and the same decision for tests.

use axum::{
    Form,
    extract::{Path, Query, State},
    response::{Html, Redirect},
};
use serde::Deserialize;
use serde_json::json;

use super::{
    app::App,
    intents::{announce, new_charge},
    response::{ApiResponse, HandlerResult},
};
use crate::{
    cards,
    model::{Decline, Intent, IntentStatus},
    store::Tables,
};

const PAGE: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Simulated bank</title>
<main style="font: 1.1rem system-ui; max-width: 26rem; margin: 4rem auto">
  <h1>Is this your payment?</h1>
  <p>This page simulates the 3-D Secure challenge of a bank.</p>
  <form method="post">
    <button name="result" value="succeeded">Approve</button>
    <button name="result" value="failed">Reject</button>
  </form>
</main>
"#;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Answer {
    result: Authentication,
}

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Authentication {
    Succeeded,
    Failed,
}

pub(crate) async fn page() -> Html<&'static str> {
    Html(PAGE)
}

/// Sends the browser back also if it is too late, and with Stripe's parameters.
pub(crate) async fn submit(
    State(app): State<App>,
    Path(secret): Path<String>,
    Form(answer): Form<Answer>,
) -> Result<Redirect, ApiResponse> {
    let id = secret
        .split("_secret_")
        .next()
        .unwrap_or_default()
        .to_owned();
    let back = app.store.write(move |tables| {
        let Some(mut intent) = tables.intent(&id)? else {
            return Ok(None);
        };
        finish(tables, &mut intent, answer.result)?;
        let mut url = intent
            .redirect
            .and_then(|it| reqwest::Url::parse(&it.return_url).ok());
        if let Some(url) = &mut url {
            url.query_pairs_mut()
                .append_pair("payment_intent", &id)
                .append_pair("payment_intent_client_secret", &secret);
        }
        Ok(url)
    });
    let back = back
        .await?
        .ok_or_else(|| ApiResponse::not_found("challenge", ""))?;
    Ok(Redirect::to(back.as_str()))
}

pub(crate) async fn authenticate(
    State(app): State<App>,
    Path(payment_id): Path<String>,
    Query(answer): Query<Answer>,
) -> HandlerResult {
    let finished = app.store.write(move |tables| {
        let Some(mut intent) = tables.intents_of_payment(&payment_id)?.pop() else {
            return Ok(ApiResponse::not_found("payment", &payment_id));
        };
        Ok(if finish(tables, &mut intent, answer.result)? {
            ApiResponse::ok(json!({ "status": intent.status }))
        } else {
            ApiResponse::unexpected_state("authenticate", &intent)
        })
    });
    Ok(finished.await?)
}

/// The confirm continues without its client. `false`: no challenge is open.
fn finish(
    tables: &mut Tables<'_>,
    intent: &mut Intent,
    result: Authentication,
) -> Result<bool, redb::Error> {
    if intent.status != IntentStatus::RequiresAction {
        return Ok(false);
    }
    intent.status = IntentStatus::RequiresConfirmation;
    let decline = |code: &str, message: &str| Decline {
        decline_code: code.to_owned(),
        message: message.to_owned(),
    };
    let finished = match result {
        Authentication::Failed => intent.decline(decline(
            Decline::AUTHENTICATION_FAILURE,
            "The authentication failed.",
        )),
        Authentication::Succeeded if intent.has_card(cards::DECLINED_AFTER_CHALLENGE) => {
            intent.decline(decline("generic_decline", "Your card was declined."))
        }
        Authentication::Succeeded => intent.approve(new_charge(None)),
    };
    announce(tables, IntentStatus::RequiresAction, intent, None)?;
    tables.put_intent(intent)?;
    Ok(finished.is_ok())
}
