//! The system that runs now: databases, Kafka, the card processor, and the services.

use secrecy::ExposeSecret as _;
use serde_json::Value;
use tercet_client::{
    remote::Remote,
    service::{PerService, Service},
};
use tercet_connect::grpc::Credentials;
use tercet_order_model::ADMISSION_CHECK;
use tokio::time::timeout;

use super::{Check, Purpose, Setup, catalogue, databases::Database};
use crate::{
    connect::{self, ANSWER_WITHIN},
    endpoints::{Endpoint, Endpoints, Part},
    health::{self, Broker, Health, Parts, advertised, is_timeout},
    topics,
};

#[derive(Debug)]
pub(super) struct System {
    databases: PerService<Database>,
    parts: Parts,
    /// Whether `/readyz` is 200. It is also while an optional check fails.
    is_ready: PerService<bool>,
    /// A participant that is not ours has neither our `/readyz` nor our database.
    is_foreign: PerService<bool>,
}

impl System {
    /// Queries all parts concurrently.
    pub(super) async fn query(setup: &Setup) -> Self {
        let (urls, owners) = (setup.endpoints.databases.urls(), &setup.migrate_urls);
        let admin = setup.endpoints.admin();
        let database = |service| Database::query(service, urls[service], &owners[service]);
        let (databases, mut parts, gateway, is_ready, is_foreign) = tokio::join!(
            PerService::join(database),
            Parts::query(&setup.endpoints, ANSWER_WITHIN),
            processor(&setup.endpoints),
            PerService::join(|service| health::is_ready(admin[service])),
            PerService::join(|service| is_foreign(service, &setup.grpc[service])),
        );
        parts.gateway = parts.gateway.and(gateway);
        let is_foreign = PerService::from_fn(|it| is_foreign[it] && parts.services[it].is_err());
        Self {
            databases,
            parts,
            is_ready,
            is_foreign,
        }
    }

    /// Whether any part of it runs. A server that answers and is not ours does not count.
    pub(super) fn is_up(&self) -> bool {
        let has_database = self.databases.iter().any(|(_, it)| it.state.is_ok());
        has_database || self.parts.services.iter().any(|(_, it)| it.is_ok())
    }

    /// Whether a part answers as itself.
    pub(super) fn answers(&self, part: Part) -> bool {
        match part {
            Part::Database(service) | Part::Service(service) if self.is_foreign[service] => true,
            Part::Database(service) => self.databases[service].is_postgres,
            Part::Kafka => self.parts.broker.is_ok(),
            Part::Gateway => self.parts.gateway.is_ok(),
            Part::Service(service) => self.parts.services[service].is_ok(),
            // It is started and stopped with the others.
            Part::Jaeger => self.is_up(),
        }
    }

    /// Whether its port is its own. A broker that advertises a wrong address has answered there.
    pub(super) fn owns_port(&self, part: Part) -> bool {
        match (part, &self.parts.broker) {
            (Part::Kafka, Err(why)) => advertised::split_error(why).is_some(),
            _ => self.answers(part),
        }
    }

    /// Whether the query of a part ended in a timeout.
    pub(super) fn is_silent(&self, part: Part) -> bool {
        let why = match part {
            Part::Database(service) => self.databases[service].state.as_ref().err(),
            Part::Kafka => self.parts.broker.as_ref().err(),
            Part::Gateway => self.parts.gateway.as_ref().err(),
            Part::Service(service) => self.parts.services[service].as_ref().err(),
            Part::Jaeger => None,
        };
        why.is_some_and(|why| is_timeout(why))
    }

    /// Everything that listens somewhere.
    pub(super) fn addresses(setup: &Setup) -> Vec<Endpoint> {
        let admin = setup.endpoints.admin();
        let services = Service::ALL.into_iter().flat_map(|service| {
            let endpoint = |address: &str, name: &str| {
                let variable = format!("{service}_{name}_addr").to_uppercase();
                Endpoint::new(Part::Service(service), address, variable)
            };
            [
                endpoint(&setup.grpc[service], "grpc"),
                endpoint(admin[service], "admin"),
            ]
        });
        services.chain(setup.endpoints.servers()).collect()
    }

    /// None unless both databases answer.
    pub(super) async fn catalogue_checks(&self, setup: &Setup) -> Vec<Check> {
        let services = [Service::Order, Service::Inventory];
        if services
            .iter()
            .any(|it| self.is_foreign[*it] || self.databases[*it].state.is_err())
        {
            return Vec::new();
        }
        let urls = setup.endpoints.databases.urls();
        catalogue::checks(urls[Service::Order], urls[Service::Inventory]).await
    }

    pub(super) fn checks(&self, setup: &Setup) -> Vec<Check> {
        let purpose = Purpose::Running;
        if !self.is_up() && setup.purposes.is_empty() {
            let found = "not running: no database and no service answers";
            return vec![Check::ok(purpose, "system", found)];
        }
        let databases = self
            .databases
            .iter()
            .filter(|(it, _)| !self.is_foreign[*it]);
        let mut checks: Vec<Check> = databases
            .flat_map(|(_, database)| database.checks(setup.skew_max))
            .collect();
        checks.extend(kafka(&setup.endpoints, &self.parts.broker));
        checks.push(match &self.parts.gateway {
            Ok(()) => Check::ok(purpose, "card processor", &setup.endpoints.gateway_url),
            Err(why) => Check::problem(
                purpose,
                "card processor",
                format!("does not answer: {why}"),
                start(why, "PAYMENT_GATEWAY_URL"),
            ),
        });
        let services = self.parts.services.iter();
        checks.extend(services.map(|(it, health)| {
            if self.is_foreign[it] {
                let found = format!(
                    "another implementation serves at {}; its data is not checked",
                    setup.grpc[it]
                );
                return Check::ok(purpose, it.facts().program, found);
            }
            readiness(it, health, self.is_ready[it])
        }));
        checks
    }
}

/// `address` is `host:port`, so it is asked without TLS, and therefore without a credential.
async fn is_foreign(service: Service, address: &str) -> bool {
    let (program, url) = (service.facts().program, format!("http://{address}"));
    let remote = Remote::with_credentials(program, &url, ANSWER_WITHIN, Credentials::default());
    match remote {
        Ok(remote) if service != Service::Order => {
            timeout(ANSWER_WITHIN, remote.is_foreign()).await == Ok(true)
        }
        _ => false,
    }
}

/// Whether Stripe's API answers there.
async fn processor(endpoints: &Endpoints) -> Result<(), String> {
    let base = endpoints.gateway_url.trim_end_matches('/');
    reqwest::Url::parse(base).map_err(|_| format!("{base:?} is not a URL"))?;
    let client = connect::gateway(base, ANSWER_WITHIN).map_err(|it| it.to_string())?;
    let request = client.get(format!("{base}/v1/payment_intents?limit=1"));
    let answer = request
        .bearer_auth(endpoints.gateway_key.expose_secret())
        .send();
    let answer = async { answer.await?.json::<Value>().await }.await;
    match answer {
        // Whether the services' own key is accepted is a part of payment-service's check.
        Ok(body) if body.get("data").or(body.pointer("/error/type")).is_some() => Ok(()),
        Err(error) if error.is_connect() => Err(format!("{base} refuses connections")),
        Err(error) if error.is_timeout() => {
            Err(format!("{base} does not answer within {ANSWER_WITHIN:?}"))
        }
        _ => Err(format!("the program at {base} is no card processor")),
    }
}

fn kafka(endpoints: &Endpoints, broker: &Result<Broker, String>) -> Vec<Check> {
    let purpose = Purpose::Running;
    let broker = match broker {
        Ok(broker) => broker,
        Err(why) => {
            let (found, remedy) = match advertised::split_error(why) {
                Some((found, remedy)) => (found.to_owned(), remedy.to_owned()),
                None => (
                    format!("does not answer: {why}"),
                    start(why, "KAFKA_BROKERS"),
                ),
            };
            return vec![Check::problem(purpose, "Kafka", found, remedy)];
        }
    };
    let topics = topics::names(&endpoints.topic_prefix).map(|topic| {
        let count = broker.topics.get(&topic).copied().unwrap_or_default();
        match count {
            0 => Check::problem(
                purpose,
                topic,
                "the topic does not exist, or this Kafka user may not see it",
                "check TOPIC_PREFIX and that all brokers are up, then create it: tercet topic create; if it \
                 existed before, then tercet outbox republish",
            ),
            // Nothing depends on the number.
            count => Check::ok(purpose, topic, format!("{count} partitions")),
        }
    });
    let broker = Check::ok(purpose, "Kafka", &endpoints.brokers);
    [broker].into_iter().chain(topics).collect()
}

fn readiness(service: Service, health: &Result<Health, String>, is_ready: bool) -> Check {
    let (purpose, name) = (Purpose::Running, format!("{service}-service"));
    let lacks = match health {
        Ok(health) => &health.lacks,
        Err(why) => {
            let remedy = start(why, &service.variable("ADMIN_ADDR"));
            return Check::problem(purpose, name, format!("does not answer: {why}"), remedy);
        }
    };
    let remedy = if lacks.iter().any(|it| it.starts_with("installation:")) {
        "remove that cause, and restart the service"
    } else {
        "remove that cause; the service then continues without a restart"
    };
    match (lacks.as_slice(), is_ready) {
        ([], _) => Check::ok(purpose, name, "ready"),
        ([only], true) if only.starts_with(ADMISSION_CHECK) => Check::warning(
            purpose,
            name,
            format!("ready, but overloaded: {only}"),
            "it takes orders again as it catches up; if this lasts, see tercet explain overload",
        ),
        (_, true) => Check::problem(
            purpose,
            name,
            format!("ready, but degraded: {}", lacks.join("; ")),
            remedy,
        ),
        (_, false) => Check::problem(
            purpose,
            name,
            format!("not ready: {}", lacks.join("; ")),
            remedy,
        ),
    }
}

/// The remedy for a part that does not answer. `variable` has its address.
fn start(why: &str, variable: &str) -> String {
    if is_timeout(why) {
        format!(
            "it hangs, or the network drops packets: read its log, then restart it; or correct {variable}"
        )
    } else {
        format!("start it, or correct {variable}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::doctor::Level;

    #[test]
    fn overloaded_or_degraded_service_is_not_called_unready() {
        for (lacks, is_ready, level, begin) in [
            (
                &["admission: refused"][..],
                true,
                Level::Warning,
                "ready, but overloaded",
            ),
            (
                &["admission: refused", "outbox: down"],
                true,
                Level::Problem,
                "ready, but degraded",
            ),
            (&["database: down"], false, Level::Problem, "not ready"),
        ] {
            let lacks = lacks.iter().map(ToString::to_string).collect();
            let check = readiness(Service::Order, &Ok(Health { lacks }), is_ready);
            assert!(
                check.level == level && check.found.starts_with(begin),
                "{check:?}"
            );
        }
    }
}
