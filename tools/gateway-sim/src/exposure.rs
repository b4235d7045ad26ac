//! Where the simulator may listen.

use std::{io, net::SocketAddr};

use tercet_connect::{Insecure, Variables};

/// The simulator takes any test key, and its routes below `/sim` take none.
pub(crate) fn check_exposure(address: SocketAddr) -> io::Result<()> {
    let allowed = Insecure::allowed(&Variables::from_env()).map_err(io::Error::other)?;
    let checked = Insecure::Unauthenticated.check(address, allowed);
    checked.map_err(io::Error::other)
}
