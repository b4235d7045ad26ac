//! Encodings, and the spelling of cells.

use std::io::{self, Cursor, Read};

use encoding_rs::UTF_8;
use encoding_rs_io::DecodeReaderBytesBuilder;

use crate::{Encoding, Problem, encoding::Known, safe};

const TOTAL_WORDS: [&str; 12] = [
    "total",
    "totals",
    "subtotal",
    "sum",
    "summe",
    "gesamt",
    "ergebnis",
    "gesamtergebnis",
    "somme",
    "suma",
    "totale",
    "totaal",
];

/// Without its byte order mark, and as UTF-8 if it was UTF-16 or `named`. That mark decides before the name.
pub(crate) fn decode(
    mut file: impl Read,
    named: Option<Encoding>,
) -> Result<(impl Read, Known), Problem> {
    let start = read_start(&mut file, 4)?;
    let refuse = |what: &str, remedy| Err(Problem::new(format!("it is {what}"), remedy));
    let (encoding, known) = match start.as_slice() {
        b"\xd0\xcf\x11\xe0" => {
            return refuse(
                "an .xls workbook, or one with a password",
                "save the sheet as CSV, or as .xlsx without one",
            );
        }
        [0x1f, 0x8b, ..] => return refuse("compressed", "unpack it with gunzip"),
        b"%PDF" => return refuse("a PDF", "download it as CSV"),
        [0xff, 0xfe, 0, 0] | [0, 0, 0xfe, 0xff] => return refuse("in UTF-32", "save it as UTF-8"),
        [1..=255, 0, _, 0] | [0, 1..=255, 0, _] if named.is_none() => {
            return refuse(
                "in UTF-16 without a byte order mark",
                "save it as UTF-8, or add --encoding utf-16le or utf-16be",
            );
        }
        [0xef, 0xbb, 0xbf, ..] => (None, Known::Utf8),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => (None, Known::Decoded),
        _ => match named {
            Some(Encoding(named)) if named != UTF_8 => (Some(named), Known::Decoded),
            _ => (None, Known::Nothing),
        },
    };
    let text = DecodeReaderBytesBuilder::new()
        .encoding(encoding)
        .utf8_passthru(true)
        .strip_bom(true)
        .build(Cursor::new(start).chain(file));
    Ok((text, known))
}

pub(crate) fn read_start(file: impl Read, bytes: u64) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    file.take(bytes).read_to_end(&mut start)?;
    Ok(start)
}

/// A cell without padding, in the usual forms of its characters.
pub fn cell(bytes: &[u8]) -> String {
    let mut text = String::from_utf8_lossy(bytes);
    if !text.is_ascii() {
        text = text.chars().filter_map(usual_form).collect();
    }
    let text = trim(&text);
    // Spreadsheets mark text as ="…" or '…. Plain quotes remain where a blank follows the delimiter.
    let quoted = text.strip_prefix('=').unwrap_or(text).strip_prefix('"');
    let unmarked = quoted
        .and_then(|it| it.strip_suffix('"'))
        .or(text.strip_prefix('\''));
    unmarked.unwrap_or(text).trim().to_owned()
}

/// A cell of free text, such as a name: without padding and without the marks of [`marked`](crate::marked), but with
/// its own dashes, quotes and apostrophes.
pub fn verbatim(bytes: &[u8]) -> String {
    let padded = String::from_utf8_lossy(bytes);
    let text = trim(&padded);
    let quoted = text.strip_prefix("=\"").or(padded.strip_prefix(" \""));
    match quoted.and_then(|it| trim(it).strip_suffix('"')) {
        Some(inner) => inner.trim().replace("\"\"", "\""),
        None => safe::unmarked(text),
    }
}

fn trim(text: &str) -> &str {
    text.trim_matches(|it: char| it.is_whitespace() || matches!(it, '\0' | '\u{200b}' | '\u{feff}'))
}

fn usual_form(character: char) -> Option<char> {
    const FULL_WIDTH_OFFSET: u32 = 0xfee0;
    match character {
        '！'..='～' => char::from_u32(u32::from(character) - FULL_WIDTH_OFFSET),
        '￥' => Some('¥'),
        '￦' => Some('₩'),
        '￡' => Some('£'),
        '−' | '–' => Some('-'),
        '’' => Some('\''),
        // Invisible: byte order and direction marks.
        '\u{feff}'
        | '\u{61c}'
        | '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2066}'..='\u{2069}' => None,
        _ if character.is_whitespace() => Some(' '),
        _ => Some(character),
    }
}

/// `Refund Failure` as `refund_failure`.
pub fn keyword(text: &str) -> String {
    let words = text.split(|it: char| !it.is_alphanumeric());
    let words: Vec<_> = words.filter(|word| !word.is_empty()).collect();
    words.join("_").to_lowercase()
}

/// A column's name without case and punctuation: `Created (UTC)` as `createdutc`.
pub fn letters(name: &str) -> String {
    keyword(name).replace('_', "")
}

/// Whether it has a word that labels a row of sums, in one of the common languages.
pub fn mentions_total(text: &str) -> bool {
    keyword(text)
        .split('_')
        .any(|word| TOTAL_WORDS.contains(&word))
}
