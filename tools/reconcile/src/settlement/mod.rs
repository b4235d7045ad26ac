//! Reads Stripe's itemized balance report or its balance history: as it was downloaded, or as a spreadsheet saved it.
//!
//! [`tercet_spreadsheet`] yields the records, the `header` selects the cells of each `row`, and the `parser` turns
//! them into movements.

mod contents;
mod exports;
mod header;
mod parser;
mod references;
mod row;
#[cfg(test)]
mod tests;

pub(super) use contents::{Contents, Sum};
pub use parser::Options;
pub(super) use parser::{Reported, read};
pub(super) use references::References;
