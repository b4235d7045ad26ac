//! A password in a file is replaced while the program runs.

#![allow(clippy::print_stdout, reason = "an example")]

use std::{error::Error, fs, thread, time::Duration};

use secrecy::ExposeSecret as _;
use tercet_connect::{Secret, Variables};

fn main() -> Result<(), Box<dyn Error>> {
    let file = tempfile::NamedTempFile::new()?;
    fs::write(&file, "first\n")?;
    let variables = Variables::from_iter([("PASSWORD_FILE", file.path().display().to_string())]);
    let password = Secret::read(&variables, "PASSWORD")?.ok_or("PASSWORD is not set")?;
    println!("{}", password.get().expose_secret());

    fs::write(&file, "second\n")?;
    thread::sleep(Duration::from_secs(1)); // files are read at most once a second
    println!("{}", password.get().expose_secret());
    Ok(())
}
