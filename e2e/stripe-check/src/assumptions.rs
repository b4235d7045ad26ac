//! What the simulator does, and payment-service relies on, as far as a test card can show it.

use std::time::Duration;

use anyhow::{Result, ensure};
use futures::FutureExt as _;
use tercet_client::ids::fresh_key;
use tercet_money::{
    Currency, Money,
    card::{self, Unsupported},
};
use tercet_testbed::until;

use crate::{
    Claim,
    stripe::{Answer, Form, PAUSE, Stripe},
};

const VISA: (&str, &str) = ("payment_method", "pm_card_visa");
const CHALLENGED: (&str, &str) = ("payment_method", "pm_card_threeDSecure2Required");
const HOLD: (&str, &str) = ("capture_method", "manual");
const RETURN_URL: (&str, &str) = ("return_url", "https://shop.example/paid");
const EVENT_WITHIN: Duration = Duration::from_secs(30);

#[rustfmt::skip]
pub(crate) const ALL: &[Claim<Stripe>] = &[
    ("a repeated idempotency key gets the first answer, marked as a replay", |it| replay(it).boxed_local()),
    ("a key with other fields gets 400 idempotency_error", |it| reused_key(it).boxed_local()),
    ("the answer to an invalid request is not stored under its key", |it| invalid_request(it).boxed_local()),
    ("PlaceOrder's minimum, if any, is the smallest charge in the account's currency", |it| minimum(it).boxed_local()),
    ("a new intent is in the list at once, and each answer has a Request-Id", |it| listed(it).boxed_local()),
    ("a decline is a 402 card_error that contains the intent", |it| decline(it).boxed_local()),
    ("an intent is captured once, and the refusal shows its state", |it| second_confirm(it).boxed_local()),
    ("a cancelled intent cannot be confirmed", |it| confirm_after_cancel(it).boxed_local()),
    ("a hold moves no money, and its cancel makes no refund", |it| released_hold(it).boxed_local()),
    ("a challenge has a client secret, and with a return_url a redirect", |it| challenge(it).boxed_local()),
    ("error_on_requires_action declines a card that asks for a challenge", |it| no_challenge(it).boxed_local()),
    ("a confirm can replace payment_method_types with allowed_payment_method_types", |it| allowed_types(it).boxed_local()),
    ("a confirmation token pays one intent only", |it| token(it).boxed_local()),
    ("its challenge has a redirect only with use_stripe_sdk=false", |it| token_challenge(it).boxed_local()),
    ("refunds cannot exceed the charge, and are listed at once", |it| refunds(it).boxed_local()),
    ("the event of a capture has the request's idempotency key", |it| event(it).boxed_local()),
];

/// An intent for 10.00 EUR, unless `fields` have another amount and its currency.
async fn create_under(stripe: &Stripe, key: &str, fields: Form<'_>) -> Result<Answer> {
    let mut form = vec![("payment_method_types[]", "card")];
    form.extend(fields);
    if !fields.iter().any(|(name, _)| *name == "amount") {
        form.extend([("amount", "1000"), ("currency", "eur")]);
    }
    stripe.post_under(key, "payment_intents", &form).await
}

async fn create(stripe: &Stripe, fields: Form<'_>) -> Result<String> {
    create_under(stripe, &fresh_key(), fields).await?.id()
}

async fn act(stripe: &Stripe, intent: &str, action: &str, form: Form<'_>) -> Result<Answer> {
    let path = format!("payment_intents/{intent}/{action}");
    stripe.post(&path, form).await
}

async fn charged(stripe: &Stripe) -> Result<String> {
    let intent = create(stripe, &[VISA]).await?;
    act(stripe, &intent, "confirm", &[]).await?.id()
}

async fn replay(stripe: &Stripe) -> Result<()> {
    let key = fresh_key();
    let first = create_under(stripe, &key, &[VISA]).await?.id()?;
    let second = create_under(stripe, &key, &[VISA]).await?;
    let header = second.headers.get("idempotent-replayed");
    ensure!(
        header.is_some_and(|header| header == "true"),
        "no Idempotent-Replayed: true"
    );
    second.has(200, &[("/id", &first)])
}

async fn reused_key(stripe: &Stripe) -> Result<()> {
    let key = fresh_key();
    create_under(stripe, &key, &[VISA]).await?.ok()?;
    let other = create_under(stripe, &key, &[VISA, HOLD]).await?;
    other.has(400, &[("/error/type", "idempotency_error")])
}

async fn invalid_request(stripe: &Stripe) -> Result<()> {
    let key = fresh_key();
    let invalid = create_under(stripe, &key, &[("no_such_field", "1")]).await?;
    invalid.has(400, &[("/error/type", "invalid_request_error")])?;
    create_under(stripe, &key, &[VISA]).await?.has(200, &[])
}

/// In any other currency than the account's, the minimum depends on the day's exchange rate.
async fn minimum(stripe: &Stripe) -> Result<()> {
    // Unlike the account, the balance needs no other permission than the reconciliation.
    let balance = stripe.get("balance").await?.ok()?;
    let code = balance.text("/available/0/currency");
    let currency = Currency::parse(&code.to_ascii_uppercase())?;
    let Err(Unsupported::TooSmall { min, .. }) = card::check_charge(Money { minor: 1, currency })
    else {
        return Ok(());
    };
    for (minor, status, error) in [
        (min.minor - 1, 400, "amount_too_small"),
        (min.minor, 200, ""),
    ] {
        let amount = minor.to_string();
        let form = [("amount", amount.as_str()), ("currency", code.as_str())];
        let created = create_under(stripe, &fresh_key(), &form).await?;
        created.has(status, &[("/error/code", error)])?;
    }
    Ok(())
}

async fn listed(stripe: &Stripe) -> Result<()> {
    let intent = create(stripe, &[VISA]).await?;
    let list = stripe.get("payment_intents?limit=100").await?.ok()?;
    ensure!(list.headers.contains_key("request-id"), "no Request-Id");
    ensure!(
        list.text("/data").contains(&intent),
        "{intent} is not listed"
    );
    Ok(())
}

async fn decline(stripe: &Stripe) -> Result<()> {
    let intent = create(stripe, &[("payment_method", "pm_card_visa_chargeDeclined")]).await?;
    let expected = [
        ("/error/type", "card_error"),
        ("/error/payment_intent/status", "requires_payment_method"),
    ];
    act(stripe, &intent, "confirm", &[])
        .await?
        .has(402, &expected)
}

async fn second_confirm(stripe: &Stripe) -> Result<()> {
    let again = act(stripe, &charged(stripe).await?, "confirm", &[]).await?;
    again.has(400, &[("/error/payment_intent/status", "succeeded")])
}

async fn confirm_after_cancel(stripe: &Stripe) -> Result<()> {
    let intent = create(stripe, &[VISA]).await?;
    act(stripe, &intent, "cancel", &[]).await?.ok()?;
    let late = act(stripe, &intent, "confirm", &[]).await?;
    late.has(400, &[("/error/payment_intent/status", "canceled")])
}

async fn released_hold(stripe: &Stripe) -> Result<()> {
    let intent = create(stripe, &[VISA, HOLD]).await?;
    let held = act(stripe, &intent, "confirm", &[]).await?;
    held.has(
        200,
        &[("/status", "requires_capture"), ("/amount_received", "0")],
    )?;
    act(stripe, &intent, "cancel", &[]).await?.ok()?;
    let refunds = format!("refunds?payment_intent={intent}");
    stripe.get(&refunds).await?.has(200, &[("/data", "[]")])
}

async fn challenge(stripe: &Stripe) -> Result<()> {
    for (form, pointer) in [
        (("use_stripe_sdk", "true"), "/client_secret"),
        (RETURN_URL, "/next_action/redirect_to_url/url"),
    ] {
        let intent = create(stripe, &[CHALLENGED, HOLD]).await?;
        let open = act(stripe, &intent, "confirm", &[form]).await?;
        open.has(200, &[("/status", "requires_action")])?;
        ensure!(!open.text(pointer).is_empty(), "nothing at {pointer}");
        act(stripe, &intent, "cancel", &[]).await?.ok()?;
    }
    Ok(())
}

async fn no_challenge(stripe: &Stripe) -> Result<()> {
    let intent = create(stripe, &[CHALLENGED]).await?;
    let form = [("error_on_requires_action", "true")];
    let declined = act(stripe, &intent, "confirm", &form).await?;
    declined.has(402, &[("/error/code", "authentication_required")])
}

async fn allowed_types(stripe: &Stripe) -> Result<()> {
    let intent = create(stripe, &[VISA]).await?;
    let form = [("allowed_payment_method_types[]", "card")];
    let confirmed = act(stripe, &intent, "confirm", &form).await?;
    let expected = [
        ("/status", "succeeded"),
        ("/allowed_payment_method_types/0", "card"),
    ];
    confirmed.has(200, &expected)
}

async fn token(stripe: &Stripe) -> Result<()> {
    let token = stripe.confirmation_token(VISA.1).await?;
    for status in [200, 400] {
        let (intent, form) = (
            create(stripe, &[]).await?,
            [("confirmation_token", &*token)],
        );
        act(stripe, &intent, "confirm", &form)
            .await?
            .has(status, &[])?;
    }
    Ok(())
}

async fn token_challenge(stripe: &Stripe) -> Result<()> {
    for (use_sdk, action) in [(Some("false"), "redirect_to_url"), (None, "use_stripe_sdk")] {
        let token = stripe.confirmation_token(CHALLENGED.1).await?;
        let mut form = vec![("confirmation_token", token.as_str()), RETURN_URL];
        form.extend(use_sdk.map(|value| ("use_stripe_sdk", value)));
        let intent = create(stripe, &[HOLD]).await?;
        let open = act(stripe, &intent, "confirm", &form).await?;
        open.has(200, &[("/next_action/type", action)])?;
        act(stripe, &intent, "cancel", &[]).await?.ok()?;
    }
    Ok(())
}

async fn refunds(stripe: &Stripe) -> Result<()> {
    let intent = charged(stripe).await?;
    let form = [("payment_intent", intent.as_str()), ("amount", "600")];
    let first = stripe.post("refunds", &form).await?.id()?;
    stripe.post("refunds", &form).await?.has(400, &[])?;
    let list = stripe
        .get(&format!("refunds?payment_intent={intent}"))
        .await?;
    list.has(200, &[("/data/0/id", &first), ("/data/1", "")])
}

async fn event(stripe: &Stripe) -> Result<()> {
    let (intent, key) = (create(stripe, &[VISA]).await?, fresh_key());
    let confirm = format!("payment_intents/{intent}/confirm");
    stripe.post_under(&key, &confirm, &[]).await?.ok()?;
    until("an event has the key", EVENT_WITHIN, async || {
        tokio::time::sleep(PAUSE).await;
        let events = stripe.get("events?types[0]=payment_intent.succeeded&limit=100");
        Ok(events
            .await?
            .ok()?
            .text("/data")
            .contains(&key)
            .then_some(()))
    })
    .await
}
