//! A cell as text. A number counts with all its digits, however its format rounds it. But where the format gives it
//! another meaning, the text is what the person saw: a code, a percentage, or an amount in some currency.

use calamine::{DataRef, NumberFormat};

use crate::signs;

/// The formats below this are built in, and their currency is that of the reader's country.
const FIRST_CUSTOM_FORMAT: u32 = 164;
const CURRENCY_SIGNS: [char; 9] = ['€', '$', '£', '¥', '₹', '₽', '₺', '₩', '₴'];

pub(super) fn spell(value: &DataRef<'_>, format: Option<&NumberFormat>) -> String {
    match value {
        DataRef::Empty => String::new(),
        DataRef::Int(it) => it.to_string(),
        DataRef::Float(it) => format
            .and_then(|format| formatted(*it, format))
            .unwrap_or_else(|| number(*it)),
        DataRef::Bool(it) => it.to_string(),
        DataRef::Error(it) => it.to_string(),
        DataRef::SharedString(it) => (*it).to_owned(),
        DataRef::String(it) | DataRef::DateTimeIso(it) | DataRef::DurationIso(it) => it.clone(),
        DataRef::DateTime(it) => match it.to_ymd_hms_milli() {
            // With slashes, because a spreadsheet turns the code `1-2` into a date, and that must not pass for a code.
            (year, month, day, 0, 0, 0, 0) => format!("{year:04}/{month:02}/{day:02}"),
            (year, month, day, hour, minute, second, _) => {
                format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}")
            }
        },
    }
}

/// With the 15 digits that a spreadsheet keeps, and never like a number with a thousands separator.
fn number(value: f64) -> String {
    let kept: f64 = format!("{value:.14e}").parse().unwrap_or(value);
    match kept.to_string() {
        _ if kept.abs() >= 1e15 => format!("{kept:E}").replace('E', "E+"),
        text if text.split_once('.').is_some_and(|(_, it)| it.len() == 3) => text + "0",
        text => text,
    }
}

/// `None` if the format only changes the looks.
fn formatted(value: f64, format: &NumberFormat) -> Option<String> {
    let code = format.format_code.split(';').next()?;
    if code == "General" {
        return None;
    }
    let (parts, currency) = parse(code);
    if parts.contains(&Part::Symbol('%')) {
        return Some(number(value * 100.0) + "%");
    }
    let is_custom = format.format_id >= Some(FIRST_CUSTOM_FORMAT);
    match currency.filter(|_| is_custom) {
        Some(currency) => Some(format!("{} {currency}", number(value))),
        None => as_code(&number(value), &parts),
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Part {
    Text(char),
    /// Such as `0`, `#`, `.` or `%`.
    Symbol(char),
}

/// One section of a format, and its currency.
fn parse(code: &str) -> (Vec<Part>, Option<String>) {
    let (mut parts, mut currency, mut rest) = (Vec::new(), None, code.chars());
    while let Some(next) = rest.next() {
        match next {
            '"' => parts.extend(rest.by_ref().take_while(|it| *it != '"').map(Part::Text)),
            '\\' => parts.extend(rest.next().map(Part::Text)),
            // Padding, as wide as the next character or filled with it.
            '_' | '*' => drop(rest.next()),
            // A colour, a condition, or a currency with its locale: `[$€-407]`.
            '[' => {
                let inner: String = rest.by_ref().take_while(|it| *it != ']').collect();
                let sign = inner.strip_prefix('$').and_then(|it| it.split('-').next());
                currency = currency.or(sign.filter(|it| !it.is_empty()).map(str::to_owned));
            }
            '-' | ' ' | '/' | '(' | ')' => parts.push(Part::Text(next)),
            _ => parts.push(Part::Symbol(next)),
        }
    }
    let sign = parts
        .iter()
        .find_map(|(Part::Text(it) | Part::Symbol(it))| {
            CURRENCY_SIGNS.contains(it).then(|| it.to_string())
        });
    let currency = currency.or_else(|| local_sign(&parts)).or(sign);
    (parts, currency)
}

/// The text of `#,##0"р."` or `0.00" TL"`. A format of zeros alone, such as `"TL"000`, is that of a code.
fn local_sign(parts: &[Part]) -> Option<String> {
    let text = parts.iter().filter_map(|part| match part {
        Part::Text(it) if !it.is_whitespace() => Some(*it),
        _ => None,
    });
    let text: String = text.collect();
    let is_amount = parts.iter().any(|it| matches!(it, Part::Symbol('#' | '.')));
    (is_amount && signs::is_of_any(&text)).then_some(text)
}

/// By a format such as `00000`, `000-000` or `"SKU-"0`. A unit after a single zero, as in `0" kg"`, makes no code.
fn as_code(digits: &str, parts: &[Part]) -> Option<String> {
    let zeros = parts.iter().filter(|it| **it == Part::Symbol('0')).count();
    let has_prefix = matches!(parts.first(), Some(Part::Text(it)) if it.is_alphanumeric());
    if !digits.bytes().all(|it| it.is_ascii_digit()) || zeros < if has_prefix { 1 } else { 2 } {
        return None;
    }
    let padded = format!("{digits:0>zeros$}");
    // The first zero also takes the digits for which there is none.
    let (mut rest, mut count, mut text) = (padded.chars(), padded.len() + 1 - zeros, String::new());
    for part in parts {
        match part {
            Part::Text(it) => text.push(*it),
            Part::Symbol('0') => text.extend(rest.by_ref().take(std::mem::replace(&mut count, 1))),
            Part::Symbol(_) => return None,
        }
    }
    Some(text)
}
