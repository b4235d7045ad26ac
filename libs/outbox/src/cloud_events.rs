//! Makes the names that a writer has given valid in `CloudEvents`, whose readers refuse the whole record otherwise.
//!
//! `debezium_attributes.sql` does the same for Debezium.

use std::collections::BTreeMap;

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use crate::publisher::CONTENT_TYPE;

const PREFIX: &str = "ce_";
/// These are the characters that the path of a URI cannot have, besides those beyond ASCII.
#[rustfmt::skip]
const NOT_IN_A_URI: &AsciiSet = &CONTROLS
    .add(b' ').add(b'"').add(b'#').add(b'%').add(b'<').add(b'>').add(b'?').add(b'[').add(b'\\').add(b']')
    .add(b'^').add(b'`').add(b'{').add(b'|').add(b'}');

/// Returns the attribute `type`, which must not be empty.
pub(crate) fn valid_type(event_type: String) -> String {
    if event_type.is_empty() {
        "untyped".to_owned()
    } else {
        event_type
    }
}

/// Returns the attribute `dataschema`, which must be a URI also for a type such as PHP's `App\Events\Paid`.
pub(crate) fn schema(base: &str, event_type: &str) -> String {
    format!("{base}{}", utf8_percent_encode(event_type, NOT_IN_A_URI))
}

/// Renames the headers that a reader would take for invalid attributes. Of two with the same new name, one that
/// needed no renaming stays.
pub(crate) fn with_valid_names(mut headers: BTreeMap<String, String>) -> BTreeMap<String, String> {
    let invalid = headers.extract_if(.., |name, _value| valid_name(name).is_some());
    for (name, value) in invalid.collect::<Vec<_>>() {
        headers
            .entry(valid_name(&name).unwrap_or(name))
            .or_insert(value);
    }
    headers
}

/// Returns another name if this one is not valid. An attribute has only `a-z` and `0-9`, and some readers ignore case.
fn valid_name(name: &str) -> Option<String> {
    let lower = name.to_ascii_lowercase();
    let valid = match lower.strip_prefix(PREFIX) {
        Some(attribute) => {
            match &*attribute.replace(|character: char| !character.is_ascii_alphanumeric(), "") {
                // The record's value and its content type are no headers of this kind.
                "" | "data" | "datacontenttype" => format!("x_{name}"),
                attribute => format!("{PREFIX}{attribute}"),
            }
        }
        None if lower == CONTENT_TYPE => lower,
        None => return None,
    };
    (valid != name).then_some(valid)
}
