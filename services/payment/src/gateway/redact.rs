//! Makes the processor's own text safe to store, to log and to print.

/// Its usual messages have up to 400 characters.
const CHARS_MAX: usize = 600;
/// Keys, and tokens that are enough to charge a card.
const SECRET_PREFIXES: [&str; 9] = [
    "sk_", "rk_", "pk_", "whsec_", "pm_", "card_", "src_", "tok_", "ctoken_",
];
const SECRET_PARTS: [&str; 4] = ["k_live_", "k_test_", "_secret_", "***"];
/// The shortest card number.
const CARD_DIGITS_MIN: usize = 12;

/// One line of limited length, without keys, card tokens and card numbers.
pub(super) fn redact(text: &str) -> String {
    let is_in_word =
        |character: char| character.is_ascii_alphanumeric() || matches!(character, '_' | '*');
    let mut line = String::new();
    for piece in text.split_inclusive(|character| !is_in_word(character)) {
        let word = piece.trim_end_matches(|character| !is_in_word(character));
        match visible_prefix(word) {
            Some(prefix) => line.extend([prefix, "…"]),
            None => line.push_str(word),
        }
        line.extend(piece.chars().skip(word.len()).map(printable));
    }
    if let Some((end, _)) = line.char_indices().nth(CHARS_MAX) {
        line.replace_range(end.., "…");
    }
    line
}

/// What may be shown of a secret; `None` for any other word.
fn visible_prefix(word: &str) -> Option<&'static str> {
    // The processor's codes begin like its older tokens: `card_declined`.
    let is_code = word.starts_with("card_")
        && (word.bytes()).all(|byte| byte.is_ascii_lowercase() || byte == b'_');
    let is_card_number =
        word.len() >= CARD_DIGITS_MIN && word.bytes().all(|byte| byte.is_ascii_digit());
    let has_secret = is_card_number || SECRET_PARTS.iter().any(|part| word.contains(part));
    let prefix = SECRET_PREFIXES
        .into_iter()
        .find(|prefix| word.starts_with(prefix));
    prefix.filter(|_| !is_code).or(has_secret.then_some(""))
}

/// PostgreSQL rejects NUL. The others would break a line, or change its direction.
fn printable(character: char) -> char {
    let is_layout = matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    if character.is_control() || is_layout {
        ' '
    } else {
        character
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_tokens_and_card_numbers_are_masked() {
        for (text, shown) in [
            ("key 'rk_live_****Ab12' lacks", "key 'rk_…' lacks"),
            ("Bearer%20sk_test_51x.", "Bearer%…."),
            ("Invalid key: hunt****er22", "Invalid key: …"),
            ("pi_1_secret_x9, whsec_1", "…, whsec_…"),
            ("(pm_1Abc) or card_1Abc", "(pm_…) or card_…"),
            ("No such token: 'ctoken_1Abc'", "No such token: 'ctoken_…'"),
            ("No such card: 4242424242424242", "No such card: …"),
        ] {
            assert_eq!(redact(text), shown);
        }
        let harmless = "card_declined for cus_1 (pi_1), 0,50 €: grant rak_event_read";
        assert_eq!(redact(harmless), harmless);
    }

    #[test]
    fn text_becomes_one_printable_line_of_limited_length() {
        assert_eq!(redact("a\0b\n\u{1b}[2J\u{202e}茶"), "a b  [2J 茶");
        assert_eq!(redact(&"茶".repeat(5_000)).chars().count(), CHARS_MAX + 1);
    }
}
