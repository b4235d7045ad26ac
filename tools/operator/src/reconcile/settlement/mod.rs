//! Reads Stripe's itemized balance report: as it was downloaded, or as a spreadsheet saved it.
//!
//! Bytes become `text`, text becomes `records`, the `header` selects the cells of each `row`, and the `parser`
//! reads their `amount`s and `date`s in the `notation` of the whole column.

mod amount;
mod contents;
mod date;
mod header;
mod notation;
mod parser;
mod problem;
mod records;
mod row;
#[cfg(test)]
mod tests;
mod text;

pub(super) use contents::Contents;
pub(crate) use parser::Options;
pub(super) use parser::{Reported, read};
pub(crate) use problem::Problem;

pub use super::in_memory::{Line, Settlement};
