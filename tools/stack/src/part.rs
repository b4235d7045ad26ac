//! The processes of a stack.

use std::fmt;

use tercet_client::service::Service;

use super::environment::Wiring;

/// A process of the stack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Part {
    /// The embedded broker, if the options ask for it.
    Broker,
    /// The card processor simulator.
    Gateway,
    /// The inventory service.
    Inventory,
    /// The payment service.
    Payment,
    /// An instance of the order service, numbered from 0.
    Order(usize),
}

impl Part {
    /// The first process of a service.
    pub fn of(service: Service) -> Self {
        match service {
            Service::Order => Self::Order(0),
            Service::Payment => Self::Payment,
            Service::Inventory => Self::Inventory,
        }
    }

    /// `None` for the broker and the card processor.
    pub fn service(self) -> Option<Service> {
        match self {
            Self::Broker | Self::Gateway => None,
            Self::Order(_) => Some(Service::Order),
            Self::Payment => Some(Service::Payment),
            Self::Inventory => Some(Service::Inventory),
        }
    }

    /// The variables that only this part has.
    pub(crate) fn own_variables(self, wiring: &Wiring<'_>) -> Vec<(String, String)> {
        match self {
            Self::Broker => wiring.broker(),
            Self::Gateway => wiring.gateway(),
            Self::Order(_) => wiring.order(),
            Self::Payment => wiring.payment(),
            Self::Inventory => wiring.inventory(),
        }
    }

    /// One process of each participant, then the instances of the order service.
    pub fn services(order_instances: usize) -> impl Iterator<Item = Self> {
        let participants = Service::participants().map(Self::of);
        participants.chain((0..order_instances).map(Self::Order))
    }

    /// Its process name.
    pub fn program(self) -> &'static str {
        match self.service() {
            Some(service) => service.facts().program,
            None if self == Self::Broker => "tercet",
            None => "gateway-sim",
        }
    }

    /// The arguments with which `tercet` runs it.
    pub(crate) fn arguments(self) -> Vec<&'static str> {
        match self.service() {
            Some(service) => vec!["serve", service.facts().name],
            None if self == Self::Broker => vec!["broker"],
            None => vec!["serve", "gateway-sim"],
        }
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Broker => f.write_str("broker"),
            Self::Order(instance @ 1..) => write!(f, "{}-{instance}", self.program()),
            _ => f.write_str(self.program()),
        }
    }
}
