//! Colours by meaning, and the width of a line. Without colour every text says the same.

use std::fmt::Write as _;

use console::Style;
use textwrap::{Options, WordSplitter};

/// Longer lines are hard to read. Files and pipes get this width too, except for tables.
const COLUMNS_MAX: usize = 100;
/// Beside an id there must be room for a word.
const COLUMNS_MIN: usize = 60;

/// The meaning of a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    Plain,
    /// Less important.
    Dim,
    Good,
    Bad,
    /// Not finished, or worth a look.
    Warn,
    /// In a table, aligned to the right.
    Number,
}

/// Colours text, or leaves it as it is, and knows the width of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TextStyle {
    on: bool,
    columns: usize,
    is_terminal: bool,
}

impl TextStyle {
    /// Never colours.
    pub const PLAIN: Self = Self::new(false);
    /// Always colours.
    #[cfg(test)]
    pub(crate) const COLOURED: Self = Self::new(true);

    pub const fn new(on: bool) -> Self {
        Self {
            on,
            columns: COLUMNS_MAX,
            is_terminal: false,
        }
    }

    /// The same on a terminal of this width.
    #[must_use]
    pub(crate) fn on_columns(self, columns: usize) -> Self {
        let columns = columns.clamp(COLUMNS_MIN, COLUMNS_MAX);
        Self {
            columns,
            is_terminal: true,
            ..self
        }
    }

    pub(super) fn is_terminal(self) -> bool {
        self.is_terminal
    }

    pub fn columns(self) -> usize {
        self.columns
    }

    pub fn is_on(self) -> bool {
        self.on
    }

    pub fn good(self, text: &str) -> String {
        self.styled(Style::new().green(), text)
    }

    pub fn bad(self, text: &str) -> String {
        self.styled(Style::new().red(), text)
    }

    pub fn warn(self, text: &str) -> String {
        self.styled(Style::new().yellow(), text)
    }

    /// A name among other text.
    pub fn name(self, text: &str) -> String {
        self.styled(Style::new().cyan(), text)
    }

    pub fn bold(self, text: &str) -> String {
        self.styled(Style::new().bold(), text)
    }

    pub fn dim(self, text: &str) -> String {
        self.styled(Style::new().dim(), text)
    }

    pub fn paint(self, tone: Tone, text: &str) -> String {
        match tone {
            Tone::Plain | Tone::Number => text.to_owned(),
            Tone::Dim => self.dim(text),
            Tone::Good => self.good(text),
            Tone::Bad => self.bad(text),
            Tone::Warn => self.warn(text),
        }
    }

    fn styled(self, colour: Style, text: &str) -> String {
        colour.force_styling(self.on).apply_to(text).to_string()
    }
}

/// A line for each value that is not empty: its name, then the value.
pub fn fields<'a>(style: TextStyle, fields: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let mut text = String::new();
    for (name, value) in fields {
        if !value.is_empty() {
            let _ = writeln!(text, "{} {value}", style.dim(&format!("{name:<12}")));
        }
    }
    text.trim_end().to_owned()
}

/// Breaks `text` at blanks. A word that is too long stays whole: an id must be copyable.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    let options = Options::new(width).break_words(false);
    let lines = textwrap::wrap(text, options.word_splitter(WordSplitter::NoHyphenation));
    lines.into_iter().map(Into::into).collect()
}

/// `text` for the rest of a line that has `indent` columns already; further lines start below it.
pub fn hanging(text: &str, indent: usize, style: TextStyle) -> String {
    let lines = wrap(text, style.columns().saturating_sub(indent));
    lines.join(&format!("\n{:indent$}", ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_style_adds_nothing() {
        assert_eq!(TextStyle::PLAIN.good("CONFIRMED"), "CONFIRMED");
        let coloured = "\u{1b}[32mCONFIRMED\u{1b}[0m";
        assert_eq!(TextStyle::COLOURED.good("CONFIRMED"), coloured);
    }

    #[test]
    fn lines_break_between_words_and_are_indented() {
        let style = TextStyle::PLAIN.on_columns(60);
        let text = format!("  {}", hanging(&"word ".repeat(30), 2, style));
        assert_eq!(text.lines().count(), 3);
        for line in text.lines() {
            assert!(line.starts_with("  word") && line.len() <= 60, "{line:?}");
        }
    }

    #[test]
    fn long_word_stays_whole() {
        let long = "x".repeat(200);
        assert_eq!(hanging(&long, 4, TextStyle::PLAIN), long);
        assert_eq!(hanging("", 4, TextStyle::PLAIN), "");
        let ids = format!("{} a-b/c-d", "1-2-3-".repeat(15));
        assert_eq!(wrap(&ids, 60).len(), 2);
    }
}
