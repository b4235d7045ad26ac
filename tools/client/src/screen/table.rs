//! Tables for people: no borders, a header, and colour by meaning.

use comfy_table::{
    Attribute, Cell, CellAlignment, Color, ColumnConstraint, ContentArrangement, Table, Width,
};
use serde::Serialize;

use super::{TextStyle, Tone};

/// A row of a table, and an object of the JSON output.
pub trait Record: Serialize {
    const HEADINGS: &'static [&'static str];
    /// Printed instead of an empty table.
    const EMPTY: &'static str;
    /// One cell for each heading.
    fn cells(&self) -> Vec<(String, Tone)>;
}

pub fn table<R: Record>(records: &[R], style: TextStyle) -> String {
    if records.is_empty() {
        return style.dim(R::EMPTY);
    }
    let headings = R::HEADINGS.iter();
    let rows: Vec<_> = records.iter().map(Record::cells).collect();
    let mut table = Table::new();
    table
        .load_style(comfy_table::presets::NOTHING)
        .set_content_arrangement(if style.is_terminal() {
            ContentArrangement::Dynamic
        } else {
            ContentArrangement::Disabled
        })
        .set_width(u16::try_from(style.columns()).unwrap_or(u16::MAX))
        .set_header(headings.map(|text| Cell::new(text).add_attribute(Attribute::Dim)))
        .add_rows(rows.iter().map(|row| row.iter().cloned().map(cell)));
    if style.is_on() {
        table.enforce_styling();
    } else {
        table.force_no_tty();
    }
    // Ids and codes must be copyable, so a cell is wrapped only between words.
    for (at, column) in table.column_iter_mut().enumerate() {
        let texts = rows
            .iter()
            .filter_map(|row| row.get(at))
            .map(|(text, _)| text.as_str());
        let words = texts
            .chain(R::HEADINGS.get(at).copied())
            .flat_map(|it| it.split(' '));
        let longest = words
            .map(console::measure_text_width)
            .max()
            .unwrap_or_default();
        let width = u16::try_from(longest)
            .unwrap_or(u16::MAX)
            .saturating_add(column.padding_width());
        column.set_constraint(match at {
            0 => ColumnConstraint::ContentWidth,
            _ => ColumnConstraint::LowerBoundary(Width::Fixed(width)),
        });
    }
    let lines = table.lines().map(|line| line.trim_end().to_owned());
    lines.collect::<Vec<_>>().join("\n")
}

fn cell((text, tone): (String, Tone)) -> Cell {
    let cell = Cell::new(text);
    match tone {
        Tone::Plain => cell,
        Tone::Dim => cell.add_attribute(Attribute::Dim),
        Tone::Good => cell.fg(Color::DarkGreen),
        Tone::Bad => cell.fg(Color::DarkRed),
        Tone::Warn => cell.fg(Color::DarkYellow),
        Tone::Number => cell.set_alignment(CellAlignment::Right),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Serialize)]
    struct Row(&'static str, #[serde(skip)] Tone, String);

    impl Record for Row {
        const HEADINGS: &'static [&'static str] = &["SKU", "ON HAND"];
        const EMPTY: &'static str = "no stock";
        fn cells(&self) -> Vec<(String, Tone)> {
            vec![(self.0.into(), Tone::Plain), (self.2.clone(), self.1)]
        }
    }

    #[test]
    fn numbers_are_aligned_right_and_no_line_ends_in_blanks() {
        let rows = [
            Row("TEA-GREEN", Tone::Number, "7".into()),
            Row("CUP", Tone::Number, "120".into()),
        ];
        assert_eq!(
            table(&rows, TextStyle::PLAIN),
            " SKU        ON HAND\n TEA-GREEN        7\n CUP            120"
        );
        assert!(table(&rows, TextStyle::COLOURED).contains('\u{1b}'));
    }

    #[test]
    fn id_is_never_wrapped() {
        let id = "01a22e25-74f5-764f-9d7f-74b1eeaa7d93";
        let row = Row(id, Tone::Plain, "word ".repeat(30));
        assert!(table(&[row], TextStyle::PLAIN.on_columns(60)).contains(id));
    }

    #[test]
    fn code_is_never_broken_and_a_pipe_gets_one_line_for_each_row() {
        let code = "CANCELLED_BY_OPERATOR_".repeat(3);
        let rows = [Row("CUP", Tone::Plain, format!("{code} {code}"))];
        let narrow = table(&rows, TextStyle::PLAIN.on_columns(60));
        assert_eq!(
            (narrow.matches(&code).count(), narrow.lines().count()),
            (2, 3)
        );
        assert_eq!(table(&rows, TextStyle::PLAIN).lines().count(), 2);
    }

    #[test]
    fn empty_table_says_so() {
        assert_eq!(table::<Row>(&[], TextStyle::PLAIN), "no stock");
    }
}
