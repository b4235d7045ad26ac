//! A service's database: it answers, is new enough, has our schema, and its clock is right.

use std::time::Duration;

use sqlx::{ConnectOptions as _, PgConnection, postgres::PgConnectOptions};
use tercet_client::{checkup::webhook_problem, service::Service, view::span};
use tercet_order_model::webhooks::endpoint_states;
use tercet_outbox::debezium;
use tercet_postgres_check::{Fault, compatibility::Schema};
use time::OffsetDateTime;
use tokio::time::{Instant, timeout};

use super::{Check, Purpose, passwords, replication::Replication, requirements, restore, slot};
use crate::{
    connect::ANSWER_WITHIN,
    health::{connection_limit_remedy, database_error, is_timeout},
    schema,
};

const VERSION_MIN: u32 = 150_000;

#[derive(Debug, Clone)]
pub(super) struct Database {
    service: Service,
    /// `host:port/name`.
    address: String,
    /// Whether a PostgreSQL answers, even if it rejects us.
    pub(super) is_postgres: bool,
    pub(super) state: Result<State, String>,
    passwords: Vec<Check>,
}

/// Of a server that answers.
#[derive(Debug, Clone)]
pub(super) struct State {
    version: u32,
    /// Not read from a server that is too old.
    schema: Option<Result<Schema, String>>,
    /// How far its clock is at least ahead of ours, in milliseconds; negative if it is behind.
    skew_ms: i128,
    /// Not read from a server that is too old, or that hides it.
    replication: Option<Replication>,
    debezium: Option<debezium::Status>,
    /// Not checked on a schema that the service does not run on: all differences would be listed.
    faults: Option<Result<Vec<Fault>, String>>,
    /// What a restore or a webhook endpoint has left to an operator.
    open_work: Vec<Check>,
}

impl Database {
    /// Connects as the service, and as the database's owner if only that can read the migrations.
    pub(super) async fn query(service: Service, url: &str, owner_url: &str) -> Self {
        let options = crate::connect::database_options(url);
        let address = options.as_ref().map_or_else(
            |_| "an invalid URL".to_owned(),
            |options| {
                let name = options.get_database().unwrap_or_default();
                format!("{}:{}/{name}", options.get_host(), options.get_port())
            },
        );
        let state = async { query(service, options?, owner_url).await }.await;
        let urls = [("DATABASE_URL", url), ("MIGRATE_URL", owner_url)];
        let passwords = urls.map(|(variable, url)| passwords::check(service, variable, url));
        Self {
            service,
            address,
            passwords: passwords.into_iter().flatten().collect(),
            is_postgres: matches!(state, Ok(_) | Err(sqlx::Error::Database(_))),
            state: state.map_err(|error| database_error(&error)),
        }
    }
}

async fn query(
    service: Service,
    options: PgConnectOptions,
    owner_url: &str,
) -> sqlx::Result<State> {
    let options = options.application_name("tercet doctor");
    let mut connection = in_time(options.connect()).await?;
    let version = connection.server_version_num().unwrap_or_default();
    if version < VERSION_MIN {
        return Ok(State {
            version,
            schema: None,
            skew_ms: 0,
            replication: None,
            debezium: None,
            faults: None,
            open_work: Vec::new(),
        });
    }
    let skew_ms = in_time(skew(&mut connection)).await?;
    let replication = in_time(Replication::query(&mut connection)).await.ok();
    let debezium = timeout(ANSWER_WITHIN, debezium::status(&mut connection)).await;
    let schema = match in_time(schema::read(service, &mut connection)).await {
        Ok(None) => in_time(read_as_owner(service, owner_url)).await,
        read => read,
    };
    let schema = schema.map_err(|error| database_error(&error));
    let schema = schema.and_then(|it| it.ok_or_else(|| "permission denied".to_owned()));
    let mut open_work = match schema {
        Ok(Schema::Same(_)) => in_time(restore::checks(service, &mut connection))
            .await
            .unwrap_or_default(),
        _ => Vec::new(),
    };
    if service == Service::Order {
        let states = in_time(endpoint_states(&mut connection)).await;
        open_work.extend(states.iter().flatten().filter_map(webhook_problem));
    }
    let faults = match schema {
        Ok(Schema::Older(_) | Schema::Unsupported(_)) => None,
        _ => Some(requirements::faults(service, connection).await),
    };
    Ok(State {
        version,
        schema: Some(schema),
        skew_ms,
        replication,
        debezium: debezium.ok().and_then(Result::ok),
        faults,
        open_work,
    })
}

async fn read_as_owner(service: Service, url: &str) -> sqlx::Result<Option<Schema>> {
    schema::read(service, &mut crate::connect::database(url).await?).await
}

/// Each step has its own timeout, so that a slow network does not add up to one.
async fn in_time<T>(step: impl Future<Output = sqlx::Result<T>>) -> sqlx::Result<T> {
    let done = timeout(ANSWER_WITHIN, Box::pin(step)).await;
    done.unwrap_or_else(|_| {
        Err(std::io::Error::other(format!("no answer within {ANSWER_WITHIN:?}")).into())
    })
}

/// The server's time is somewhere between the query and the answer; only what is certain counts.
#[expect(
    clippy::disallowed_methods,
    reason = "this machine's clock is what is checked"
)]
async fn skew(connection: &mut PgConnection) -> sqlx::Result<i128> {
    let (sent, began) = (OffsetDateTime::now_utc(), Instant::now());
    let theirs: OffsetDateTime = sqlx::query_scalar("SELECT clock_timestamp()")
        .fetch_one(connection)
        .await?;
    Ok(difference(theirs, sent, sent + began.elapsed()))
}

fn difference(theirs: OffsetDateTime, sent: OffsetDateTime, answered: OffsetDateTime) -> i128 {
    (theirs - theirs.clamp(sent, answered)).whole_milliseconds()
}

impl Database {
    pub(super) fn checks(&self, skew_max: Duration) -> Vec<Check> {
        let (purpose, address, service) = (Purpose::Running, &self.address, self.service);
        let name = format!("{service} database");
        let problem =
            |found: String, remedy: String| vec![Check::problem(purpose, &name, found, remedy)];
        let state = match &self.state {
            Ok(state) => state,
            Err(why) => {
                let variable = format!("{service}_database_url").to_uppercase();
                if self.is_postgres {
                    let other = format!("remove that cause on the server, or correct {variable}");
                    let remedy = connection_limit_remedy(why).map_or(other, str::to_owned);
                    return problem(format!("{address} refuses the connection: {why}"), remedy);
                }
                let remedy = if is_timeout(why) {
                    format!(
                        "PostgreSQL hangs, or the network drops packets: check both, and {variable}"
                    )
                } else {
                    format!(
                        "start PostgreSQL, unless a standby has taken over from it; or correct {variable}"
                    )
                };
                return problem(format!("{address} does not answer: {why}"), remedy);
            }
        };
        let version = version(state.version);
        let Some(schema) = &state.schema else {
            return problem(
                format!("{address} is PostgreSQL {version}"),
                "upgrade it to PostgreSQL 15 or newer".to_owned(),
            );
        };
        let mut checks = vec![
            Check::ok(purpose, name, format!("{address}, PostgreSQL {version}")),
            self.schema(schema),
            self.clock(state.skew_ms, skew_max),
        ];
        checks.extend(self.passwords.iter().cloned());
        checks.extend(state.replication.iter().filter_map(|it| it.check(service)));
        let slots = state.debezium.iter();
        checks.extend(slots.flat_map(|status| slot::checks(service, status)));
        let faults = state.faults.iter();
        checks.extend(faults.flat_map(|faults| requirements::checks(service, faults)));
        checks.extend(state.open_work.iter().cloned());
        checks
    }

    fn schema(&self, schema: &Result<Schema, String>) -> Check {
        let (purpose, service) = (Purpose::Running, self.service);
        let name = format!("{service} schema");
        match schema {
            Ok(Schema::Same(version)) => {
                Check::ok(purpose, name, format!("at migration {version}"))
            }
            Ok(Schema::Newer(version)) => Check::ok(
                purpose,
                name,
                format!("at migration {version} of a newer release, which supports this one"),
            ),
            Ok(Schema::Unsupported(version)) => Check::problem(
                purpose,
                name,
                format!("it needs migration {version}, which this version does not have"),
                format!("run a newer {service}-service (and tercet): this one refuses to start"),
            ),
            Ok(Schema::Older(version)) => Check::problem(
                purpose,
                name,
                format!("it lacks migration {version}"),
                format!(
                    "if this tercet is of the release that you deploy, run {service}-service --migrate=only"
                ),
            ),
            Ok(Schema::Changed(version)) => Check::problem(
                purpose,
                name,
                format!("its migration {version} is not the one that this version has"),
                "a released migration must not be edited: run the version that applied it",
            ),
            Err(why) => {
                let variable = service.variable("MIGRATE_URL");
                let remedy = format!("set {variable} to the URL of its owner");
                Check::warning(purpose, name, format!("cannot be read: {why}"), remedy)
            }
        }
    }

    fn clock(&self, skew_ms: i128, skew_max: Duration) -> Check {
        let (purpose, name) = (Purpose::Running, format!("{} clock", self.service));
        let skew = u64::try_from(skew_ms.unsigned_abs()).unwrap_or(u64::MAX);
        let skew = Duration::from_millis(skew);
        if skew <= skew_max {
            let found = format!("within {} of this machine's", span(skew_max));
            return Check::ok(purpose, name, found);
        }
        let side = if skew_ms < 0 { "behind" } else { "ahead of" };
        let found = format!(
            "the database's clock is {} {side} this machine's",
            span(skew)
        );
        let remedy = "set both by NTP: times in logs and traces cannot be compared";
        Check::problem(purpose, name, found, remedy)
    }
}

/// `150014` as `15.14`.
fn version(number: u32) -> String {
    format!("{}.{}", number / 10_000, number % 10_000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::NOW;

    #[test]
    fn only_a_certain_clock_difference_counts() {
        let at = |ms| NOW + time::Duration::milliseconds(ms);
        let difference = |ms| difference(at(ms), NOW, at(40));
        assert_eq!([0, 25, 40].map(difference), [0, 0, 0]);
        assert_eq!([-3_000, 5_040].map(difference), [-3_000, 5_000]);
    }

    #[test]
    fn postgresql_s_version_number_is_readable() {
        assert_eq!(version(150_014), "15.14");
    }
}
