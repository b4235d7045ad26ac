//! Ports that another program uses.

use std::{io::ErrorKind, net::TcpListener};

use listeners::{Process, SocketState};

use super::{Check, Purpose, Setup, programs::first_line_of, running::System};
use crate::endpoints::{Endpoint, Part};

/// The project name in docker-compose.yml.
const PROJECT: &str = "tercet";

/// A problem for each address that Tercet needs and another program uses; one check if there is none.
pub(super) async fn checks(setup: &Setup, system: &System) -> Vec<Check> {
    let is_compose = setup.purposes.contains(&Purpose::Compose);
    let purpose = if is_compose {
        Purpose::Compose
    } else {
        Purpose::Running
    };
    let mut needed = System::addresses(setup);
    if is_compose {
        // Elsewhere Jaeger does not come with the rest.
        let jaeger = [(16_686, "JAEGER_PORT"), (4_317, "JAEGER_OTLP_PORT")];
        needed.extend(jaeger.map(|(port, variable)| {
            Endpoint::new(Part::Jaeger, format!("127.0.0.1:{port}"), variable)
        }));
    }
    let mut checks = Vec::new();
    for Endpoint {
        part,
        address,
        variable,
    } in needed
    {
        let port = used_port(&address).filter(|_| !system.owns_port(part));
        let Some(port) = port else { continue };
        if is_our_container(port).await {
            continue;
        }
        let process = listener(port);
        // Its own check says why it does not answer. Only Compose needs the port to be free.
        if !is_compose
            && process
                .as_ref()
                .is_some_and(|it| is_program_of(part, &it.name))
        {
            continue;
        }
        let user = match process {
            Some(Process { name, pid, .. }) => format!("{name}, pid {pid}"),
            None => "another user's program".to_owned(),
        };
        // docker-compose.yml has `ORDER_GRPC_PORT` where `ORDER_GRPC_ADDR` says where the service is.
        let variable = match variable.rsplit_once('_') {
            Some((name, _)) if is_compose => format!("{name}_PORT"),
            _ => variable,
        };
        let mut remedy =
            format!("set another port ({variable}), or stop that program if nothing needs it");
        if !is_compose && system.is_silent(part) {
            remedy = format!(
                "if that program is {part} or a tunnel to it, the port is right and {part} hangs; otherwise {remedy}"
            );
        }
        checks.push(Check::problem(
            purpose,
            format!("port {port}"),
            format!("used by {user}, and needed for: {part}"),
            remedy,
        ));
    }
    if checks.is_empty() {
        checks.push(Check::ok(purpose, "ports", "free, or ours"));
    }
    checks
}

/// Linux keeps only the first 15 bytes of a process's name.
fn is_program_of(part: Part, name: &str) -> bool {
    let programs: &[&str] = match part {
        Part::Service(service) => &[service.facts().program, "tercet"],
        Part::Database(_) => &["postgres"],
        Part::Gateway | Part::Kafka | Part::Jaeger => &[],
    };
    programs
        .iter()
        .any(|it| *it == name || it.get(..15) == Some(name))
}

/// The port of a local address, if a program listens there.
fn used_port(address: &str) -> Option<u16> {
    let (host, port) = address.rsplit_once(':')?;
    let port: u16 = port.parse().ok()?;
    let ipv4 = || TcpListener::bind(("127.0.0.1", port)).is_err();
    // On a machine without IPv6 it fails with another error.
    let ipv6 =
        || TcpListener::bind(("::1", port)).is_err_and(|it| it.kind() == ErrorKind::AddrInUse);
    let is_used = match host {
        "127.0.0.1" | "localhost" | "0.0.0.0" => ipv4(),
        "[::1]" => ipv6(),
        "[::]" => ipv4() || ipv6(),
        _ => false,
    };
    is_used.then_some(port)
}

/// The program that listens on a port; nothing if this user may not see it.
fn listener(port: u16) -> Option<Process> {
    let sockets = listeners::get_all().ok()?.into_iter();
    let mut listeners = sockets.filter(|it| it.state == SocketState::Listen);
    Some(listeners.find(|it| it.socket.port() == port)?.process)
}

/// Whether the port belongs to a container of our `docker compose up`: the machine itself only shows Docker's
/// proxy. The container need not answer: `docker compose up` replaces it.
async fn is_our_container(port: u16) -> bool {
    let filter = format!("publish={port}");
    let project = "{{.Label \"com.docker.compose.project\"}}";
    let arguments = ["ps", "--filter", &filter, "--format", project];
    first_line_of("docker", &arguments)
        .await
        .is_ok_and(|project| project == PROJECT)
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use super::*;

    #[test]
    fn port_of_ipv4_is_free_on_the_ipv6_loopback() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = server.local_addr().unwrap().port();
        assert_eq!(used_port(&format!("[::]:{port}")), Some(port));
        assert_eq!(used_port(&format!("[::1]:{port}")), None);
    }

    #[test]
    fn only_a_listening_program_uses_a_port() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = server.local_addr().unwrap();
        let client = TcpStream::connect(address).unwrap();
        let process = listener(address.port()).unwrap();
        assert_eq!(process.pid, std::process::id());
        assert_eq!(listener(client.local_addr().unwrap().port()), None);
        drop(server);
        assert_eq!(listener(address.port()), None);
    }
}
