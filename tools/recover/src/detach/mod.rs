//! `tercet detach`: makes the copies of a shop's databases an installation of their own.
//!
//! It deletes the orders and payments. Every command that moves money starts from such a row, so none can reach a
//! charge of the original afterwards.

use std::time::Duration;

use anyhow::Context as _;
use clap::{Args, builder::NonEmptyStringValueParser};
use serde::Serialize;
use sqlx::Connection as _;
use tercet_client::{
    endpoints::OwnerDatabases,
    failure::{Exit, Failure},
    screen::{Record, Screen, Tone, table},
    service::{PerService, Service},
};
use tercet_inspect::{connect, schema};
use tercet_model::{
    detach::{Rules, Usage},
    outbox,
};
use tercet_order_model::{recovery as order, webhooks::endpoint_states};
use tokio::time::{Instant, sleep};

use crate::facts::Databases;

const RULES: PerService<Rules> = PerService::new(
    order::DETACH,
    tercet_payment_model::recovery::DETACH,
    tercet_inventory_model::recovery::DETACH,
);
const URL_VARIABLE: &str = "MIGRATE_URL";
/// For the sessions of a service that has just been stopped.
const SESSIONS_END_WITHIN: Duration = Duration::from_secs(5);
const POLL_EVERY: Duration = Duration::from_millis(250);

#[derive(Debug, Args)]
#[command(after_help = "\
Run it on restored copies of all three databases, while none of their services runs. It deletes their orders,
payments and reservations, keeps products and stock, and disables the webhook endpoints. An interrupted run can be
repeated. Exit code 4 if a database is no copy, or is in use. More: tercet explain staging

Examples:
  tercet detach --topic-prefix staging --yes")]
#[non_exhaustive]
pub struct Detach {
    /// The first part of the copy's own topics, which no other installation has used
    #[arg(long, value_name = "PREFIX", env = "TOPIC_PREFIX")]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    topic_prefix: String,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    databases: OwnerDatabases,
}

/// A database that is detached.
#[derive(Debug, Serialize)]
struct Target {
    service: Service,
    /// `host:port/name`.
    database: String,
    /// Its orders, payments or reservations.
    deleted: i64,
}

impl Record for Target {
    const HEADINGS: &'static [&'static str] = &["SERVICE", "DATABASE", "DELETES"];
    const EMPTY: &'static str = "no database is a copy";

    fn cells(&self) -> Vec<(String, Tone)> {
        let deleted = format!("{} {}", self.deleted, RULES[self.service].table);
        vec![
            (self.service.to_string(), Tone::Plain),
            (self.database.clone(), Tone::Plain),
            (deleted, Tone::Plain),
        ]
    }
}

impl Detach {
    pub async fn run(self, screen: &Screen) -> Result<(), Failure> {
        let databases = Databases::connect(self.databases.urls(), URL_VARIABLE).await;
        let mut databases = databases.map_err(Failure::unreachable)?;
        if !self.yes {
            let targets = self.find_targets(&mut databases).await?;
            screen.message(&table(&targets, screen.message_style()));
            if !screen.confirm("Are these databases copies, and may those rows be deleted?") {
                return Err(Failure::usage("nothing was changed").advise("add --yes to do it"));
            }
        }
        // Also after the question, which may have been open for hours.
        let targets = self.find_targets(&mut databases).await?;
        detach(&mut databases, &targets).await.map_err(|error| {
            Failure::from(error)
                .advise("check that each *_MIGRATE_URL names the owner of a migrated database")
                .advise("run the command again before you start the services")
        })?;
        screen.list(&targets);
        screen.message("The databases are detached. Create their topics, and start the services.");
        let endpoints = endpoint_states(&mut databases.0.order).await;
        for endpoint in endpoints.iter().flatten().filter(|it| !it.is_removed) {
            let name = &endpoint.name;
            screen.message(&format!(
                "The webhook endpoint {name} is disabled. Once ORDER_WEBHOOKS names the copy's own receiver, enable it: tercet webhook resend {name} --reason WHY"
            ));
        }
        screen.suggest(&format!(
            "TOPIC_PREFIX={} tercet topic create",
            self.topic_prefix
        ));
        Ok(())
    }

    /// Fails unless all three are unused copies. Those that an interrupted run has detached are left out.
    async fn find_targets(&self, databases: &mut Databases) -> Result<Vec<Target>, Failure> {
        let installations = databases.installations().await?;
        let mut own_pids: Vec<i32> = Vec::new();
        for (service, database) in databases.0.as_mut() {
            let pid = sqlx::query_scalar("SELECT pg_backend_pid()").fetch_one(database);
            own_pids.push(pid.await.map_err(|error| unreadable(service, error))?);
        }
        let (mut targets, began) = (Vec::new(), Instant::now());
        for (service, database) in databases.0.as_mut() {
            let (rules, is_marked) = (RULES[service], installations[service].is_restored);
            let unreadable = |error| unreadable(service, error);
            let topic = service.topic(&self.topic_prefix);
            let used = outbox::used_topic(database, &topic).await;
            let kept_topic = used.map_err(unreadable)?.filter(|it| *it == topic);
            let usage = loop {
                let usage = rules.usage(database, &own_pids).await.map_err(unreadable)?;
                if !is_marked || usage.clients.is_empty() || began.elapsed() > SESSIONS_END_WITHIN {
                    break usage;
                }
                sleep(POLL_EVERY).await;
            };
            if needs_detach(service, is_marked, kept_topic.as_deref(), &usage)? {
                let server = connect::database_options(self.databases.urls()[service])
                    .map_err(unreadable)?;
                targets.push(Target {
                    service,
                    database: format!(
                        "{}:{}/{}",
                        server.get_host(),
                        server.get_port(),
                        usage.database
                    ),
                    deleted: usage.aggregates,
                });
            }
        }
        Ok(targets)
    }
}

/// An original has the mark too after its own restore. But it keeps its topic, and its service runs.
fn needs_detach(
    service: Service,
    is_marked: bool,
    kept_topic: Option<&str>,
    usage: &Usage,
) -> Result<bool, Failure> {
    let refuse = |what: &str| {
        let variable = service.variable(URL_VARIABLE);
        Failure::new(
            Exit::Refused,
            format!("the {service} database {} {what}", usage.database),
        )
        .advise(format!("check that {variable} names the copy"))
    };
    if !is_marked {
        if service.is_participant() && !usage.was_opened && usage.aggregates == 0 {
            return Ok(false);
        }
        return Err(
            refuse("is not marked as a copy: it is an original, or is detached already")
                .advise("for the copy of a disk, see tercet explain staging"),
        );
    }
    if let Some(topic) = kept_topic {
        return Err(refuse(&format!("has published to {topic}"))
            .advise("set TOPIC_PREFIX to a new prefix for the copy"));
    }
    if !usage.clients.is_empty() {
        return Err(
            refuse(&format!("is in use by {}", usage.clients.join(", ")))
                .advise("stop the copy's services, and connect without a pooler"),
        );
    }
    Ok(true)
}

/// Nothing is committed until all statements have succeeded. The order database is committed last, because its mark
/// lets an interrupted run be repeated.
async fn detach(databases: &mut Databases, targets: &[Target]) -> anyhow::Result<()> {
    let context = |service: Service| format!("cannot detach the {service} database");
    let mut transactions = Vec::new();
    for (service, database) in databases.0.as_mut() {
        if targets.iter().any(|target| target.service == service) {
            let (rules, tables) = (RULES[service], schema::tables(service, database).await?);
            let mut tx = database.begin().await.context(context(service))?;
            rules
                .detach(&mut tx, &tables)
                .await
                .context(context(service))?;
            transactions.push((service, tx));
        }
    }
    transactions.sort_by_key(|(service, _)| *service == Service::Order);
    for (service, tx) in transactions {
        tx.commit().await.context(context(service))?;
    }
    Ok(())
}

fn unreadable(service: Service, error: sqlx::Error) -> Failure {
    let context = format!("cannot read the {service} database");
    Failure::unreachable(anyhow::Error::from(error).context(context))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unused_copy_under_a_new_prefix_is_emptied() {
        use Service::{Order, Payment};
        for (service, is_marked, topic, was_opened, aggregates, client, expected) in [
            (Order, true, None, true, 5, None, Ok(true)),
            // An interrupted run has detached it.
            (Payment, false, None, false, 0, None, Ok(false)),
            (Order, false, None, false, 0, None, Err("not marked")),
            // Stopped originals: in service, without a sale, and migrated from a release without an identity.
            (Payment, false, None, true, 5, None, Err("not marked")),
            (Payment, false, None, true, 0, None, Err("not marked")),
            (Payment, false, None, false, 5, None, Err("not marked")),
            // Restored originals.
            (Order, true, Some("live"), true, 5, None, Err("to live")),
            (Order, true, None, true, 5, Some("o-1"), Err("by o-1")),
        ] {
            let mut usage = Usage::default();
            (usage.was_opened, usage.aggregates) = (was_opened, aggregates);
            usage.clients.extend(client.map(str::to_owned));
            match (needs_detach(service, is_marked, topic, &usage), expected) {
                (Err(failure), Err(words)) => assert!(
                    failure.exit == Exit::Refused && failure.what.contains(words),
                    "{failure:?}"
                ),
                (found, _) => assert_eq!(found.ok(), expected.ok(), "{service} {usage:?}"),
            }
        }
    }
}
