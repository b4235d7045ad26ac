//! The tables of docs/reference/protocol.md.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    sync::LazyLock,
};

use crate::layers::root;

static PAGE: LazyLock<String> =
    LazyLock::new(|| fs::read_to_string(root().join("docs/reference/protocol.md")).unwrap());

/// The cells of a row, by the titles of their columns.
#[derive(Debug)]
pub(super) struct Row(BTreeMap<&'static str, &'static str>);

impl Row {
    pub(super) fn text(&self, column: &str) -> &'static str {
        self.0[column]
    }

    /// The cell's code spans.
    pub(super) fn names(&self, column: &str) -> Vec<&'static str> {
        self.text(column).split('`').skip(1).step_by(2).collect()
    }

    /// The cell's only code span.
    pub(super) fn name(&self, column: &str) -> &'static str {
        let names = self.names(column);
        assert_eq!(names.len(), 1, "{column} of {self:?}");
        names[0]
    }
}

/// The first table below a heading.
pub(super) fn table(heading: &str) -> Vec<Row> {
    let (_, section) = PAGE.split_once(&format!("# {heading}\n")).expect(heading);
    let lines = section.lines().skip_while(|line| !line.starts_with('|'));
    let mut rows = lines
        .take_while(|line| line.starts_with('|'))
        .map(|line| line[1..].split_terminator('|').map(str::trim));
    let titles = rows.next().unwrap();
    let row = |cells| Row(titles.clone().zip(cells).collect());
    rows.skip(1).map(row).collect()
}

/// The names in one column of a table.
pub(super) fn column(heading: &str, column: &str) -> BTreeSet<String> {
    let rows = table(heading);
    let names = rows.iter().flat_map(|row| row.names(column));
    names.map(str::to_owned).collect()
}

/// The row that has this name in a column.
pub(super) fn row(heading: &str, column: &str, name: &str) -> Row {
    let mut rows = table(heading).into_iter();
    let row = rows.find(|row| row.names(column) == [name]);
    row.unwrap_or_else(|| {
        panic!("docs/reference/protocol.md, {heading}: no row with the {column} {name}")
    })
}
