//! Makes the names that a writer has given valid in `CloudEvents`, whose readers refuse the whole record otherwise.
//!
//! `debezium_attributes.sql` does the same for Debezium.

use std::collections::BTreeMap;

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use crate::publisher::CONTENT_TYPE;

const PREFIX: &str = "ce_";
/// Readers use these names for the record's value, or know them from an older version.
const NO_EXTENSIONS: [&str; 4] = ["", "data", "datacontenttype", "schemaurl"];
#[rustfmt::skip]
const OF_THE_RELAY: [&str; 9] =
    ["aggregatetype", "aggregateversion", "dataschema", "id", "source", "specversion", "subject", "time", "type"];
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

/// Renames the headers that a reader would take for invalid attributes. One whose valid name is taken gets `x_` before
/// its own, which makes it a plain header.
pub(crate) fn with_valid_names(mut headers: BTreeMap<String, String>) -> BTreeMap<String, String> {
    let invalid = headers.extract_if(.., |name, _value| !is_valid(name));
    for (name, value) in invalid.collect::<Vec<_>>() {
        let free = attribute_of(&name)
            .filter(|attribute| name.is_ascii() && !OF_THE_RELAY.contains(&&**attribute));
        let free = free.map(|attribute| format!("{PREFIX}{attribute}"));
        let free = free.filter(|new| is_valid(new) && !headers.contains_key(new));
        headers.insert(free.unwrap_or_else(|| format!("x_{name}")), value);
    }
    headers
}

/// Some readers ignore the case of a header's name.
fn is_valid(name: &str) -> bool {
    match attribute_of(name) {
        Some(attribute) => {
            name.strip_prefix(PREFIX) == Some(&attribute) && !NO_EXTENSIONS.contains(&&*attribute)
        }
        None => name == CONTENT_TYPE || !name.eq_ignore_ascii_case(CONTENT_TYPE),
    }
}

/// Returns the attribute that a header stands for, with only the characters that it may have.
fn attribute_of(name: &str) -> Option<String> {
    let (prefix, rest) = name.split_at_checked(PREFIX.len())?;
    let valid = rest.chars().filter(char::is_ascii_alphanumeric);
    (prefix.eq_ignore_ascii_case(PREFIX)).then(|| valid.collect::<String>().to_ascii_lowercase())
}
