//! Small pieces of text.

use std::{fmt::Display, time::Duration};

use tercet_contracts::wkt::Timestamp;
use tercet_money::{Currency, Money};
use time::{OffsetDateTime, format_description::well_known::Rfc3339, macros::format_description};

/// `1234` EUR as `12.34 EUR`; with minor units if the currency is unknown.
pub fn money(minor: i64, currency: &str) -> String {
    match Currency::parse(currency) {
        Ok(currency) => Money { minor, currency }.to_string(),
        Err(_) => format!("{minor} {currency}"),
    }
}

/// `2 × TEA-GREEN, 1 × CUP`.
pub fn basket<S: Display, Q: Display>(lines: impl IntoIterator<Item = (S, Q)>) -> String {
    let lines = lines.into_iter();
    let lines = lines.map(|(sku, quantity)| format!("{quantity} × {sku}"));
    lines.collect::<Vec<_>>().join(", ")
}

/// `TEA-GREEN: 5 wanted, 2 there`.
pub fn shortage(sku: &str, requested: impl Display, available: impl Display) -> String {
    format!("{sku}: {requested} wanted, {available} there")
}

/// `STATE_CONFIRMED` without its prefix.
pub fn state(name: &str, prefix: &str) -> String {
    name.strip_prefix(prefix).unwrap_or(name).to_owned()
}

/// An operator's action for people. The API and the JSON call compensating `TURN_BACK`.
pub fn action_name(action: &str) -> String {
    action.replace("TURN_BACK", "COMPENSATE")
}

/// RFC 3339 with `Z`, for programs.
pub fn timestamp(time: Option<Timestamp>) -> Option<String> {
    OffsetDateTime::try_from(time?).ok()?.format(&Rfc3339).ok()
}

/// The same to the second, for people.
pub fn clock(time: Option<&str>) -> String {
    let format = format_description!("[year]-[month]-[day] [hour]:[minute]:[second]Z");
    let time = time.and_then(|text| OffsetDateTime::parse(text, &Rfc3339).ok());
    let text = time.and_then(|time| time.format(&format).ok());
    text.unwrap_or_default()
}

/// `41 s`, `9 min`: only as exact as is useful.
pub fn span(span: Duration) -> String {
    let seconds = span.as_secs();
    match seconds {
        0..10 => format!("{:.1} s", span.as_secs_f64()),
        10..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        7_200..172_800 => format!("{} h", seconds / 3_600),
        _ => format!("{} days", seconds / 86_400),
    }
}

/// Another program's text without line breaks, and without the escape sequences that a terminal would execute.
pub fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// A type's name without its package.
pub fn short_type(event_type: &str) -> &str {
    event_type.rsplit('.').next().unwrap_or(event_type)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_in_utc() {
        let time = Timestamp {
            seconds: 1_796_000_000,
            nanos: 500_000_000,
        };
        let text = timestamp(Some(time)).unwrap();
        assert_eq!(text, "2026-11-30T00:53:20.5Z");
        assert_eq!(clock(Some(&text)), "2026-11-30 00:53:20Z");
        assert_eq!(clock(None), "");
    }

    #[test]
    fn amount_of_an_unknown_currency_is_in_minor_units() {
        assert_eq!(money(1234, "EUR"), "12.34 EUR");
        assert_eq!(money(1234, "???"), "1234 ???");
    }
}
