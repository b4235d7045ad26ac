#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod acquire;
mod pool;
mod side_pool;
pub mod solo;
mod statement;
mod transient;
mod unprepared;

pub use acquire::acquire;
pub use pool::{BatchPool, begin_for};
pub use side_pool::{SidePool, is_option_refused};
pub use statement::{Column, Part, Results, Statement};
pub use transient::is_transient;
pub use unprepared::fetch_unprepared;
