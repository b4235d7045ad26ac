//! A record under its header. An unclear row is a product: it is then imported or refused, never lost.

use tercet_spreadsheet::{Cell, Problem, Record, text};

use super::{columns::Column, header::Header};

pub(super) struct Row<'a> {
    record: &'a Record<'a>,
    header: &'a Header,
}

impl<'a> Row<'a> {
    pub(super) fn new(record: &'a Record<'a>, header: &'a Header) -> Self {
        Self { record, header }
    }

    pub(super) fn number(&self) -> usize {
        self.record.number
    }

    /// A code or a number. Empty if the file lacks the column.
    pub(super) fn value(&self, column: Column) -> String {
        text::cell(self.bytes(column))
    }

    /// Of each of its cells: the column's name, and the value.
    pub(super) fn values(&self, column: Column) -> impl Iterator<Item = (&str, String)> {
        let found = self.header.positions(column).iter();
        found.map(|(at, name)| (name.as_str(), text::cell(self.cell(*at))))
    }

    pub(super) fn has(&self, column: Column) -> bool {
        self.header.has(column)
    }

    /// Free text, in one line. Several cells are joined.
    pub(super) fn text(&self, column: Column) -> String {
        self.texts(column).join(" - ")
    }

    /// Those that are not empty.
    pub(super) fn texts(&self, column: Column) -> Vec<String> {
        let line = |(at, _): &(usize, String)| {
            let text = text::verbatim(self.cell(*at));
            let parts = text.split(['\r', '\n', '\t']).map(str::trim);
            parts
                .filter(|it| !it.is_empty())
                .collect::<Vec<_>>()
                .join(" ")
        };
        let lines = self.header.positions(column).iter().map(line);
        lines.filter(|it| !it.is_empty()).collect()
    }

    pub(super) fn problem(&self, column: Column, what: &str, remedy: &str) -> Problem {
        Cell::new(self.number(), self.header.name(column), &self.value(column))
            .problem(what, remedy)
    }

    fn bytes(&self, column: Column) -> &[u8] {
        self.header.position(column).map_or(&[], |at| self.cell(at))
    }

    fn cell(&self, at: usize) -> &[u8] {
        self.record.cells.get(at).copied().unwrap_or_default()
    }

    fn filled(&self) -> impl Iterator<Item = String> {
        let cells = self.record.cells.iter().map(|it| text::cell(it));
        cells.filter(|it| it.contains(char::is_alphanumeric) && !Cell::new(1, "", it).is_merged())
    }

    /// Also a row of dashes.
    pub(super) fn is_empty(&self) -> bool {
        self.filled().next().is_none()
    }

    pub(super) fn has_number(&self) -> bool {
        self.value(self.number_column()).contains(char::is_numeric)
    }

    fn number_column(&self) -> Column {
        if self.has(Column::Price) {
            Column::Price
        } else {
            Column::Stock
        }
    }

    fn has_number_as_name(&self) -> bool {
        let name = self.value(Column::Name);
        !name.is_empty() && !name.contains(char::is_alphabetic)
    }

    /// Several words in the first cell, and nothing else. A row with another delimiter is none.
    pub(super) fn is_note(&self) -> bool {
        let first = self.record.cells.first().map(|it| text::cell(it));
        let is_text = |it: &str| it.contains(' ') && it.matches([',', ';', '|', '\t']).count() < 2;
        self.filled().take(2).eq(first.filter(|it| is_text(it)))
    }

    /// A label such as `Grand total` instead of the SKU or the name, and at most a count in the other one.
    pub(super) fn is_total(&self) -> bool {
        let is_label = |it: &str| {
            text::mentions_total(it) && it.split(' ').count() <= 2 && !it.contains(['-', '_'])
        };
        let (sku, name) = (self.value(Column::Sku), self.value(Column::Name));
        if is_label(&sku) {
            return !name.starts_with(char::is_alphabetic) || is_label(&name);
        }
        // Its sums may be formulas without a result.
        let is_text =
            |it: &String| it.contains(char::is_alphabetic) && Cell::new(1, "", it).check().is_ok();
        let mut texts = self.filled().filter(is_text);
        sku.is_empty()
            && texts.next().is_some_and(|it| is_label(&it))
            && texts.all(|it| it == self.value(Column::Currency))
    }

    /// A name or a location takes any text, so nothing else would refuse `#N/A` there.
    pub(super) fn check_values(&self, ignores_stock: bool) -> Result<(), Problem> {
        let used = self
            .header
            .used()
            .filter(|it| !(ignores_stock && *it == Column::Stock));
        used.flat_map(|column| self.values(column))
            .try_for_each(|(name, text)| Cell::new(self.number(), name, &text).check())
    }

    /// Finds what would shift or swallow values.
    pub(super) fn check_shape(&self, delimiter: u8) -> Result<(), Problem> {
        let (row, cells) = (self.number(), &self.record.cells);
        if let Some(at) = (0..)
            .zip(cells)
            .position(|(at, cell)| self.has_rows(at, cell, delimiter))
        {
            let what = format!("row {row}, column {}: a quote is not closed", at + 1);
            return Err(Problem::new(what, "close or remove the quote"));
        }
        // Spreadsheets leave out empty cells at the end of a row, so a short row alone is no mistake.
        let remedy = if cells.len() > self.header.width {
            "put quotes around values that contain the delimiter"
        } else if cells.len() < self.header.width && !self.record.has_line_end {
            "the file seems cut off: save it again, or end its last row with a line break"
        } else if cells.len() < self.header.width && self.has_number_as_name() {
            "its name is a number, so a value seems to be missing: add it"
        } else {
            return Ok(());
        };
        let (width, expected) = (cells.len(), self.header.width);
        let what = format!("row {row} has {width} cells, but the header has {expected}");
        Err(Problem::new(what, remedy))
    }

    /// A quote that is not closed turns the rest of its row, and the following rows, into lines of the cell `at`.
    /// Descriptions have lines too, but not with as many cells as a row and a number in place of the price.
    fn has_rows(&self, at: usize, cell: &[u8], delimiter: u8) -> bool {
        let price_at = self
            .header
            .position(self.number_column())
            .unwrap_or_default();
        let is_number = |it: &[u8]| {
            it.iter().any(u8::is_ascii_digit) && !it.iter().any(u8::is_ascii_alphabetic)
        };
        let is_row_from = |first: usize, line: &[u8]| {
            let cells = || line.split(|it| *it == delimiter);
            let price = price_at.checked_sub(first).and_then(|at| cells().nth(at));
            first + cells().count() == self.header.width && price.is_some_and(is_number)
        };
        let mut lines = cell.split(|it| matches!(it, b'\r' | b'\n'));
        let is_rest_of_row = lines.next().is_some_and(|line| is_row_from(at, line));
        lines.any(|line| is_rest_of_row || is_row_from(0, line))
    }
}
