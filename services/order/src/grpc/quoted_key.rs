//! HTTP's draft for `Idempotency-Key` puts the key in quotes, as a structured field: `"a1"` is the key `a1`.

use tercet_contracts::IDEMPOTENCY_KEY;
use tercet_idempotency::Key;
use tonic::metadata::MetadataMap;

use super::convert::idempotency_key;
use crate::error::Error;

/// Removes the quotes from the call's key. They stay if `is_stored` finds the key with them, as an earlier release has
/// stored it. Otherwise the repeat of a call to that release would take effect again.
pub(super) async fn unquote<F: Future<Output = Result<bool, Error>>>(
    metadata: &mut MetadataMap,
    is_stored: impl FnOnce(Key) -> F,
) -> Result<(), Error> {
    let Ok(sent) = idempotency_key(metadata) else {
        return Ok(());
    };
    let content = content(sent.as_str()).and_then(|content| content.parse().ok());
    if let Some(content) = content
        && !is_stored(sent).await?
    {
        metadata.insert(IDEMPOTENCY_KEY, content);
    }
    Ok(())
}

/// `None` if it is not a string by RFC 9651.
fn content(text: &str) -> Option<String> {
    let mut characters = text.strip_prefix('"')?.strip_suffix('"')?.chars();
    let mut content = String::new();
    while let Some(character) = characters.next() {
        content.push(match character {
            '\\' => characters.next().filter(|next| "\"\\".contains(*next))?,
            '"' => return None,
            other => other,
        });
    }
    Some(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_quoted_string_is_unquoted() {
        assert_eq!(content(r#""a1""#).unwrap(), "a1");
        assert_eq!(content(r#""a\"\\b""#).unwrap(), r#"a"\b"#);
        for other in ["a1", "\"", r#""a"#, r#""a"b""#, r#""a\b""#, r#""a\""#] {
            assert_eq!(content(other), None, "{other}");
        }
    }
}
