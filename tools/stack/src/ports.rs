//! The ports of a stack. Chosen once, so that a restarted process has the same ones.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, SocketAddr},
};

use super::{Part, StackOptions};

/// The ports of a stack, all on loopback.
#[derive(Debug, Clone)]
pub(crate) struct Ports {
    main: BTreeMap<Part, u16>,
    /// Only of the services.
    admin: BTreeMap<Part, u16>,
    webhooks: u16,
}

impl Ports {
    /// Free ones, except where the options set a service's `GRPC_ADDR`.
    pub(crate) fn choose(options: &StackOptions, mut free: impl FnMut() -> u16) -> Self {
        let services = || Part::services(options.order_instances);
        let all = services().chain([Part::Broker, Part::Gateway]);
        Self {
            main: all
                .map(|part| (part, given(options, part).unwrap_or_else(&mut free)))
                .collect(),
            admin: services().map(|part| (part, free())).collect(),
            webhooks: free(),
        }
    }

    /// The main address of a part: gRPC for the services, HTTP for the card processor.
    pub(crate) fn address(&self, part: Part) -> SocketAddr {
        loopback(self.main.get(&part).copied().unwrap_or(NO_PORT))
    }

    /// The address of /metrics, /healthz and /readyz.
    pub(crate) fn admin_address(&self, part: Part) -> SocketAddr {
        match part.service() {
            Some(_) => loopback(self.admin.get(&part).copied().unwrap_or(NO_PORT)),
            None => self.address(Part::Gateway),
        }
    }

    /// Where payment-service receives webhooks.
    pub(crate) fn webhook_address(&self) -> SocketAddr {
        loopback(self.webhooks)
    }

    pub(crate) fn url(&self, part: Part) -> String {
        format!("http://{}", self.address(part))
    }
}

fn given(options: &StackOptions, part: Part) -> Option<u16> {
    let variable = part.service()?.variable("GRPC_ADDR");
    let mut variables = options.extra.get(&part)?.iter();
    let (_, address) = variables.rfind(|(name, _)| *name == variable)?;
    Some(address.parse::<SocketAddr>().ok()?.port())
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

/// For an instance that the stack does not have: nothing listens on port 0.
const NO_PORT: u16 = 0;
