//! `tercet detach`: makes the copies of a shop's databases an installation of their own.
//!
//! It sets the orders and payments aside. Every command that moves money starts from such a row, so none can reach a
//! charge of the original afterwards. A stopped original that was marked by mistake cannot be told from the copy of
//! its disk, so only `--purge` and `--purge-now` delete anything.

mod decide;

use anyhow::Context as _;
use clap::{Args, builder::NonEmptyStringValueParser};
use serde::Serialize;
use sqlx::{Connection as _, PgConnection};
use tercet_client::{
    endpoints::OwnerDatabases,
    failure::{Exit, Failure},
    screen::{Record, Screen, Tone, table},
    service::{PerService, Service},
    target::{Target, address},
};
use tercet_inspect::{same_database::require_same, schema};
use tercet_model::{detach::Rules, installation::Installation, outbox, set_aside::SetAside};
use tercet_order_model::{recovery as order, webhooks::endpoint_states};

use crate::{
    facts::Databases,
    sessions::{Grace, renewing_relays},
};
use decide::{Found, Refusal};

pub(crate) const RULES: PerService<Rules> = PerService::new(
    order::DETACH,
    tercet_payment_model::recovery::DETACH,
    tercet_inventory_model::recovery::DETACH,
);
/// The copies must have what was committed during the wait for the tables' locks.
const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";

#[derive(Debug, Args)]
#[command(after_help = "\
Run it on restored copies of all three databases, while none of their services runs. It sets their orders,
payments and reservations aside, keeps products and stock, and disables the webhook endpoints. An interrupted run
can be repeated or undone. Exit code 4 if a database is no copy, or is in use. More: tercet explain staging

Examples:
  tercet detach --topic-prefix staging --yes
  tercet detach --topic-prefix dev --purge-now --yes
  tercet detach --undo
  tercet detach --purge")]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools, reason = "flags")]
pub struct Detach {
    /// The first part of the copy's own topics, which no other installation has used
    #[arg(long, value_name = "PREFIX", env = "TOPIC_PREFIX")]
    #[arg(value_parser = NonEmptyStringValueParser::new(), required_unless_present_any = ["undo", "purge"])]
    topic_prefix: Option<String>,
    /// Put back the rows, the stock, the identity, the webhook endpoints and the mark from before the detach
    #[arg(long)]
    undo: bool,
    /// Undo it although the databases have sold since. Those orders are set aside in turn, and are not refunded
    #[arg(long, requires = "undo")]
    set_aside_sales: bool,
    /// Delete the rows that were set aside. This cannot be undone
    #[arg(long, conflicts_with_all = ["undo", "set_aside_sales"])]
    purge: bool,
    /// Detach, and delete the customers' rows immediately, as for a dump without them. A wrong URL then loses a shop's
    /// orders for good
    #[arg(long, conflicts_with_all = ["undo", "set_aside_sales", "purge"])]
    purge_now: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    databases: OwnerDatabases,
}

/// What happens to one database.
#[derive(Debug, Serialize)]
struct Change {
    service: Service,
    /// `host:port/name`.
    database: String,
    #[serde(flatten)]
    rows: Rows,
    /// How many of the `deleted` rows remain in the database, in another schema.
    #[serde(skip_serializing_if = "Option::is_none")]
    set_aside: Option<i64>,
    /// What is put back or purged.
    #[serde(skip)]
    schemas: Vec<SetAside>,
}

/// A number of orders, payments or reservations.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
enum Rows {
    /// They are deleted from the service's table, and scripts read that field.
    #[serde(rename = "deleted")]
    SetAside(i64),
    #[serde(rename = "deleted")]
    Deleted(i64),
    PutBack(i64),
    Purged(i64),
}

impl Record for Change {
    const HEADINGS: &'static [&'static str] = &["SERVICE", "DATABASE", "CHANGE"];
    const EMPTY: &'static str = "no rows are set aside";

    fn cells(&self) -> Vec<(String, Tone)> {
        let table = RULES[self.service].table;
        let change = match self.rows {
            Rows::SetAside(count) => format!("sets {count} {table} aside"),
            Rows::Deleted(count) => {
                format!("deletes {count} {table}, and all that were set aside, for good")
            }
            Rows::PutBack(count) => format!("puts {count} {table} back"),
            Rows::Purged(count) => format!("deletes {count} {table} that were set aside"),
        };
        vec![
            (self.service.to_string(), Tone::Plain),
            (self.database.clone(), Tone::Plain),
            (change, Tone::Plain),
        ]
    }
}

impl Detach {
    pub async fn run(self, screen: &Screen) -> Result<(), Failure> {
        let targets = self.databases.targets()?;
        let mut databases = Databases::connect(&targets, screen).await?;
        let mut changes = self.plan(&targets, &mut databases).await?;
        if !self.yes && !changes.is_empty() {
            screen.message(&table(&changes, screen.message_style()));
            if !screen.confirm("Are these the right databases, and may they be changed like that?")
            {
                return Err(Failure::usage("nothing was changed").advise("add --yes to do it"));
            }
            // The question may have been open for hours.
            changes = self.plan(&targets, &mut databases).await?;
        }
        if self.undo && changes.is_empty() {
            let what = "none of these databases has a detach that can be undone";
            return Err(Failure::new(Exit::NotFound, what)
                .advise("set each *_MIGRATE_URL as it was for tercet detach"));
        }
        let progress = screen.progress("changing the databases");
        apply(&mut databases, &changes).await.map_err(|error| {
            Failure::from(error)
                .advise("check that each *_MIGRATE_URL names the owner of a migrated database")
                .advise("run the command again before you start the services")
        })?;
        progress.done("");
        screen.list(&changes);
        if self.undo {
            screen.message("These databases are as before the detach, with their marks. If one is live, run tercet recover --unmark SERVICE.");
        } else if !self.purge {
            self.print_next_steps(&mut databases.0.order, screen).await;
        }
        Ok(())
    }

    async fn print_next_steps(&self, orders: &mut PgConnection, screen: &Screen) {
        screen.message("The databases are detached. Create their topics, and start the services.");
        if !self.purge_now {
            screen.message("The customers' personal data remains in these databases and their dumps, in the schemas tercet_detached_….");
            screen.message("tercet detach --undo puts the rows back, and --purge deletes them after the copy's first sale. If you have checked that the live shop still has its orders, --purge-now deletes them immediately and for good.");
        }
        let endpoints = endpoint_states(orders).await;
        for endpoint in endpoints.iter().flatten().filter(|it| !it.is_removed) {
            let name = &endpoint.name;
            screen.message(&format!(
                "The webhook endpoint {name} is disabled. Once ORDER_WEBHOOKS names the copy's own receiver, enable it: tercet webhook resend {name} --reason WHY"
            ));
        }
        if let Some(prefix) = &self.topic_prefix {
            screen.suggest(&format!("TOPIC_PREFIX={prefix} tercet topic create"));
        }
    }

    /// Fails if any of the databases is refused.
    async fn plan(
        &self,
        targets: &PerService<Target>,
        databases: &mut Databases,
    ) -> Result<Vec<Change>, Failure> {
        databases.installations().await?;
        let mut own_pids: Vec<i32> = Vec::new();
        for (service, database) in databases.0.as_mut() {
            own_pids.extend(require_same(&targets[service]).await?);
            let pid = sqlx::query_scalar("SELECT pg_backend_pid()").fetch_one(database);
            own_pids.push(pid.await.map_err(|error| unreadable(service, error))?);
        }
        let (mut changes, grace) = (Vec::new(), Grace::begin());
        for (service, database) in databases.0.as_mut() {
            let decided = loop {
                let found = self.read(service, database, &own_pids).await;
                let found = found.map_err(|error| unreadable(service, error))?;
                let may_create = found.usage.may_create;
                let decided = self.decide(&targets[service], found);
                if matches!(&decided, Ok(Some(change)) if !may_create && !matches!(change.rows, Rows::Purged(_)))
                {
                    return Err(lacks_create(&targets[service]));
                }
                if !(matches!(decided, Err(Refusal::InUse(_))) && grace.wait().await) {
                    break decided;
                }
            };
            changes.extend(decided.map_err(|it| refused(&targets[service], &it))?);
        }
        Ok(changes)
    }

    async fn read(
        &self,
        service: Service,
        database: &mut PgConnection,
        own_pids: &[i32],
    ) -> sqlx::Result<Found> {
        let rules = RULES[service];
        let topic = service.topic(self.topic_prefix.as_deref().unwrap_or_default());
        let used = outbox::used_topic(database, &topic).await?;
        let set_aside = SetAside::list(database, rules.table).await?;
        let mut usage = rules.usage(database, own_pids).await?;
        if usage.clients.is_empty() {
            usage.clients = renewing_relays(database).await?;
        }
        Ok(Found {
            has_own_topic: used.is_some()
                && set_aside.iter().any(|it| it.is_latest && it.topic != used),
            is_marked: Installation::read(database).await?.is_restored,
            kept_topic: used.filter(|it| *it == topic),
            has_sold_under_mark: rules.has_sold_under_mark(database).await?,
            can_be_undone: set_aside.iter().any(|it| it.is_latest),
            usage,
            set_aside,
        })
    }

    fn decide(&self, target: &Target, mut found: Found) -> Result<Option<Change>, Refusal> {
        found
            .set_aside
            .retain(|it| self.purge || self.purge_now || it.is_latest);
        let saved = found.set_aside.iter().map(|it| it.aggregates).sum();
        let (rows, is_needed) = if self.undo {
            let is_needed = decide::undo(&found, self.set_aside_sales)?;
            (Rows::PutBack(saved), is_needed)
        } else if self.purge {
            (Rows::Purged(saved), decide::purge(&found)?)
        } else if self.purge_now && found.can_be_undone && !found.is_marked {
            (Rows::Purged(saved), decide::purge_now(&found)?)
        } else if self.purge_now {
            (
                Rows::Deleted(found.usage.aggregates),
                decide::detach(target.service, &found)?,
            )
        } else {
            let is_needed = decide::detach(target.service, &found)?;
            (Rows::SetAside(found.usage.aggregates), is_needed)
        };
        Ok(is_needed.then(|| Change {
            service: target.service,
            database: address(&target.url),
            rows,
            set_aside: match rows {
                Rows::SetAside(count) => Some(count),
                Rows::Deleted(_) => Some(0),
                Rows::PutBack(_) | Rows::Purged(_) => None,
            },
            schemas: found.set_aside,
        }))
    }
}

/// Nothing is committed until all statements have succeeded. The order database is committed last, because its mark
/// lets an interrupted detach be repeated.
async fn apply(databases: &mut Databases, changes: &[Change]) -> anyhow::Result<()> {
    let context = |service: Service| format!("cannot change the {service} database");
    let mut transactions = Vec::new();
    for (service, database) in databases.0.as_mut() {
        if let Some(change) = changes.iter().find(|it| it.service == service) {
            let tables = schema::tables(service, database).await?;
            let mut tx = database.begin_with(BEGIN).await.context(context(service))?;
            let applied = change.apply(&mut tx, &tables).await;
            applied.context(context(service))?;
            transactions.push((service, tx));
        }
    }
    transactions.sort_by_key(|(service, _)| *service == Service::Order);
    for (service, tx) in transactions {
        tx.commit().await.context(context(service))?;
    }
    Ok(())
}

impl Change {
    async fn apply(&self, tx: &mut PgConnection, tables: &[&str]) -> sqlx::Result<()> {
        match self.rows {
            Rows::SetAside(_) => RULES[self.service].detach(tx, tables).await?,
            Rows::Deleted(_) => {
                let rules = RULES[self.service];
                rules.detach(tx, tables).await?;
                for schema in SetAside::list(tx, rules.table).await? {
                    schema.purge(tx).await?;
                }
            }
            Rows::PutBack(_) => {
                for schema in &self.schemas {
                    schema.put_back(tx, tables).await?;
                }
            }
            Rows::Purged(_) => {
                for schema in &self.schemas {
                    schema.purge(tx).await?;
                }
            }
        }
        Ok(())
    }
}

fn refused(target: &Target, refusal: &Refusal) -> Failure {
    let ((what, remedy), service) = (refusal.explain(), target.service);
    let what = format!("the {service} database {} {what}", address(&target.url));
    Failure::new(Exit::Refused, what)
        .advise(format!(
            "check that {} names the right database",
            target.variable()
        ))
        .advise(remedy)
}

fn lacks_create(target: &Target) -> Failure {
    let what = format!(
        "the role of {} lacks CREATE on the database {}, and needs it for the schema of the rows that it sets aside",
        target.variable(),
        address(&target.url)
    );
    Failure::new(Exit::Failed, what)
        .advise("as the database's owner: GRANT CREATE ON DATABASE … TO that role")
}

fn unreadable(service: Service, error: sqlx::Error) -> Failure {
    let context = format!("cannot read the {service} database");
    Failure::unreachable(anyhow::Error::from(error).context(context))
}
