//! Everything that the command prints goes through one [`Screen`]: data to stdout, messages to stderr.

mod large;
mod output;
mod progress;
mod style;
mod table;

pub use output::Screen;
pub use progress::{Progress, seconds};
pub use style::{TextStyle, Tone, fields, hanging, wrap};
pub use table::{Record, table};
