//! Problems and remarks about a file's rows. Only the first ones are kept, so memory stays flat.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tercet_client::failure::{Exit, Failure};
use tercet_spreadsheet::Problem;

const ROW_NUMBERS_MAX: usize = 10;
const PROBLEMS_MAX: usize = 1_000;

/// Why a row is not a product, or how it was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Remark {
    Note,
    Total,
    Image,
    Parent,
    OtherType,
    NotPublished,
    NoPrice,
    OtherLocation,
    UnknownSku,
    NoParent,
    DerivedSku,
    ReplacedSku,
    SharedSku,
    Sale,
    ScheduledSale,
    UnusedSale,
    Rounded,
    Summed,
    Unavailable,
    NegativeStock,
    Untracked,
    Backorders,
    OutOfStock,
    NoStock,
}

impl Remark {
    fn describe(self) -> &'static str {
        match self {
            Self::Note => "not a product, a title or note",
            Self::Total => "not a product, a total",
            Self::Image => "not a product, a further image",
            Self::Parent => "not a product, the parent of other rows",
            Self::OtherType => "not imported, an external product or one of another type",
            Self::NotPublished => {
                "not published, or its parent is not: it retires an existing product, and creates none"
            }
            Self::NoPrice => "not imported, without a price",
            Self::OtherLocation => "not imported, at another location",
            Self::UnknownSku => {
                "not imported: no product has this SKU, and a new one needs a name and a price"
            }
            Self::NoParent => {
                "imported, although its parent is not in the file and may be unpublished"
            }
            Self::DerivedSku => "without a SKU, so one is derived",
            Self::ReplacedSku => "with a SKU that Tercet cannot use, so another is derived from it",
            Self::SharedSku => "with the SKU of another row, so each gets a derived one",
            Self::Sale => "at the sale price",
            Self::ScheduledSale => "at the regular price, because the sale has dates",
            Self::UnusedSale => "at the regular price: its sale price or discount is not read",
            Self::Rounded => "with a rounded price",
            Self::Summed => "with the sum of its locations; --location chooses one",
            Self::Unavailable => {
                "without the units that are committed to the shop's orders or unavailable"
            }
            Self::Untracked => {
                "the shop does not track its stock, so its number never changes stock that exists"
            }
            Self::Backorders => {
                "the shop sells it without stock, which Tercet does not, so its 0 is no count"
            }
            Self::OutOfStock => "marked as out of stock, counted as 0",
            Self::NegativeStock => "stock below zero, counted as 0",
            Self::NoStock => "without a count, so the stock stays as it is; new products have none",
        }
    }
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Remarks(BTreeMap<Remark, Rows>);

#[derive(Debug, Default, Serialize)]
struct Rows {
    count: usize,
    first_rows: Vec<usize>,
}

impl Remarks {
    pub(super) fn add(&mut self, row: usize, remark: Remark) {
        let rows = self.0.entry(remark).or_default();
        rows.count += 1;
        rows.first_rows.push(row);
        rows.first_rows.sort_unstable();
        rows.first_rows.truncate(ROW_NUMBERS_MAX);
    }

    /// [`Self::add`] for a row that yields nothing.
    pub(super) fn skip<T>(&mut self, row: usize, remark: Remark) -> Option<T> {
        self.add(row, remark);
        None
    }

    pub(crate) fn lines(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(remark, rows)| {
            let numbers: Vec<String> = rows.first_rows.iter().map(usize::to_string).collect();
            let more = match rows.count - numbers.len() {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            format!("{}: row {}{more}", remark.describe(), numbers.join(", "))
        })
    }
}

#[derive(Debug, Default)]
pub(crate) struct Problems {
    count: usize,
    /// By row, then in the order in which they were found.
    first: BTreeMap<(usize, usize), Problem>,
}

impl Problems {
    pub(super) fn add(&mut self, row: usize, problem: Problem) {
        self.count += 1;
        self.first.insert((row, self.count), problem);
        if self.first.len() > PROBLEMS_MAX {
            self.first.pop_last();
        }
    }

    /// Fails with all of them, if there are any.
    pub(crate) fn check(&self, file: &str) -> Result<(), Failure> {
        let count = match self.count {
            0 => return Ok(()),
            1 => "1 problem".to_owned(),
            count @ 2..=PROBLEMS_MAX => format!("{count} problems"),
            count => format!("{count} problems, of which the first {PROBLEMS_MAX} follow"),
        };
        let what = format!("nothing was imported: {file} has {count}");
        let mut failure =
            Failure::new(Exit::Failed, what).advise("correct the file, and import it again");
        let detail = |((row, _), problem): (&(usize, usize), &Problem)| {
            let (position, text) = (format!("row {row}"), problem.to_string());
            let text = text.strip_prefix(&position).unwrap_or(&text);
            (position, text.trim_start_matches([',', ' ']).to_owned())
        };
        failure.details = self.first.iter().map(detail).collect();
        Err(failure)
    }
}
