//! An error with its cause, as in a log line.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use std::{error::Error, fmt, io};

use tercet_error_chain::chain;

#[derive(Debug)]
struct CannotSave(io::Error);

impl fmt::Display for CannotSave {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("cannot save the order")
    }
}

impl Error for CannotSave {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&self.0)
    }
}

fn main() {
    let error = CannotSave(io::Error::other("disk full"));
    println!("alone: {error}");
    println!("chain: {}", chain(&error));
}
