//! Messages and errors → JSON.

use axum::{
    Json,
    response::{IntoResponse as _, Response},
};
use http::{HeaderValue, StatusCode, header};
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use tercet_grpc_status::{Code, ErrorDomain, Reason, code_name, decode};
use tonic::Status;

use super::spelling::Spelling;
use crate::server::MESSAGE_TOO_LARGE;

/// With its zeros and empty lists, so that a client need not know the defaults.
pub(super) struct ProtoJson(pub(super) DynamicMessage);

impl Serialize for ProtoJson {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let options = SerializeOptions::new().skip_default_fields(false);
        self.0.serialize_with_options(to, &options)
    }
}

/// Writes errors in the form of AIP-193, and repeats their reason beside the message.
pub(super) struct Errors {
    pub(super) domain: ErrorDomain,
    statuses: &'static [(Reason, u16)],
    details: MessageDescriptor,
}

impl Errors {
    pub(super) fn new(
        domain: ErrorDomain,
        statuses: &'static [(Reason, u16)],
    ) -> Result<Self, String> {
        let mut pool = DescriptorPool::global();
        pool.decode_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
            .map_err(|it| it.to_string())?;
        let details = pool.get_message_by_name("google.rpc.Status");
        Ok(Self {
            domain,
            statuses,
            details: details.ok_or("google.rpc.Status has no descriptor")?,
        })
    }

    pub(super) fn http_status(&self, error: &Status) -> StatusCode {
        let reason = decode(error).reason;
        let mut own = self.statuses.iter().chain(&[(MESSAGE_TOO_LARGE, 413)]);
        let own = own.find(|(it, _)| it.as_str() == reason).map(|(_, it)| *it);
        let status = own.unwrap_or(match error.code() {
            Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => 400,
            Code::Unauthenticated => 401,
            Code::PermissionDenied => 403,
            Code::NotFound => 404,
            Code::Aborted | Code::AlreadyExists => 409,
            Code::ResourceExhausted => 429,
            Code::Cancelled => 499,
            Code::Unimplemented => 501,
            Code::Unavailable => 503,
            Code::DeadlineExceeded => 504,
            Code::Ok | Code::Unknown | Code::Internal | Code::DataLoss => 500,
        });
        StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    pub(super) fn body(&self, status: StatusCode, error: &Status) -> Value {
        let details = DynamicMessage::decode(self.details.clone(), error.details()).ok();
        let details = details.and_then(|it| serde_json::to_value(it).ok()?.get("details").cloned());
        json!({"error": {
            "code": status.as_u16(),
            "status": code_name(error.code()),
            "reason": decode(error).reason,
            "message": error.message(),
            "details": details.unwrap_or(json!([])),
        }})
    }

    pub(super) fn response(&self, status: StatusCode, error: &Status) -> Response {
        self.spelled_response(status, error, &Spelling::default())
    }

    pub(super) fn spelled_response(
        &self,
        status: StatusCode,
        error: &Status,
        spelling: &Spelling,
    ) -> Response {
        let mut body = self.body(status, error);
        spelling.apply(&mut body);
        let mut response = (status, Json(body)).into_response();
        let headers = response.headers_mut();
        if let Some(wait) = decode(error).retry_after {
            let seconds = wait.as_secs() + u64::from(wait.subsec_nanos() > 0);
            headers.insert(header::RETRY_AFTER, seconds.into());
        }
        if status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}
