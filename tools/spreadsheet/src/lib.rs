#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod amount;
mod date;
mod encoding;
mod header;
mod notation;
mod numbers;
mod problem;
mod records;
mod safe;
mod signs;
pub mod text;
mod unusable;
#[cfg(feature = "workbooks")]
mod workbook;

pub use amount::Decimal;
pub use date::{DateOrder, Dates, Moment};
pub use encoding::Encoding;
pub use header::{HEADER_ROW_MAX, open, open_as};
pub use numbers::Numbers;
pub use problem::{Cell, Problem};
pub use records::{COLUMNS_MAX, ROW_BYTES_MAX, Record, Records};
pub use safe::{escaped, marked, marked_code};
