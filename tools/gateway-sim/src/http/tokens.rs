//! Confirmation tokens, which Stripe.js makes of what a customer has entered.
//!
//! The id names its card, as in `ctoken_pm_card_visa.abc`, so only its use is stored.

use serde_json::json;
use uuid::Uuid;

use super::{
    intents::check_card,
    request::PostRequest,
    response::{ApiResponse, HandlerResult},
};
use crate::{cards, store::Tables};

/// `POST /v1/test_helpers/confirmation_tokens`, with which tests get one from Stripe too.
pub(crate) async fn create(mut request: PostRequest) -> HandlerResult {
    let card = request.params.require("payment_method")?;
    request.params.finish()?;
    check_card(&card, cards::owner(&card).as_deref())?;
    // Letters only, because a long run of digits could pass for a card number.
    let letter = |byte: &u8| char::from(b'a' + byte % 26);
    let unique: String = Uuid::now_v7().as_bytes().iter().map(letter).collect();
    let id = format!("ctoken_{card}.{unique}");
    Ok(ApiResponse::ok(
        json!({"id": id, "object": "confirmation_token"}),
    ))
}

/// A token whose id ends in `.allowed` stands for one of Stripe.js 10, which no helper of Stripe's can make.
pub(super) fn check_types(token: Option<&str>, allowed: Option<&str>) -> Result<(), ApiResponse> {
    let message = match (token.map(|token| token.ends_with(".allowed")), allowed) {
        (Some(true), None) => {
            "The token's Elements used allowed_payment_method_types, and this intent does not."
        }
        (Some(false), Some(_)) => {
            "The token's Elements used payment_method_types, and this request does not."
        }
        _ => return Ok(()),
    };
    Err(ApiResponse::refused("confirmation_token", message))
}

/// The token's card. Only one intent can use a token.
pub(super) fn redeem(
    tables: &mut Tables<'_>,
    token: &str,
    intent: &str,
) -> Result<Result<String, ApiResponse>, redb::Error> {
    let parts = token
        .strip_prefix("ctoken_")
        .and_then(|id| id.split_once('.'));
    let Some((card, _)) = parts.filter(|(card, _)| cards::find(card).is_some()) else {
        let message = format!("No such ConfirmationToken: '{token}'");
        let param = "confirmation_token";
        return Ok(Err(ApiResponse::invalid(
            "resource_missing",
            param,
            &message,
        )));
    };
    if tables.use_token(token, intent)? != intent {
        let message = "This ConfirmationToken was used for another PaymentIntent.";
        return Ok(Err(ApiResponse::refused("confirmation_token", message)));
    }
    Ok(Ok(card.to_owned()))
}
