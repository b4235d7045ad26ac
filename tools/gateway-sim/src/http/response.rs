//! Responses in Stripe's format.

use axum::{
    Json,
    http::{HeaderValue, StatusCode},
    response::{IntoResponse, Response},
};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::{
    model::{API_VERSION, Decline, Intent},
    store::{StoreError, StoredResponse},
};

#[derive(Debug, Clone)]
pub(crate) struct ApiResponse {
    pub(crate) status: StatusCode,
    pub(crate) body: Value,
    replayed: bool,
}

/// The result of a handler: both cases are sent to the client.
pub(crate) type HandlerResult = Result<ApiResponse, ApiResponse>;

impl ApiResponse {
    pub(crate) fn ok(body: Value) -> Self {
        Self {
            status: StatusCode::OK,
            body,
            replayed: false,
        }
    }

    /// The response that is stored under an idempotency key.
    pub(crate) fn replayed(stored: StoredResponse) -> Self {
        // Stored codes are valid.
        let status = StatusCode::from_u16(stored.status).unwrap_or(StatusCode::OK);
        Self {
            status,
            body: stored.body,
            replayed: true,
        }
    }

    /// The first `limit` of `objects`, as a page of a list.
    pub(crate) fn list(url: &str, mut objects: impl Iterator<Item = Value>, limit: usize) -> Self {
        let data: Vec<Value> = objects.by_ref().take(limit).collect();
        let has_more = objects.next().is_some();
        Self::ok(json!({"object": "list", "url": url, "has_more": has_more, "data": data}))
    }

    pub(crate) fn invalid(code: &str, param: &str, message: &str) -> Self {
        Self::error(
            StatusCode::BAD_REQUEST,
            &json!({
                "type": "invalid_request_error", "code": code, "param": param, "message": message,
            }),
        )
    }

    /// An invalid request for which Stripe has no `code`.
    pub(crate) fn refused(param: &str, message: &str) -> Self {
        Self::error(
            StatusCode::BAD_REQUEST,
            &json!({"type": "invalid_request_error", "param": param, "message": message}),
        )
    }

    pub(crate) fn missing(param: &str) -> Self {
        let message = format!("Missing required param: {param}.");
        Self::invalid("parameter_missing", param, &message)
    }

    pub(crate) fn not_found(what: &str, id: &str) -> Self {
        Self::error(
            StatusCode::NOT_FOUND,
            &json!({
                "type": "invalid_request_error",
                "code": "resource_missing",
                "message": format!("No such {what}: '{id}'"),
            }),
        )
    }

    /// The intent's state does not allow the request. The response contains the intent.
    pub(crate) fn unexpected_state(verb: &str, intent: &Intent) -> Self {
        let status = intent.status.as_str();
        Self::error(
            StatusCode::BAD_REQUEST,
            &json!({
                "type": "invalid_request_error",
                "code": "payment_intent_unexpected_state",
                "message": format!("You cannot {verb} this PaymentIntent because it has a status of {status}."),
                "payment_intent": intent.render(),
            }),
        )
    }

    pub(crate) fn declined(decline: &Decline, intent: &Intent) -> Self {
        Self::error(StatusCode::PAYMENT_REQUIRED, &decline.render()).with_intent(intent)
    }

    /// Adds the intent to an error.
    pub(crate) fn with_intent(mut self, intent: &Intent) -> Self {
        if let Some(fields) = self.body.get_mut("error").and_then(Value::as_object_mut) {
            fields.insert("payment_intent".to_owned(), intent.render());
        }
        self
    }

    /// `permission` is Stripe's name without its prefix, such as `refund_write`.
    pub(crate) fn forbidden(permission: &str) -> Self {
        let message = format!(
            "The provided key does not have the required permissions for this endpoint. \
             Having the 'rak_{permission}' permission would allow this request to continue."
        );
        Self::error(
            StatusCode::FORBIDDEN,
            &json!({"type": "invalid_request_error", "message": message}),
        )
    }

    pub(crate) fn rate_limited() -> Self {
        Self::too_many("rate_limit", "Too many requests in one second.")
    }

    pub(crate) fn lock_timeout() -> Self {
        Self::too_many("lock_timeout", "Another request is using this object.")
    }

    fn too_many(code: &str, message: &str) -> Self {
        Self::error(
            StatusCode::TOO_MANY_REQUESTS,
            &json!({"type": "invalid_request_error", "code": code, "message": message}),
        )
    }

    pub(crate) fn key_reused() -> Self {
        Self::error(
            StatusCode::BAD_REQUEST,
            &json!({
                "type": "idempotency_error",
                "message": "This idempotency key was first used with another request.",
            }),
        )
    }

    pub(crate) fn key_in_use() -> Self {
        Self::error(
            StatusCode::CONFLICT,
            &json!({
                "type": "idempotency_error",
                "code": "idempotency_key_in_use",
                "message": "Another request with this idempotency key is still running.",
            }),
        )
    }

    pub(crate) fn unauthorized() -> Self {
        Self::error(
            StatusCode::UNAUTHORIZED,
            &json!({
                "type": "invalid_request_error",
                "message": "You did not provide a valid API key: send Authorization: Bearer sk_test_…",
            }),
        )
    }

    pub(crate) fn live_key() -> Self {
        Self::error(
            StatusCode::UNAUTHORIZED,
            &json!({
                "type": "invalid_request_error",
                "message": "This is a simulator, which moves no money and refuses live keys. Send a test key, or call Stripe.",
            }),
        )
    }

    /// The 500 of the cards that store one.
    pub(crate) fn server_error() -> Self {
        let status = StatusCode::INTERNAL_SERVER_ERROR;
        Self::api_error(status, "An unknown error occurred.")
    }

    /// An error of the processor itself.
    pub(crate) fn api_error(status: StatusCode, message: &str) -> Self {
        Self::error(status, &json!({"type": "api_error", "message": message}))
    }

    fn error(status: StatusCode, error: &Value) -> Self {
        Self {
            status,
            body: json!({ "error": error }),
            replayed: false,
        }
    }
}

impl From<StoreError> for ApiResponse {
    fn from(error: StoreError) -> Self {
        tracing::error!(error = &error as &dyn std::error::Error, "store error");
        Self::api_error(
            StatusCode::INTERNAL_SERVER_ERROR,
            "The store cannot be read or written.",
        )
    }
}

impl From<redb::Error> for ApiResponse {
    fn from(error: redb::Error) -> Self {
        StoreError::from(error).into()
    }
}

impl IntoResponse for ApiResponse {
    fn into_response(self) -> Response {
        let mut response = (self.status, Json(self.body)).into_response();
        if self.replayed {
            let headers = response.headers_mut();
            headers.insert("idempotent-replayed", HeaderValue::from_static("true"));
        }
        response
    }
}

/// Adds the headers that every response of Stripe's API has.
pub(super) async fn identify(response: Response) -> impl IntoResponse {
    let id = format!("req_{}", Uuid::now_v7().simple());
    let version = API_VERSION.to_owned();
    ([("request-id", id), ("stripe-version", version)], response)
}
