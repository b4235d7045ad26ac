//! CloudEvents in structured mode, where the payload is a JSON object with the attributes and the data.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, value::RawValue};

use crate::{BoxError, Envelope, HandleError};

const CONTENT_TYPE: &str = "content-type";

impl Envelope {
    /// Converts an event in structured mode (`application/cloudevents+json`): its attributes become `ce_` headers,
    /// and its data the payload. An event in binary mode is returned unchanged.
    ///
    /// Returns [`HandleError::Poison`] for an invalid event, a batch, or a format other than JSON.
    pub fn into_binary_mode(self) -> Result<Self, HandleError> {
        let format = self.media_type();
        let converted = if format == "application/cloudevents+json" {
            self.unpack()
        } else if format.starts_with("application/cloudevents") {
            Err("only single events in JSON are supported".into())
        } else {
            Ok(self)
        };
        converted
            .map_err(|error| HandleError::Poison(format!("cannot read {format}: {error}").into()))
    }

    /// The content type without parameters such as the charset.
    fn media_type(&self) -> String {
        let content_type = self.header(CONTENT_TYPE).unwrap_or_default();
        let media_type = content_type.split(';').next().unwrap_or_default();
        media_type.trim().to_ascii_lowercase()
    }

    fn unpack(mut self) -> Result<Self, BoxError> {
        let body = std::mem::take(&mut self.payload);
        // Raw, because parsing the data would round its long numbers.
        let mut members: BTreeMap<String, &RawValue> = serde_json::from_slice(&body)?;
        let data = members.remove("data");
        members.retain(|_, value| value.get() != "null");
        let encoded = members.remove("data_base64");
        for required in ["id", "source", "type"] {
            if !members.contains_key(required) {
                return Err(format!("the attribute {required} is missing").into());
            }
        }
        self.headers
            .insert(CONTENT_TYPE.to_owned(), "application/json".to_owned());
        for (name, value) in members {
            let header = match name.as_str() {
                "datacontenttype" => CONTENT_TYPE.to_owned(),
                _ => format!("ce_{name}"),
            };
            self.headers.insert(header, text(value)?);
        }
        let is_json = self.media_type().rsplit(['/', '+']).next() == Some("json");
        self.payload = match (encoded, data) {
            (Some(encoded), _) => STANDARD.decode(text(encoded)?)?,
            (None, Some(data)) if is_json => data.get().as_bytes().to_vec(),
            (None, Some(data)) => text(data)?.into_bytes(),
            (None, None) => Vec::new(),
        };
        Ok(self)
    }
}

/// A string's content, or any other value as it is written.
fn text(value: &RawValue) -> serde_json::Result<String> {
    Ok(match serde_json::from_str(value.get())? {
        Value::String(text) => text,
        _ => value.get().to_owned(),
    })
}
