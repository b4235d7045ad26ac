//! Path, query and body → the request's message.

use std::sync::{Arc, OnceLock};

use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::body::{Body as _, Bytes, Incoming};
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, ReflectMessage as _};
use serde_json::{Value, json};
use serde_path_to_error::{Deserializer, Track};
use tercet_grpc_status::{Code, ErrorDomain, Problem};

use crate::server::{MESSAGE_BYTES_MAX, MESSAGE_MALFORMED, MESSAGE_TOO_LARGE};

/// Of a name or a value that an error repeats.
const SHOWN_CHARS_MAX: usize = 200;

pub(super) enum Unreadable {
    TooLarge,
    /// Where, and why.
    Malformed(String, String),
}

impl Unreadable {
    fn at(field: &str, why: impl std::fmt::Display) -> Self {
        let short = |text: &str| text.chars().take(SHOWN_CHARS_MAX).collect();
        Self::Malformed(short(field), short(&why.to_string()))
    }

    pub(super) fn into_problem(self, domain: ErrorDomain) -> Problem {
        let problem =
            |reason, message| Problem::new(domain, Code::InvalidArgument, reason, message);
        match self {
            Self::TooLarge => problem(
                MESSAGE_TOO_LARGE,
                format!("the body has more than {MESSAGE_BYTES_MAX} bytes"),
            ),
            Self::Malformed(field, why) => problem(
                MESSAGE_MALFORMED,
                format!("{field}: {why}; /openapi.json describes the request"),
            )
            .bad_field(field, why),
        }
    }
}

/// `parameters` are the fields of the path and of the query. The content type is not read, so that `curl -d` works.
pub(super) async fn read(
    descriptor: MessageDescriptor,
    parameters: Vec<(String, String)>,
    body: Incoming,
    received: Arc<OnceLock<Bytes>>,
) -> Result<DynamicMessage, Unreadable> {
    if body.size_hint().lower() > MESSAGE_BYTES_MAX as u64 {
        return Err(Unreadable::TooLarge);
    }
    let body = match Limited::new(body, MESSAGE_BYTES_MAX).collect().await {
        Ok(body) => body.to_bytes(),
        Err(error) if error.is::<LengthLimitError>() => return Err(Unreadable::TooLarge),
        Err(error) => return Err(Unreadable::at("body", error)),
    };
    // Windows writes a byte order mark into files.
    let json = body.slice_ref(body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&body));
    let mut message = match &received.get_or_init(|| json)[..] {
        [] => DynamicMessage::new(descriptor),
        json => parse(descriptor, json)?,
    };
    for (name, text) in parameters {
        set(&mut message, &name, text).map_err(|why| Unreadable::at(&name, why))?;
    }
    Ok(message)
}

fn parse(descriptor: MessageDescriptor, json: &[u8]) -> Result<DynamicMessage, Unreadable> {
    let (mut json, mut track) = (serde_json::Deserializer::from_slice(json), Track::new());
    let message = DynamicMessage::deserialize(descriptor, Deserializer::new(&mut json, &mut track));
    let message = message.and_then(|it| json.end().map(|()| it));
    message.map_err(|error| match track.path().to_string().as_str() {
        "." | "?" => Unreadable::at("body", error),
        path => Unreadable::at(path, error),
    })
}

fn set(message: &mut DynamicMessage, name: &str, text: String) -> Result<(), String> {
    let descriptor = message.descriptor();
    let field = descriptor
        .get_field_by_json_name(name)
        .or_else(|| descriptor.get_field_by_name(name))
        .ok_or("unknown parameter")?;
    // ProtoJSON reads every other scalar from a string.
    let value = match (field.kind(), text.parse()) {
        (Kind::Bool, Ok(flag)) => Value::Bool(flag),
        (kind, _) => Value::String(as_proto_json(&kind, text)),
    };
    let parsed = DynamicMessage::deserialize(descriptor, json!({ name: value }));
    let parsed = parsed.map_err(|error| error.to_string())?;
    let value = parsed.get_field(&field);
    if message.has_field(&field) && message.get_field(&field) != value {
        return Err("has two different values".to_owned());
    }
    message.set_field(&field, value.into_owned());
    Ok(())
}

/// For a query as people type it: `state=confirmed`, a day without a time, and an offset whose `+` is not encoded.
fn as_proto_json(kind: &Kind, text: String) -> String {
    match kind {
        Kind::Enum(values) => {
            let wanted = format!("{}_{text}", values.name());
            let mut names = values.values().map(|value| value.name().to_owned());
            let found = names.find(|name| name.eq_ignore_ascii_case(&wanted));
            found.unwrap_or(text)
        }
        Kind::Message(message) if message.full_name() == "google.protobuf.Timestamp" => {
            if text.contains(':') {
                text.replace(' ', "+")
            } else {
                format!("{text}T00:00:00Z")
            }
        }
        _ => text,
    }
}
