//! The database that a command changes directly.
//!
//! The default URLs are those of the local Compose shop. Beside a URL that was set, they would add a database of
//! another installation, so they apply only together.

use std::fmt;

use tercet_connect::{Variables, postgres};

use crate::{
    failure::Failure,
    screen::Screen,
    service::{PerService, Service},
};

/// Which of a service's two URLs.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Role {
    Service,
    Owner,
}

impl Role {
    fn other(self) -> Self {
        match self {
            Self::Service => Self::Owner,
            Self::Owner => Self::Service,
        }
    }

    fn variable(self, service: Service) -> String {
        service.variable(match self {
            Self::Service => "DATABASE_URL",
            Self::Owner => "MIGRATE_URL",
        })
    }

    pub(crate) fn default_url(self, service: Service) -> &'static str {
        match self {
            Self::Service => service.facts().database_url,
            Self::Owner => service.facts().owner_database_url,
        }
    }

    /// A command does not need its other role, so it may be unable to read that file.
    fn read(self, service: Service, variables: &Variables) -> Option<Target> {
        let url = variables.read_secret(&self.variable(service)).ok()??;
        Some(self.target(service, &url))
    }

    fn target(self, service: Service, url: &str) -> Target {
        Target {
            service,
            url: url.to_owned(),
            role: self,
        }
    }
}

/// One URL of a service's database. It is displayed as `host:port/name (VARIABLE)`.
#[derive(Clone)]
pub struct Target {
    pub service: Service,
    pub url: String,
    role: Role,
}

impl Target {
    /// `given` has the command's own URLs that were set.
    pub(crate) fn choose(
        service: Service,
        role: Role,
        given: PerService<Option<&str>>,
        variables: &Variables,
    ) -> Result<Self, Failure> {
        if let Some(url) = given[service] {
            return Ok(role.target(service, url));
        }
        let own = Service::ALL.map(|it| given[it].map(|url| role.target(it, url)));
        let others = Service::ALL.map(|it| role.other().read(it, variables));
        let mut set = own.into_iter().chain(others).flatten();
        let default = role.target(service, role.default_url(service));
        match set.find(|it| address(&it.url) != address(it.role.default_url(it.service))) {
            Some(set) => Err(default_beside(&default.variable(), &set.variable())),
            None => Ok(default),
        }
    }

    pub fn variable(&self) -> String {
        self.role.variable(self.service)
    }

    /// The service's other URL, if its variable is set.
    pub fn counterpart(&self) -> Option<Self> {
        self.role.other().read(self.service, &Variables::from_env())
    }

    /// Call it before the first connection.
    pub fn announce(&self, screen: &Screen) {
        screen.message(&format!("{} database: {self}", self.service));
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", address(&self.url), self.variable())
    }
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

pub(crate) fn default_beside(unset: &str, set: &str) -> Failure {
    let what = format!("{unset} is not set, and its default may belong to another shop than {set}");
    Failure::usage(what).advise(format!("set {unset} too"))
}

/// `host:port/name` of a PostgreSQL URL, without its password.
pub fn address(url: &str) -> String {
    let Ok(options) = postgres::options(url) else {
        return "an invalid URL".to_owned();
    };
    let socket = options.get_socket().map(|it| it.to_string_lossy());
    let host = socket.as_deref().unwrap_or(options.get_host());
    let name = options.get_database().unwrap_or(options.get_username());
    format!("{host}:{}/{name}", options.get_port())
}

#[cfg(test)]
mod tests {
    use super::*;

    const STAGING: &str = "postgres://ann:sesame@staging/shop";

    #[test]
    fn default_is_not_used_beside_another_address() {
        let default = Some("127.0.0.1:15433/payment (PAYMENT_MIGRATE_URL)");
        let staging = Some("staging:5432/shop (PAYMENT_MIGRATE_URL)");
        let local = "postgres://ann:sesame@127.0.0.1:15432/order";
        for (order, payment, variable, expected) in [
            (None, None, None, default),
            (Some(local), None, None, default),
            (None, Some(STAGING), None, staging),
            (Some(STAGING), None, None, None),
            (None, None, Some("PAYMENT_DATABASE_URL"), None),
            (None, None, Some("ORDER_DATABASE_URL"), None),
        ] {
            let mut given = PerService::default();
            (given.order, given.payment) = (order, payment);
            let variables = variable.map(|it| (it, STAGING)).into_iter().collect();
            let chosen = Target::choose(Service::Payment, Role::Owner, given, &variables);
            let chosen = chosen.ok().map(|it| it.to_string());
            assert_eq!(chosen.as_deref(), expected, "{given:?} {variable:?}");
        }
    }
}
