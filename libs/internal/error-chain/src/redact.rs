//! Makes an error's text safe to store, and to show to operators.
//!
//! The text comes from code that we do not know, such as an HTTP client that names its URL. So secrets are recognised
//! by where they stand and by what they look like, and in doubt a word is masked.

const CHARS_MAX: usize = 400;
const MASK: &str = "…";
/// A value follows a name that ends in one of these, and `=` or `:`.
const SECRET_NAMES: [&str; 11] = [
    "password",
    "passwd",
    "pwd",
    "secret",
    "token",
    "key",
    "authorization",
    "cookie",
    "signature",
    "credential",
    "credentials",
];
/// A credential follows these without a separator.
const SCHEMES: [&str; 2] = ["bearer", "basic"];
const SECRET_PARTS: [&str; 4] = ["k_live_", "k_test_", "secret_", "whsec_"];
/// Shorter mixes of letters and digits are usually IDs.
const TOKEN_LEN_MIN: usize = 20;
const CARD_DIGITS: std::ops::RangeInclusive<usize> = 13..=19;

/// One line of at most 400 characters. Masked are the user and the query of a URL, the value after a name such as
/// `password` or `Bearer`, card numbers, and words that look like keys. UUIDs stay.
///
/// ```
/// let text = "403 for url (https://me:pw@crm.example/contacts?key=1): bad token=abc";
/// assert_eq!(tercet_error_chain::redact(text), "403 for url (https://…@crm.example/contacts?…): bad token=…");
/// ```
pub fn redact(text: &str) -> String {
    // Whole words beyond the limit are dropped first, so a large text takes little time.
    let words = text.split(|it: char| it.is_whitespace() || is_unprintable(it));
    let words = words.filter(|word| !word.is_empty()).take(CHARS_MAX);
    let words: Vec<String> = words.map(mask_url).collect();
    let mut line = mask_values(&words.join(" "));
    if let Some((end, _)) = line.char_indices().nth(CHARS_MAX) {
        line.replace_range(end.., MASK);
    }
    line
}

/// PostgreSQL rejects NUL. The others would break a line, or change its direction.
fn is_unprintable(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn mask_url(word: &str) -> String {
    let Some((scheme, rest)) = word.split_once("://") else {
        return word.to_owned();
    };
    let url = rest.trim_end_matches([')', ':', ',', '.', '"', '\'', '>']);
    let punctuation = rest.strip_prefix(url).unwrap_or_default();
    // The last `@`: a password that was not encoded may have any character.
    let (user, url) = url
        .rsplit_once('@')
        .map_or(("", url), |(_, host)| ("…@", host));
    let (url, query) = url
        .split_once(['?', '#'])
        .map_or((url, ""), |(path, _)| (path, "?…"));
    format!("{scheme}://{user}{url}{query}{punctuation}")
}

fn mask_values(mut rest: &str) -> String {
    let is_in_word = |it: char| it.is_ascii_alphanumeric() || matches!(it, '_' | '-');
    let mut line = String::new();
    while let Some(start) = rest.find(is_in_word) {
        let (before, from_word) = rest.split_at(start);
        let end = from_word.find(|it| !is_in_word(it));
        let (word, after) = from_word.split_at(end.unwrap_or(from_word.len()));
        line.extend([before, if looks_secret(word) { MASK } else { word }]);
        rest = after;
        if let Some((separator, after_value)) = secret_after(word, after) {
            line.extend([separator, MASK]);
            rest = after_value;
        }
    }
    line + rest
}

/// If `word` announces a secret: what stands between the two, and the text after the secret.
fn secret_after<'a>(word: &str, after: &'a str) -> Option<(&'a str, &'a str)> {
    let name = word.to_ascii_lowercase();
    let value = after.trim_start_matches([' ', '=', ':', '"', '\'', '\\']);
    let separator = after.strip_suffix(value)?;
    let is_named =
        SECRET_NAMES.iter().any(|it| name.ends_with(it)) && separator.contains(['=', ':']);
    let has_scheme = SCHEMES.contains(&&*name) && separator == " ";
    let is_scheme = |text: &str| SCHEMES.iter().any(|it| text.eq_ignore_ascii_case(it));
    let first_word = value.split(' ').next().unwrap_or_default();
    if !(is_named || has_scheme) || value.is_empty() || is_scheme(first_word) {
        return None;
    }
    let end = match separator.chars().next_back() {
        Some(quote @ ('"' | '\'')) => value.find(quote),
        _ => value.find(' '),
    };
    Some((separator, value.split_at(end.unwrap_or(value.len())).1))
}

fn looks_secret(word: &str) -> bool {
    let is_card = CARD_DIGITS.contains(&word.len()) && word.bytes().all(|it| it.is_ascii_digit());
    let is_token = |part: &str| {
        part.len() >= TOKEN_LEN_MIN && !part.bytes().all(|it| it.is_ascii_alphabetic())
    };
    is_card
        || word.split(['_', '-']).any(is_token)
        || SECRET_PARTS.iter().any(|part| word.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_wherever_they_stand() {
        for (text, shown) in [
            ("postgres://app:p@ss/w@db/shop", "postgres://…@db/shop"),
            (
                "(https://a.example/x?t=1&u=2): 403",
                "(https://a.example/x?…): 403",
            ),
            (
                "Authorization: Bearer a.b.c sent",
                "Authorization: Bearer … sent",
            ),
            ("Authorization: abc", "Authorization: …"),
            (
                r#"{"api_key": "a b", "n": 1}"#,
                r#"{"api_key": "…", "n": 1}"#,
            ),
            ("PASSWORD=hünter2! host=db", "PASSWORD=… host=db"),
            ("key sk_live_1x is revoked", "key … is revoked"),
            ("ghp_16C7e42F292c6912E7710c838347Ae178B4a!", "…!"),
            ("card 4242424242424242", "card …"),
        ] {
            assert_eq!(redact(text), shown);
            assert_eq!(
                redact(shown),
                shown,
                "participant and orchestrator both redact"
            );
        }
    }

    #[test]
    fn causes_and_ids_stay() {
        let text = "403 Forbidden: the key lacks contacts.write (größe) for 01937b1e-0000-7000-8000-000000000001";
        assert_eq!(redact(text), text);
    }

    #[test]
    fn text_becomes_one_short_line() {
        assert_eq!(redact("a\r\n\0b\u{202e}"), "a b");
        assert_eq!(redact(&"ä".repeat(9000)).chars().count(), CHARS_MAX + 1);
    }
}
