//! The sockets of this process, found by their peer. sqlx 0.9 gives no access to a connection's socket.

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

/// Shuts down all TCP connections to a server, which wakes every pending read and write.
///
/// Another thread may close a descriptor right after its peer was read, and open another connection under the
/// same number. That connection would break instead; the window is a microsecond.
#[cfg(unix)]
pub(crate) fn shut_down(is_server: impl Fn(SocketAddr) -> bool) -> io::Result<usize> {
    use nix::sys::socket::{Shutdown, shutdown};

    let to_server = descriptors()?.filter(|it| peer(*it).is_some_and(&is_server));
    Ok(to_server
        .filter(|it| shutdown(*it, Shutdown::Both).is_ok())
        .count())
}

/// Whether this process has a connection to the address. True if that cannot be determined.
#[cfg(unix)]
pub(crate) fn is_connected(address: IpAddr) -> bool {
    descriptors().map_or(true, |all| {
        all.filter_map(peer)
            .any(|it| it.ip().to_canonical() == address)
    })
}

#[cfg(unix)]
fn descriptors() -> io::Result<impl Iterator<Item = std::os::fd::RawFd>> {
    let entries = std::fs::read_dir("/dev/fd")?;
    Ok(entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()))
}

#[cfg(unix)]
fn peer(descriptor: std::os::fd::RawFd) -> Option<SocketAddr> {
    use std::net::{SocketAddrV4, SocketAddrV6};

    use nix::sys::socket::{SockaddrStorage, getpeername};

    let peer: SockaddrStorage = getpeername(descriptor).ok()?;
    let v4 = peer
        .as_sockaddr_in()
        .map(|it| SocketAddrV4::from(*it).into());
    v4.or_else(|| {
        peer.as_sockaddr_in6()
            .map(|it| SocketAddrV6::from(*it).into())
    })
}

#[cfg(not(unix))]
pub(crate) fn shut_down(_is_server: impl Fn(SocketAddr) -> bool) -> io::Result<usize> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(not(unix))]
pub(crate) fn is_connected(_address: IpAddr) -> bool {
    false
}
