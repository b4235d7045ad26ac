//! Passwords that anybody can guess: those of `migrations/roles.sql`, which is for one machine.

use std::net::IpAddr;

use sqlx::{ConnectOptions as _, postgres::PgConnectOptions};
use tercet_client::service::Service;

use super::{Check, Purpose};

/// A warning if the password in `url` is the role's name, and the server is not on this machine.
pub(super) fn check(service: Service, variable: &str, url: &str) -> Option<Check> {
    let options = crate::connect::database_options(url).ok()?;
    let (role, host) = (options.get_username(), options.get_host());
    if is_local(&options) {
        return None;
    }
    // sqlx has no getter for the password.
    let is_guessable = options.to_url_lossy() == options.clone().password(role).to_url_lossy();
    is_guessable.then(|| {
        Check::warning(
            Purpose::Running,
            format!("{service} password"),
            format!("the password of role {role} on {host} is its name"),
            format!(
                "find all that use this role, because their new connections will fail; then set another with \
                 migrations/setup.sql or ALTER ROLE {role} PASSWORD '…', and put it into {}",
                service.variable(variable)
            ),
        )
    })
}

fn is_local(options: &PgConnectOptions) -> bool {
    let host = options.get_host().trim_matches(['[', ']']);
    options.get_socket().is_some()
        || host.starts_with('/')
        || host.eq_ignore_ascii_case("localhost")
        || host.parse::<IpAddr>().is_ok_and(|it| it.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_that_is_the_role_name_is_a_warning_unless_local() {
        let warns = |rest| {
            let url = format!("postgres://order_service{rest}");
            check(Service::Order, "DATABASE_URL", &url).is_some()
        };
        let guessable = [
            ":order_service@db.example.com/order",
            ":order%5Fservice@db/order",
            "@192.0.2.1/order?password=order_service",
        ];
        assert_eq!(guessable.map(warns), [true; 3]);
        let others = [
            ":order_service2@db.example.com/order",
            ":order_service@localhost/order",
            ":order_service@127.0.0.2/order",
            ":order_service@[::1]/order",
            ":order_service@db/order?host=/run/postgresql",
        ];
        assert_eq!(others.map(warns), [false; 5]);
    }
}
