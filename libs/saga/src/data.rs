//! Finds the fields of stored data that a saga's type no longer reads.

use serde::Deserialize as _;
use serde_json::Value;

use crate::step::Saga;

/// Returns the fields of `stored` that have a value, that `S::Data` ignores, and that are not among
/// [`Saga::DROPPED_FIELDS`]. A nested one is named as in `payee.iban`, without the positions in lists.
///
/// # Errors
/// `stored` cannot be read as `S::Data`.
pub fn lost_fields<S: Saga>(stored: &Value) -> serde_json::Result<Vec<String>> {
    let data = S::Data::deserialize(stored)?;
    let written = serde_json::to_value(&data)?;
    // A field that is not written again may still be read, under an alias. Then another value changes the result.
    let is_ignored = |pointer: &str| {
        let mut changed = stored.clone();
        if let Some(field) = changed.pointer_mut(pointer) {
            *field = "\0".into();
        }
        S::Data::deserialize(&changed).is_ok_and(|it| it == data)
    };
    let (mut lost, mut open) = (Vec::new(), vec![(String::new(), String::new(), stored)]);
    while let Some((pointer, name, value)) = open.pop() {
        let kept = written.pointer(&pointer);
        match value {
            _ if value.is_null() || kept == Some(value) || S::DROPPED_FIELDS.contains(&&*name) => {}
            _ if kept.is_none() && is_ignored(&pointer) => lost.push(name),
            Value::Object(fields) => open.extend(fields.iter().map(|(field, it)| {
                let (escaped, dot) = (
                    field.replace('~', "~0").replace('/', "~1"),
                    if name.is_empty() { "" } else { "." },
                );
                (
                    format!("{pointer}/{escaped}"),
                    format!("{name}{dot}{field}"),
                    it,
                )
            })),
            Value::Array(items) => {
                open.extend(
                    (0..)
                        .zip(items)
                        .map(|(at, it)| (format!("{pointer}/{at}"), name.clone(), it)),
                );
            }
            _ => {}
        }
    }
    lost.sort();
    lost.dedup();
    Ok(lost)
}
