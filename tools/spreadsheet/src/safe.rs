//! Text for files that are opened in a spreadsheet, which would run a cell that begins like a formula.

use crate::date::MONTHS;

const FORMULA_STARTS: [char; 4] = ['=', '+', '-', '@'];

/// Text that is no command to a terminal and no formula to a spreadsheet, at whichever delimiter that splits it.
/// It cannot be read back.
pub fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    let mut may_start_cell = true;
    for character in text.chars() {
        if may_start_cell && FORMULA_STARTS.contains(&character) {
            escaped.push('\'');
        }
        if character.is_control() {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
        may_start_cell = matches!(character, ',' | ';' | '|' | ' ' | '"');
    }
    escaped
}

/// A cell of a comma-separated file with `'` before each possible formula. [`verbatim`](crate::text::verbatim)
/// reads it back.
///
/// A spreadsheet that expects semicolons or tabs splits the row there, whatever is quoted, so each such part is marked.
pub fn marked(text: &str) -> String {
    let prefix = |part| if is_like_formula(part) { "'" } else { "" };
    parts(text).flat_map(|part| [prefix(part), part]).collect()
}

/// The same for a code such as a SKU, which must not become a number or a date either: `007`, `1E5`, `MAR-1`.
/// [`cell`](crate::text::cell) reads it back.
pub fn marked_code(code: &str) -> String {
    let word = code.split(|it: char| !it.is_ascii_alphabetic()).next();
    let word = word.unwrap_or_default().to_ascii_lowercase();
    let is_month = word.len() >= 3 && MONTHS.iter().any(|month| month.starts_with(&word));
    let prefix = if word.is_empty() || is_month { "'" } else { "" };
    format!("{prefix}{code}")
}

/// Undoes [`marked`]. Other apostrophes stay, as in `'Tis the season`.
pub(crate) fn unmarked(text: &str) -> String {
    let unmark = |part| str::strip_prefix(part, '\'').filter(|it| is_like_formula(it));
    parts(text).map(|it| unmark(it).unwrap_or(it)).collect()
}

fn parts(text: &str) -> impl Iterator<Item = &str> {
    text.split_inclusive([';', '\t', '\r', '\n'])
}

/// Also after apostrophes, so that a text that has the prefix already gets another one and stays what it was.
fn is_like_formula(text: &str) -> bool {
    text.trim_start_matches(['\'', '"', ' '])
        .starts_with(FORMULA_STARTS)
}
