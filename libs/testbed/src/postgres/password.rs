use std::io::Read as _;

use anyhow::Context as _;

/// A password that no other account of this machine can guess. It needs no quoting in a URL or in SQL.
///
/// # Errors
/// The system's random numbers cannot be read.
pub fn random_password() -> anyhow::Result<String> {
    let mut bytes = [0; 16];
    let read = std::fs::File::open("/dev/urandom").and_then(|mut file| file.read_exact(&mut bytes));
    read.context("cannot read /dev/urandom")?;
    Ok(format!("{:032x}", u128::from_ne_bytes(bytes)))
}

/// A private server's `url` without its password, and that password, for `PGPASSWORD`.
/// Every account can read a command's arguments.
///
/// # Errors
/// `url` is not a URL.
pub fn split_password(url: &str) -> anyhow::Result<(String, String)> {
    let mut url = url::Url::parse(url)?;
    let password = url.password().unwrap_or_default().to_owned();
    // It fails only for a URL without a host, which has no password either.
    let _ = url.set_password(None);
    Ok((url.into(), password))
}
