//! The header: it decides the format, and where its columns are.

use std::{collections::BTreeMap, fmt};

use serde::Serialize;
use tercet_spreadsheet::{HEADER_ROW_MAX, Problem, Record, text};

use super::columns::{self, Column, Mapping, Names, PLAIN};

const REMEDY: &str = "name the columns sku, name and price, or say what they are called: --column sku='Product Code'";
/// A row with fewer known or guessed names is not taken for a header.
const NAMES_MIN: usize = 2;
const IGNORED_MAX: usize = 20;
/// The first columns of a shop's format.
const REQUIRED: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Format {
    Plain,
    Shopify,
    #[serde(rename = "shopify_inventory")]
    ShopifyInventory,
    WooCommerce,
}

#[derive(Debug, Clone)]
pub(super) struct Header {
    pub row: usize,
    pub width: usize,
    pub format: Format,
    /// Of a plain list: the first names that mean nothing here.
    pub ignored: Vec<String>,
    /// The options that would read some of the unused columns. Empty if there is no guess.
    pub suggestion: String,
    /// With their positions, and their names as the file spells them. Only attributes and mapped names and counts
    /// have several.
    columns: BTreeMap<Column, Vec<(usize, String)>>,
}

impl Header {
    pub(super) fn missing() -> Problem {
        let what = format!("none of the first {HEADER_ROW_MAX} rows is a header of products");
        Problem::new(what, REMEDY)
    }

    /// Nothing if the record is not a header.
    pub(super) fn parse(
        record: &Record<'_>,
        mappings: &[Mapping],
    ) -> Result<Option<Self>, Problem> {
        let (row, cells) = (record.number, record.cells.iter().map(|it| text::cell(it)));
        let cells: Vec<String> = cells.map(|it| it.replace(char::is_control, " ")).collect();
        let keys = columns::keys(&cells, mappings);
        let has = |name: &str| keys.iter().any(|it| it == name);
        let (format, names) = Format::of(has);
        let mut columns = BTreeMap::new();
        for (column, names) in names {
            if let Some(name) = names.iter().map(|it| text::letters(it)).find(|it| has(it)) {
                let found = cells.iter().cloned().enumerate().zip(&keys);
                columns.insert(
                    *column,
                    found
                        .filter(|(_, key)| **key == name)
                        .map(|it| it.0)
                        .collect::<Vec<_>>(),
                );
            }
        }
        let is_used = |name: &String| columns.values().flatten().any(|(_, used)| used == name);
        let is_ignored = |name: &&String| {
            matches!(format, Format::Plain | Format::WooCommerce)
                && !name.is_empty()
                && !is_used(name)
        };
        let ignored: Vec<&String> = cells.iter().filter(is_ignored).collect();
        let guesses = columns::guess(&ignored, format == Format::WooCommerce, |role| {
            let role = text::letters(role);
            let column = PLAIN
                .iter()
                .find(|(_, names)| names.contains(&role.as_str()));
            !column.is_some_and(|(it, _)| columns.contains_key(it))
                && !has(&role)
                && mappings.iter().all(|it| it.role != role)
        });
        if columns.len() + guesses.len() < NAMES_MIN {
            return Ok(None);
        }
        let header = Self {
            row,
            width: cells.len(),
            format,
            ignored: ignored
                .iter()
                .filter(|_| format == Format::Plain)
                .take(IGNORED_MAX)
                .map(|it| (*it).clone())
                .collect(),
            suggestion: columns::options(&guesses),
            columns,
        };
        if let Some(it) = mappings.iter().find(|it| {
            !it.name.is_empty() && cells.iter().all(|cell| text::letters(cell) != it.name)
        }) {
            let what = format!(
                "the header in row {row} has no column {} for {}",
                it.name, it.role
            );
            return Err(Problem::new(what, "correct --column"));
        }
        header.check_is_unique()?;
        header.check_is_complete(names)?;
        Ok(Some(header))
    }

    fn check_is_unique(&self) -> Result<(), Problem> {
        for (column, found) in &self.columns {
            let may_repeat = matches!(column, Column::Name | Column::Stock | Column::Attribute);
            if let [(_, first), (_, second), ..] = found.as_slice()
                && (!may_repeat || text::letters(first) == text::letters(second))
            {
                let what = format!(
                    "the header in row {} has the column {first} twice",
                    self.row
                );
                return Err(Problem::new(what, "delete or rename one of them"));
            }
        }
        Ok(())
    }

    /// A plain list without names or prices changes existing products, unless it seems to have them under other names.
    fn check_is_complete(&self, names: Names) -> Result<(), Problem> {
        let missing = names
            .iter()
            .take(REQUIRED)
            .filter(|(column, _)| !self.has(*column));
        let missing: Vec<&str> = missing
            .filter_map(|(_, names)| names.first().copied())
            .collect();
        let changes = [Column::Price, Column::Stock, Column::Retired];
        let is_partial = self.format == Format::Plain
            && self.has(Column::Sku)
            && changes.iter().any(|it| self.has(*it));
        if missing.is_empty() || (is_partial && self.suggestion.is_empty()) {
            return Ok(());
        }
        let remedy = match self.format {
            Format::ShopifyInventory => {
                "export all states, or name each location's column: --column stock='Main store'"
                    .to_owned()
            }
            _ if self.suggestion.is_empty() => REMEDY.to_owned(),
            _ => format!(
                "if this guess is right, add {}; --column ROLE= says that there is none",
                self.suggestion
            ),
        };
        let what = format!(
            "the header in row {} lacks {}",
            self.row,
            missing.join(", ")
        );
        Err(Problem::new(what, remedy))
    }

    pub(super) fn has(&self, column: Column) -> bool {
        self.columns.contains_key(&column)
    }

    /// With their names.
    pub(super) fn used(&self) -> impl Iterator<Item = Column> {
        self.columns.keys().copied()
    }

    pub(super) fn positions(&self, column: Column) -> &[(usize, String)] {
        self.columns.get(&column).map_or(&[], Vec::as_slice)
    }

    pub(super) fn position(&self, column: Column) -> Option<usize> {
        self.positions(column).first().map(|(at, _)| *at)
    }

    /// As the file spells it, or as a plain list does.
    pub(super) fn name(&self, column: Column) -> &str {
        let plain = || {
            PLAIN
                .iter()
                .find(|(it, _)| *it == column)?
                .1
                .first()
                .copied()
        };
        let own = self
            .positions(column)
            .first()
            .map(|(_, name)| name.as_str());
        own.or_else(plain).unwrap_or_default()
    }
}

impl Format {
    fn of(has: impl Fn(&str) -> bool) -> (Self, Names) {
        if has("title") && (has("handle") || has("urlhandle")) {
            if has("sku") && !has("price") && !has("variantprice") {
                (Self::ShopifyInventory, columns::SHOPIFY_INVENTORY)
            } else {
                (Self::Shopify, columns::SHOPIFY)
            }
        } else if has("regularprice") && !has("price") {
            (Self::WooCommerce, columns::WOOCOMMERCE)
        } else {
            (Self::Plain, PLAIN)
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Plain => "a plain list",
            Self::Shopify => "a Shopify export",
            Self::ShopifyInventory => "a Shopify inventory export",
            Self::WooCommerce => "a WooCommerce export",
        })
    }
}
