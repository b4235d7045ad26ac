//! The servers, the links between them, and their addresses. Ports are fixed: the network is the run's own.

use std::{
    fmt,
    net::{Ipv4Addr, SocketAddr},
};

use tercet_client::service::Service;

/// Of each service.
pub(crate) const INSTANCES: u16 = 2;
pub(crate) const BROKERS: u16 = 3;

pub(crate) const PROCESSOR: SocketAddr = loopback(10_000);
pub(super) const TOXIPROXY: SocketAddr = loopback(10_001);

/// One process of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Instance {
    pub(crate) service: Service,
    pub(crate) number: u16,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Server {
    Instance(Instance),
    Processor,
    Kafka,
    Connect,
    Database,
}

/// Connections that fail together. They all pass through Toxiproxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Link {
    /// From its callers to this instance.
    Grpc(Instance),
    /// From this instance to the primary.
    Database(Instance),
    /// From this instance to the card processor.
    Processor(Instance),
    /// From all services to all brokers.
    Kafka,
}

impl Instance {
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        Service::ALL.into_iter().flat_map(Self::of)
    }

    pub(crate) fn of(service: Service) -> impl Iterator<Item = Self> {
        (0..INSTANCES).map(move |number| Self { service, number })
    }

    pub(crate) fn first(service: Service) -> Self {
        Self { service, number: 0 }
    }

    pub(crate) fn grpc(self) -> SocketAddr {
        self.address(11_000)
    }

    pub(crate) fn grpc_proxy(self) -> SocketAddr {
        self.address(11_100)
    }

    pub(crate) fn admin(self) -> SocketAddr {
        self.address(11_200)
    }

    pub(super) fn webhooks(self) -> SocketAddr {
        self.address(11_300)
    }

    pub(super) fn database_proxy(self) -> SocketAddr {
        self.address(11_400)
    }

    pub(super) fn processor_proxy(self) -> SocketAddr {
        self.address(11_500)
    }

    fn address(self, first_port: u16) -> SocketAddr {
        loopback(first_port + self.service as u16 * INSTANCES + self.number)
    }
}

/// The listeners of a Kafka node.
#[derive(Debug, Clone, Copy)]
pub(super) enum Listener {
    /// For the other brokers and for the checks. No fault concerns it.
    Internal = 12_000,
    Controller = 12_100,
    /// For the services. It advertises its proxy.
    Client = 12_200,
    ClientProxy = 12_300,
}

impl Listener {
    pub(super) fn of(self, broker: u16) -> SocketAddr {
        loopback(self as u16 + broker)
    }

    /// Of all brokers, as `host:port,…`.
    pub(super) fn list(self) -> String {
        let addresses: Vec<_> = (0..BROKERS).map(|it| self.of(it).to_string()).collect();
        addresses.join(",")
    }
}

pub(super) fn postgres(node: u16) -> SocketAddr {
    loopback(13_000 + node)
}

/// The same server under an address of its own, so that replication can be cut alone.
pub(super) fn replication(node: u16) -> SocketAddr {
    (Ipv4Addr::new(127, 0, 0, 2), postgres(node).port()).into()
}

impl Link {
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        let of_each = Instance::all().flat_map(|it| [Self::Grpc(it), Self::Database(it)]);
        let processor = Instance::of(Service::Payment).map(Self::Processor);
        of_each.chain(processor).chain([Self::Kafka])
    }

    pub(crate) fn server(self) -> Server {
        match self {
            Self::Grpc(instance) => Server::Instance(instance),
            Self::Database(_) => Server::Database,
            Self::Processor(_) => Server::Processor,
            Self::Kafka => Server::Kafka,
        }
    }

    /// Each proxy with the address behind it, before any failover.
    pub(super) fn routes(self) -> Vec<(SocketAddr, SocketAddr)> {
        let broker = |it| (Listener::ClientProxy.of(it), Listener::Client.of(it));
        match self {
            Self::Grpc(instance) => vec![(instance.grpc_proxy(), instance.grpc())],
            Self::Database(instance) => vec![(instance.database_proxy(), postgres(0))],
            Self::Processor(instance) => vec![(instance.processor_proxy(), PROCESSOR)],
            Self::Kafka => (0..BROKERS).map(broker).collect(),
        }
    }

    pub(crate) fn proxies(self) -> Vec<SocketAddr> {
        self.routes().into_iter().map(|(proxy, _)| proxy).collect()
    }
}

impl fmt::Display for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.service, self.number)
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Grpc(it) if it.service.is_participant() => write!(f, "order>{it}"),
            Self::Grpc(it) => write!(f, "clients>{it}"),
            Self::Database(it) => write!(f, "{it}>postgres"),
            Self::Processor(it) => write!(f, "{it}>processor"),
            Self::Kafka => write!(f, "services>kafka"),
        }
    }
}

const fn loopback(port: u16) -> SocketAddr {
    SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), port)
}
