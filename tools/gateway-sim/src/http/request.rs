//! Extractors: check the API key, and read the idempotency key and the parameters.

use std::{collections::BTreeMap, ops::Range};

use axum::{
    Form,
    extract::{FromRequest, FromRequestParts, Query, Request},
    http::{HeaderMap, header, request::Parts},
};
use tercet_money::{Currency, Money, card::Unsupported};

use super::response::ApiResponse;

/// The same limit as Stripe's.
const KEY_BYTES_MAX: usize = 255;

/// An authorized POST with its form parameters.
#[derive(Debug)]
pub(crate) struct PostRequest {
    pub(crate) key: Option<String>,
    pub(crate) params: Params,
    /// Method, path and parameters: a repeated key must come with the same ones.
    pub(crate) fingerprint: String,
}

impl<S: Send + Sync> FromRequest<S> for PostRequest {
    type Rejection = ApiResponse;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiResponse> {
        authorize(request.headers())?;
        let key = idempotency_key(request.headers())?;
        let path = request.uri().path().to_owned();
        let has_form = request.headers().contains_key(header::CONTENT_TYPE);
        // A POST without parameters, such as a simple confirm, may have no body.
        let mut pairs = if has_form {
            let form = Form::<Vec<(String, String)>>::from_request(request, state).await;
            form.map_err(|error| ApiResponse::invalid("form_invalid", "", &error.body_text()))?
                .0
        } else {
            Vec::new()
        };
        pairs.sort();
        let fingerprint = format!("POST {path} {pairs:?}");
        Ok(Self {
            key,
            params: Params::new(pairs),
            fingerprint,
        })
    }
}

/// The query parameters of an authorized GET.
#[derive(Debug)]
pub(crate) struct QueryParams(pub(crate) Params);

impl<S: Send + Sync> FromRequestParts<S> for QueryParams {
    type Rejection = ApiResponse;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiResponse> {
        authorize(&parts.headers)?;
        let query = Query::<Vec<(String, String)>>::from_request_parts(parts, state).await;
        let pairs =
            query.map_err(|error| ApiResponse::invalid("query_invalid", "", &error.body_text()));
        Ok(Self(Params::new(pairs?.0)))
    }
}

/// Returns the API key.
pub(super) fn authorize(headers: &HeaderMap) -> Result<&str, ApiResponse> {
    let authorization = headers
        .get(header::AUTHORIZATION)
        .and_then(|value| value.to_str().ok());
    match authorization.and_then(|value| value.strip_prefix("Bearer ")) {
        // Whoever sends a live key expects real money to move.
        Some(key) if key.contains("_live_") => Err(ApiResponse::live_key()),
        Some(key) if !key.trim().is_empty() && !key.starts_with("sk_expired_") => Ok(key),
        _ => Err(ApiResponse::unauthorized()),
    }
}

fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, ApiResponse> {
    let Some(value) = headers.get("idempotency-key") else {
        return Ok(None);
    };
    match value.to_str() {
        Ok(key) if (1..=KEY_BYTES_MAX).contains(&key.len()) => Ok(Some(key.to_owned())),
        _ => Err(ApiResponse::invalid(
            "idempotency_key_invalid",
            "Idempotency-Key",
            "An idempotency key is 1 to 255 visible ASCII characters.",
        )),
    }
}

/// The parameters of a request. A handler takes those that it supports; [`Params::finish`] rejects the rest.
#[derive(Debug, Default)]
pub(crate) struct Params(BTreeMap<String, String>);

impl Params {
    fn new(pairs: Vec<(String, String)>) -> Self {
        Self(pairs.into_iter().collect())
    }

    pub(crate) fn take(&mut self, name: &str) -> Option<String> {
        self.0.remove(name)
    }

    pub(crate) fn require(&mut self, name: &str) -> Result<String, ApiResponse> {
        self.take(name).ok_or_else(|| ApiResponse::missing(name))
    }

    /// A positive amount in minor units.
    pub(crate) fn take_amount(&mut self) -> Result<Option<i64>, ApiResponse> {
        let Some(text) = self.take("amount") else {
            return Ok(None);
        };
        match text.parse::<i64>() {
            Ok(amount) if amount > 0 => Ok(Some(amount)),
            _ => Err(ApiResponse::invalid(
                "parameter_invalid_integer",
                "amount",
                "amount must be a whole number of minor units, 1 or more.",
            )),
        }
    }

    /// The page size: 10 by default, at most 100.
    pub(crate) fn take_limit(&mut self) -> Result<usize, ApiResponse> {
        let Some(text) = self.take("limit") else {
            return Ok(10);
        };
        match text.parse::<usize>() {
            Ok(limit) if (1..=100).contains(&limit) => Ok(limit),
            _ => Err(ApiResponse::invalid(
                "parameter_invalid_integer",
                "limit",
                "limit must be 1 to 100.",
            )),
        }
    }

    /// `created[gte]` and `created[lt]`, in seconds since the epoch.
    pub(crate) fn take_created(&mut self) -> Result<Range<i64>, ApiResponse> {
        let mut take = |name, default| {
            let invalid = |_| {
                let message = "A time is a whole number of seconds.";
                ApiResponse::invalid("parameter_invalid_integer", name, message)
            };
            let text = self.take(name);
            text.map_or(Ok(default), |text| text.parse().map_err(invalid))
        };
        Ok(take("created[gte]", i64::MIN)?..take("created[lt]", i64::MAX)?)
    }

    /// `metadata[name]=value` pairs.
    pub(crate) fn take_metadata(&mut self) -> BTreeMap<String, String> {
        let mut metadata = BTreeMap::new();
        self.0.retain(|name, value| {
            let inner = name
                .strip_prefix("metadata[")
                .and_then(|rest| rest.strip_suffix(']'));
            if let Some(inner) = inner {
                metadata.insert(inner.to_owned(), std::mem::take(value));
            }
            inner.is_none()
        });
        metadata
    }

    /// Rejects unknown parameters, so that a misspelt one is noticed.
    pub(crate) fn finish(self) -> Result<(), ApiResponse> {
        match self.0.keys().next() {
            None => Ok(()),
            Some(name) => {
                let message = format!("Received unknown parameter: {name}");
                Err(ApiResponse::invalid("parameter_unknown", name, &message))
            }
        }
    }
}

/// Applies one of Stripe's rules for amounts. `currency` is in lower case.
pub(super) fn check_amount(
    minor: i64,
    currency: &str,
    rule: fn(Money) -> Result<(), Unsupported>,
) -> Result<(), ApiResponse> {
    let Ok(currency) = Currency::parse(&currency.to_ascii_uppercase()) else {
        let message = format!("Invalid currency: {currency}.");
        return Err(ApiResponse::invalid(
            "parameter_invalid",
            "currency",
            &message,
        ));
    };
    let (code, error) = match rule(Money { minor, currency }) {
        // Stripe has its own decimals for such a currency.
        Ok(()) | Err(Unsupported::Currency(_)) => return Ok(()),
        Err(error @ Unsupported::TooSmall { .. }) => ("amount_too_small", error),
        Err(error @ Unsupported::TooLarge { .. }) => ("amount_too_large", error),
        Err(error) => ("parameter_invalid_integer", error),
    };
    Err(ApiResponse::invalid(code, "amount", &error.to_string()))
}
