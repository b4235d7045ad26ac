//! Names the fields in an error as the client has spelled them.
//!
//! ProtoJSON accepts both `paymentMethod` and `payment_method`, and a service knows only the second. A client that looks
//! up an error's field in its own request or form would not find it.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::{Kind, MessageDescriptor};
use serde_json::Value;

use super::routes::Route;

/// The JSON names of the fields that the client has not spelled as in the `.proto` file, by their names there.
#[derive(Debug, Default)]
pub(super) struct Spelling(BTreeMap<String, String>);

impl Spelling {
    /// A field that was not sent is spelled like those that were.
    pub(super) fn of(route: &Route, query: &str, body: &[u8]) -> Self {
        let parameters = url::form_urlencoded::parse(query.as_bytes());
        let mut sent: BTreeSet<_> = parameters.map(|(name, _)| name.into_owned()).collect();
        add_keys(&serde_json::from_slice(body).unwrap_or_default(), &mut sent);
        let mut names = BTreeMap::new();
        add_names(&route.method.input(), &mut names);
        names.retain(|name, json_name| name != json_name && !route.has_variable(name));
        if names.keys().any(|name| sent.contains(name)) {
            names.retain(|_, json_name| sent.contains(json_name));
        }
        Self(names)
    }

    /// `body` is that of an error response.
    pub(super) fn apply(&self, body: &mut Value) {
        let Some(error) = body.get_mut("error") else {
            return;
        };
        self.replace_in(error, "message");
        let details = error.get_mut("details");
        let details = details.and_then(Value::as_array_mut).into_iter().flatten();
        let violations = details.filter_map(|it| it.get_mut("fieldViolations")?.as_array_mut());
        for violation in violations.flatten() {
            self.replace_in(violation, "field");
            self.replace_in(violation, "description");
        }
    }

    fn replace_in(&self, object: &mut Value, name: &str) {
        let Some(Value::String(text)) = object.get_mut(name) else {
            return;
        };
        let is_border = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
        let pieces = text.split_inclusive(is_border).map(|piece| {
            let word = piece.trim_end_matches(is_border);
            piece.replacen(word, self.0.get(word).map_or(word, String::as_str), 1)
        });
        *text = pieces.collect();
    }
}

fn add_keys(value: &Value, keys: &mut BTreeSet<String>) {
    for (key, field) in value.as_object().into_iter().flatten() {
        keys.insert(key.clone());
        add_keys(field, keys);
    }
    for item in value.as_array().into_iter().flatten() {
        add_keys(item, keys);
    }
}

fn add_names(message: &MessageDescriptor, names: &mut BTreeMap<String, String>) {
    for field in message.fields() {
        let known = names.insert(field.name().to_owned(), field.json_name().to_owned());
        // A message may contain itself.
        if let (Kind::Message(inner), None) = (field.kind(), known) {
            add_names(&inner, names);
        }
    }
}
