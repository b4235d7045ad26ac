//! Everything that the command prints goes through one [`Screen`]: data to stdout, messages to stderr.

mod ink;
mod large;
mod output;
mod progress;
mod table;

pub use ink::{Ink, Tone, fields, hanging, wrap};
pub use output::Screen;
pub use progress::{Progress, seconds};
pub use table::{Record, table};
