//! `tercet detach`: makes the copies of a shop's databases an installation of their own.
//!
//! It sets the orders and payments aside. Every command that moves money starts from such a row, so none can reach a
//! charge of the original afterwards. A stopped original that was marked by mistake cannot be told from the copy of
//! its disk, so the rows go into files, from which they can be put back.

mod decide;
mod files;

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, builder::NonEmptyStringValueParser};
use serde::Serialize;
use sqlx::{Connection as _, PgConnection};
use tercet_client::{
    endpoints::OwnerDatabases,
    failure::{Exit, Failure},
    folder::Folder,
    screen::{Record, Screen, Tone, table},
    service::{PerService, Service},
    target::{Target, address},
};
use tercet_inspect::{same_database::require_same, schema};
use tercet_model::{detach::Rules, installation::Installation, outbox, set_aside};
use tercet_order_model::{recovery as order, webhooks::endpoint_states};

use crate::{
    facts::Databases,
    sessions::{Grace, renewing_relays},
};
use decide::{Found, Refusal};
use files::Saved;

pub(crate) const RULES: PerService<Rules> = PerService::new(
    order::DETACH,
    tercet_payment_model::recovery::DETACH,
    tercet_inventory_model::recovery::DETACH,
);
/// The copies must have what was committed during the wait for the tables' locks.
const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";

#[derive(Debug, Args)]
#[command(after_help = "\
Run it on restored copies of all three databases, while none of their services runs. It moves their orders,
payments and reservations into files, keeps products and stock, and disables the webhook endpoints. An interrupted
run can be repeated or undone. Exit code 4 if a database is no copy, or is in use. More: tercet explain staging

Examples:
  tercet detach --topic-prefix staging --yes
  tercet detach --undo")]
pub struct Detach {
    /// The first part of the copy's own topics, which no other installation has used
    #[arg(long, value_name = "PREFIX", env = "TOPIC_PREFIX")]
    #[arg(value_parser = NonEmptyStringValueParser::new(), required_unless_present = "undo")]
    topic_prefix: Option<String>,
    /// The folder of the files with the removed rows, which only their owner can read
    #[arg(long, value_name = "FOLDER", default_value = "tercet-detached")]
    folder: PathBuf,
    /// Put back the rows, the stock, the identity, the webhook endpoints and the mark from before the detach
    #[arg(long)]
    undo: bool,
    /// Undo it although the databases have sold since. Those orders move into files in turn, and are not refunded
    #[arg(long, requires = "undo")]
    set_aside_sales: bool,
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
    /// The file to put back. A detach before 0.2.0 has left its rows in the database instead.
    #[serde(skip)]
    file: Option<Saved>,
}

/// A number of orders, payments or reservations.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
enum Rows {
    Deleted(i64),
    /// The database is detached already, and still has them in another schema.
    #[serde(rename = "deleted")]
    LeftBehind(i64),
    PutBack(i64),
}

impl Record for Change {
    const HEADINGS: &'static [&'static str] = &["SERVICE", "DATABASE", "CHANGE"];
    const EMPTY: &'static str = "no database was changed";

    fn cells(&self) -> Vec<(String, Tone)> {
        let table = RULES[self.service].table;
        let change = match self.rows {
            Rows::Deleted(count) => format!("moves {count} {table} into a file"),
            Rows::LeftBehind(count) => {
                format!("moves {count} {table} of an earlier detach into a file")
            }
            Rows::PutBack(count) => format!("puts {count} {table} back"),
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
            let what = format!(
                "{} has no file that undoes a detach of these databases",
                self.folder.display()
            );
            return Err(Failure::new(Exit::NotFound, what)
                .advise("give --folder and each *_MIGRATE_URL as they were for tercet detach"));
        }
        let folder = Folder::open(self.folder.clone()).map_err(|error| {
            Failure::from(error)
                .advise("give --folder a place that outlasts this machine or container")
        })?;
        let progress = screen.progress("changing the databases");
        let applied = apply(&mut databases, &changes, &folder).await;
        applied.map_err(|error| {
            Failure::from(error)
                .advise("check that each *_MIGRATE_URL names the owner of a migrated database")
                .advise("run the command again before you start the services")
        })?;
        progress.done("");
        screen.list(&changes);
        screen.message(&format!(
            "The files in {} have the customers' personal data, and tercet detach --undo needs them. Delete them once you have checked that the live shop has its orders.",
            self.folder.display()
        ));
        if self.undo {
            screen.message("These databases are as before the detach, with their marks. If one is live, run tercet recover --unmark SERVICE.");
        } else {
            self.print_next_steps(&mut databases.0.order, screen).await;
        }
        Ok(())
    }

    async fn print_next_steps(&self, orders: &mut PgConnection, screen: &Screen) {
        screen.message("The databases are detached. Create their topics, and start the services.");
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
            let target = &targets[service];
            let (earlier, file) = self.earlier_detach(service, database).await?;
            // A wrong URL or an interrupted run leaves only some databases detached, so the others are no obstacle.
            if self.undo && earlier.is_none() {
                continue;
            }
            let decided = loop {
                let found = self.read(service, database, &own_pids).await;
                let found = found.map_err(|error| unreadable(service, error))?;
                let decided = self.decide(service, &found, earlier);
                let needs_schema = matches!(decided, Ok(Some(Rows::Deleted(_) | Rows::PutBack(_))));
                if needs_schema && !found.usage.may_create {
                    return Err(lacks_create(target));
                }
                if !(matches!(decided, Err(Refusal::InUse(_))) && grace.wait().await) {
                    break decided.map_err(|refusal| refused(target, &refusal))?;
                }
            };
            changes.extend(decided.map(|rows| Change {
                service,
                database: address(&target.url),
                rows,
                file,
            }));
        }
        Ok(changes)
    }

    /// Returns the number of aggregates that the undo would put back, with their file. Without `--undo`, the number of
    /// all that earlier runs have left in the database.
    async fn earlier_detach(
        &self,
        service: Service,
        database: &mut PgConnection,
    ) -> Result<(Option<i64>, Option<Saved>), Failure> {
        let unreadable = |error| unreadable(service, error);
        let schemas = set_aside::schemas(database, RULES[service].table).await;
        let mut schemas = schemas.map_err(unreadable)?.into_iter();
        if !self.undo {
            let counts = schemas.map(|(_, count)| count);
            return Ok((counts.reduce(i64::saturating_add), None));
        }
        let installation = Installation::read(database).await.map_err(unreadable)?;
        let latest = set_aside::schema_before(installation.id);
        if let Some((_, count)) = schemas.find(|(schema, _)| *schema == latest) {
            return Ok((Some(count), None));
        }
        let file = Saved::find(&self.folder, service, &latest)?;
        Ok((file.as_ref().map(|file| file.aggregates), file))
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
        let mut usage = rules.usage(database, own_pids).await?;
        if usage.clients.is_empty() {
            usage.clients = renewing_relays(database).await?;
        }
        Ok(Found {
            is_marked: Installation::read(database).await?.is_restored,
            kept_topic: used.filter(|used| *used == topic),
            has_sold_under_mark: rules.has_sold_under_mark(database).await?,
            usage,
        })
    }

    fn decide(
        &self,
        service: Service,
        found: &Found,
        earlier: Option<i64>,
    ) -> Result<Option<Rows>, Refusal> {
        Ok(match earlier {
            Some(count) if self.undo => {
                decide::undo(found, self.set_aside_sales)?.then_some(Rows::PutBack(count))
            }
            Some(count) if !found.is_marked => Some(Rows::LeftBehind(count)),
            _ => decide::detach(service, found)?.then_some(Rows::Deleted(found.usage.aggregates)),
        })
    }
}

/// Nothing is committed until all statements have succeeded. The order database is committed last, because its mark
/// lets an interrupted detach be repeated.
async fn apply(
    databases: &mut Databases,
    changes: &[Change],
    folder: &Folder,
) -> anyhow::Result<()> {
    let context = |service: Service| format!("cannot change the {service} database");
    let mut transactions = Vec::new();
    for (service, database) in databases.0.as_mut() {
        if let Some(change) = changes.iter().find(|it| it.service == service) {
            let tables = schema::tables(service, database).await?;
            let mut tx = database.begin_with(BEGIN).await.context(context(service))?;
            let applied = change.apply(&mut tx, &tables, folder).await;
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
    async fn apply(
        &self,
        tx: &mut PgConnection,
        tables: &[&str],
        folder: &Folder,
    ) -> anyhow::Result<()> {
        if let Some(file) = &self.file {
            file.load(tx).await?;
        }
        match self.rows {
            Rows::Deleted(_) => RULES[self.service].detach(tx, tables).await?,
            Rows::PutBack(_) => set_aside::put_back(tx, tables).await?,
            Rows::LeftBehind(_) => {}
        }
        files::move_out(self.service, tx, folder).await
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
