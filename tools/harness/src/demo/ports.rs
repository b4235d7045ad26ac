//! The demo takes the ports of the manual's examples if they are free, so that those work as they are printed.

use std::net::{Ipv4Addr, UdpSocket};

use tercet_testbed::local::free_port;
use tokio::net::TcpSocket;

#[cfg(feature = "console")]
pub(super) const CONSOLE: u16 = 8080;
pub(super) const HTTP: u16 = 8081;
pub(super) const JAEGER: u16 = 16_686;

/// Keeps ports for the demo's servers, also while one of those starts or restarts.
#[derive(Debug, Default)]
pub(super) struct Reservations {
    /// Another demo finds the UDP port taken. The TCP socket does not listen, so the server can bind beside it, but no
    /// outgoing connection gets the port: 50051 is in the range from which those take theirs.
    sockets: Vec<(UdpSocket, TcpSocket)>,
}

impl Reservations {
    /// `preferred` if it is free, or else another port.
    pub(super) fn reserve(&mut self, preferred: u16) -> u16 {
        let Ok(sockets) = bind(preferred) else {
            return free_port();
        };
        self.sockets.push(sockets);
        preferred
    }
}

fn bind(port: u16) -> std::io::Result<(UdpSocket, TcpSocket)> {
    let tcp = |address: Ipv4Addr| {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind((address, port).into()).map(|()| socket)
    };
    let udp = UdpSocket::bind((Ipv4Addr::LOCALHOST, port))?;
    // On macOS only equal addresses conflict. So both are tried, and the one that the server does not use is kept.
    tcp(Ipv4Addr::LOCALHOST)?;
    Ok((udp, tcp(Ipv4Addr::UNSPECIFIED)?))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn port_of_another_demo_or_server_is_avoided() {
        // `free_port` itself reserves the first port of a block by UDP.
        let [_, port, used] = [(); 3].map(|()| free_port());
        let (mut demo, mut other_demo) = (Reservations::default(), Reservations::default());
        assert_eq!(demo.reserve(port), port);
        assert_ne!(other_demo.reserve(port), port);
        TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("its own server can listen");
        let _server = TcpListener::bind((Ipv4Addr::LOCALHOST, used)).unwrap();
        assert_ne!(demo.reserve(used), used);
    }
}
