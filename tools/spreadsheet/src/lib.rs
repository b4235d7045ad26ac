//! Reads CSV files, and with the feature `workbooks` also .xlsx. Text that is not Unicode is refused, unless
//! [`open_as`] is given its encoding. A value with two meanings is read like the file's values that have only one.
//! If nothing decides it, it is refused, with its row, its column and a remedy.
//!
//! CSV is read one row at a time. A workbook is first converted to CSV in temporary files, while its texts and styles
//! are held in memory. `docs/reference/files.md` lists what is accepted, and the limits.
//!
//! [`open`] finds the delimiter and the header. [`Numbers`] and [`Dates`] read the cells of a file in one notation.
//!
//! A spreadsheet runs a cell that begins with `=`, `+`, `-` or `@`, and turns `007` into 7. `marked` and `marked_code`
//! put `'` before such text, and the reader removes it again.
//!
//! ```rust
//! use tercet_spreadsheet::{marked, marked_code, text};
//!
//! assert_eq!(marked("=1+1"), "'=1+1");
//! assert_eq!(marked_code("007"), "'007");
//! assert_eq!(text::verbatim(b"'=1+1"), "=1+1");
//! ```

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
