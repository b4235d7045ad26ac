//! A saga's data and results, without the values that their keys declare to be secret.

use serde_json::Value;

/// A key that contains one of these, in any case and with any separators, names a secret.
const SECRET_WORDS: [&str; 9] = [
    "accesskey",
    "apikey",
    "authorization",
    "cookie",
    "credential",
    "password",
    "privatekey",
    "secret",
    "token",
];

/// As JSON text.
pub(super) fn redacted_json(mut value: Value) -> String {
    redact(&mut value);
    value.to_string()
}

fn redact(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(redact),
        Value::Object(fields) => {
            for (key, value) in fields {
                if names_a_secret(key) {
                    *value = "[redacted]".into();
                } else {
                    redact(value);
                }
            }
        }
        _ => {}
    }
}

fn names_a_secret(key: &str) -> bool {
    let letters = key.to_lowercase().replace(['_', '-', ' '], "");
    SECRET_WORDS.iter().any(|word| letters.contains(word))
}
