//! `tercet outbox`: list, requeue, discard, republish, connector, relay, schema.
//!
//! It works on the databases, with the services' own variables and roles: who may run a service may decide
//! about its events, and nobody else.

use std::time::Duration;

use clap::{Args, Subcommand, builder::NonEmptyStringValueParser};
use prost::Name as _;
use sqlx::PgConnection;
use tercet_client::{
    failure::{Exit, Failure},
    screen::Screen,
    service::Service,
};
use tercet_contracts::events::v1::EventDiscarded;
use tercet_error_chain::chain;
use tercet_inspect::{endpoints::Databases, health::bounded};
use tercet_outbox::quarantine::{self, Justification};
use uuid::Uuid;

use super::{
    connector::Connector,
    database::{Database, OWN_SERVICE, Tables, answer},
    outbox_relay, outbox_schema,
    pages::{Limit, Rows},
    republish::Republish,
};
use crate::outbox_views::{DecisionView, QuarantinedView, draw_backlog};

const TIMEOUT: Duration = Duration::from_secs(5);
const STAND_IN_CHOICES: &str = "\
A record that was given as bytes needs a choice. With --no-stand-in, it is deleted, and nothing is published in its
place; a reader that counts versions then sees a gap. With --json-stand-in, JSON is published; a reader that expects
Avro or Protobuf stops at it, and on a compacted topic it replaces the key's last value.";

#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "other crates only parse and run it")]
pub enum Outbox {
    /// List the quarantined events: Kafka refused them too often, and each blocks its aggregate
    #[command(mut_arg("limit", |it| it.default_value("600")))]
    List {
        #[command(flatten)]
        databases: Databases,
        #[command(flatten)]
        database: Database,
        #[command(flatten)]
        limit: Limit,
    },
    /// Publish a quarantined event after all, once the reason is fixed
    #[command(after_help = "\
Example:
  tercet outbox requeue 01a22e25-74f5-764f-9d7f-74b1eeaa7d93 --reason \"the topic takes 2 MB now\"")]
    Requeue(Decide),
    /// Discard a quarantined event permanently: a stand-in is published in its place, and later events follow
    #[command(mut_arg("no_stand_in", |argument| argument.hide(false)))]
    #[command(mut_arg("json_stand_in", |argument| argument.hide(false)))]
    #[command(after_help = format!("\
A saga that waits for the event receives its outcome all the same, from the participant, which stores it.

{STAND_IN_CHOICES}

Example:
  tercet outbox discard 01a22e25-74f5-764f-9d7f-74b1eeaa7d93 --reason \"300 MB; nobody reads it\""))]
    Discard(Decide),
    /// Publish stored events again, after Kafka has lost them
    Republish(Republish),
    /// Print the configuration of a Debezium connector for a service's outbox, and its SQL
    Connector(Connector),
    /// Publish the outbox of your own database to Kafka, until stopped
    Relay(outbox_relay::Args),
    /// Print the SQL that installs or upgrades the tables of the outbox
    Schema(outbox_schema::Args),
}

#[derive(Debug, Args)]
pub(crate) struct Decide {
    /// The event's id
    #[arg(value_name = "EVENT_ID")]
    event_id: Uuid,
    /// Why you do it; stored with the event
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    reason: String,
    /// Who you are; stored with the event
    #[arg(long, env = "USER", default_value_t = tercet_client::settings::user_name(), value_parser = NonEmptyStringValueParser::new())]
    actor: String,
    /// Publish nothing in its place; only for a record that was given as bytes
    #[arg(long, hide = true, requires = "database_url")]
    no_stand_in: bool,
    /// Publish a JSON stand-in, although the record was given as bytes
    #[arg(
        long,
        hide = true,
        requires = "database_url",
        conflicts_with = "no_stand_in"
    )]
    json_stand_in: bool,
    #[command(flatten)]
    databases: Databases,
    #[command(flatten)]
    database: Database,
}

impl Outbox {
    pub async fn run(self, screen: &Screen) -> Result<(), Failure> {
        let decided = match self {
            Self::List {
                database, limit, ..
            } if database.is_given() => return list_own(&database, limit, screen).await,
            Self::List {
                databases, limit, ..
            } => return list(&databases, limit, screen).await,
            Self::Republish(republish) => return republish.run(screen).await,
            Self::Connector(connector) => return connector.run(screen).await,
            Self::Relay(args) => return outbox_relay::run(args).await,
            Self::Schema(args) => {
                outbox_schema::run(&args, screen);
                return Ok(());
            }
            Self::Requeue(decide) if decide.no_stand_in || decide.json_stand_in => {
                return Err(Failure::usage(
                    "--no-stand-in and --json-stand-in are options of discard",
                ));
            }
            Self::Discard(decide) if decide.no_stand_in => decide.delete_record(screen).await?,
            Self::Requeue(decide) => {
                let requeue = async |outbox: &mut PgConnection, decision: Justification<'_>| {
                    let requeued = quarantine::requeue(outbox, decide.event_id, decision).await?;
                    Ok(requeued.then_some(None))
                };
                decide.in_its_outbox(screen, requeue).await?
            }
            Self::Discard(decide) => {
                decide.require_choice(screen).await?;
                let stand_in = EventDiscarded::full_name();
                let discard = async |outbox: &mut PgConnection, decision: Justification<'_>| {
                    let id = decide.event_id;
                    let stand_in = if decide.json_stand_in {
                        quarantine::replace_record(outbox, id, &stand_in, decision).await?
                    } else {
                        quarantine::discard(outbox, id, &stand_in, decision).await?
                    };
                    Ok(stand_in.map(Some))
                };
                decide.in_its_outbox(screen, discard).await?
            }
        };
        screen.one(&decided, DecisionView::draw);
        Ok(())
    }
}

/// Lists what can be read, even if an outbox does not answer.
async fn list(databases: &Databases, limit: Limit, screen: &Screen) -> Result<(), Failure> {
    let (mut events, mut unanswered) = (Vec::new(), Vec::new());
    for (service, url) in databases.urls().iter() {
        let listed = with_outbox(service, url, async |outbox| {
            quarantine::list(outbox, limit.one_more()).await
        });
        match listed.await {
            Ok(listed) => {
                events.extend(
                    listed
                        .into_iter()
                        .map(|it| QuarantinedView::new(service.to_string(), it)),
                );
            }
            Err(error) => unanswered.push((service, error)),
        }
    }
    print(&Rows::cut(events, limit), "", screen);
    check_answers(unanswered)
}

/// Also prints the backlog, which for the shop is in `tercet overview`.
async fn list_own(database: &Database, limit: Limit, screen: &Screen) -> Result<(), Failure> {
    let (name, mut outbox) = database.connect(Tables::OUTBOX).await?;
    let backlog = answer(tercet_outbox::backlog(&mut outbox)).await?;
    let events = answer(quarantine::list(&mut outbox, limit.one_more())).await?;
    screen.message(&draw_backlog(&backlog));
    let events = events
        .into_iter()
        .map(|it| QuarantinedView::new(name.clone(), it));
    print(
        &Rows::cut(events.collect(), limit),
        database.arguments(),
        screen,
    );
    Ok(())
}

fn print(events: &Rows<QuarantinedView<String>>, arguments: &str, screen: &Screen) {
    events.print(screen);
    if let Some(event) = events.rows.first() {
        let id = &event.event_id;
        screen.suggest(&format!(
            "tercet outbox requeue {id} --reason \"…\"{arguments}"
        ));
    }
}

impl Decide {
    fn justification(&self) -> Justification<'_> {
        Justification {
            actor: &self.actor,
            reason: &self.reason,
        }
    }

    /// Refuses a record that was given as bytes, and explains the choice. The shop's outboxes have only JSON.
    async fn require_choice(&self, screen: &Screen) -> Result<(), Failure> {
        if self.json_stand_in || !self.database.is_given() {
            return Ok(());
        }
        let (_name, mut outbox) = self.database.connect(Tables::OUTBOX).await?;
        if answer(quarantine::is_record(&mut outbox, self.event_id)).await? == Some(true) {
            screen.message(STAND_IN_CHOICES);
            let what = format!(
                "nothing was discarded: the event {} was given as bytes",
                self.event_id
            );
            return Err(Failure::usage(what).advise("add --no-stand-in or --json-stand-in"));
        }
        Ok(())
    }

    async fn delete_record(&self, screen: &Screen) -> Result<DecisionView<String>, Failure> {
        let (id, connect) = (
            self.event_id,
            self.database.connect_to_change(Tables::OUTBOX, screen),
        );
        let (name, mut outbox) = connect.await?;
        if answer(quarantine::discard_record(
            &mut outbox,
            id,
            self.justification(),
        ))
        .await?
        {
            return Ok(DecisionView::deleted(id, name));
        }
        let is_quarantined = answer(quarantine::is_record(&mut outbox, id)).await?;
        is_quarantined.ok_or_else(|| self.not_found())?;
        let what = format!("the event {id} is JSON, and its readers may wait for its version");
        Err(Failure::new(Exit::Refused, what).advise("discard it without --no-stand-in"))
    }

    /// Decides in the outbox that has the event. `decide` returns nothing if it does not have it, else the
    /// event's stand-in, if there is one.
    async fn in_its_outbox(
        &self,
        screen: &Screen,
        decide: impl AsyncFn(
            &mut PgConnection,
            Justification<'_>,
        ) -> Result<Option<Option<Uuid>>, tercet_outbox::Error>,
    ) -> Result<DecisionView<String>, Failure> {
        let decision = self.justification();
        if self.database.is_given() {
            let (name, mut outbox) = self
                .database
                .connect_to_change(Tables::OUTBOX, screen)
                .await?;
            let decided = answer(decide(&mut outbox, decision)).await?;
            let stand_in = decided.ok_or_else(|| self.not_found())?;
            return Ok(DecisionView::new(self.event_id, name, stand_in));
        }
        let mut unanswered = Vec::new();
        for service in Service::ALL {
            // The URL of the event's own database is enough, as in its service's container.
            let target = match self.databases.target(service) {
                Ok(target) => target,
                Err(unset) => {
                    unanswered.push((service, unset.what));
                    continue;
                }
            };
            target.announce(screen);
            let url = &target.url;
            let decided = with_outbox(service, url, async |outbox| decide(outbox, decision).await);
            match decided.await {
                Ok(Some(stand_in)) => {
                    return Ok(DecisionView::new(
                        self.event_id,
                        service.to_string(),
                        stand_in,
                    ));
                }
                Ok(None) => {}
                Err(error) => unanswered.push((service, error)),
            }
        }
        check_answers(unanswered)?;
        Err(self
            .not_found()
            .advise(format!("tercet why events/{}", self.event_id)))
    }

    fn not_found(&self) -> Failure {
        let what = format!("no quarantined event has the id {}", self.event_id);
        let list = format!("tercet outbox list{}", self.database.arguments());
        Failure::new(Exit::NotFound, what).advise(list)
    }
}

async fn with_outbox<T>(
    service: Service,
    url: &str,
    work: impl AsyncFnOnce(&mut PgConnection) -> Result<T, tercet_outbox::Error>,
) -> Result<T, String> {
    let worked = async {
        let mut outbox = tercet_inspect::connect::database(url).await?;
        tercet_inspect::schema::require_support(service, &mut outbox).await?;
        work(&mut outbox).await
    };
    let worked = async { worked.await.map_err(|error| chain(&error)) };
    bounded(TIMEOUT, worked).await
}

fn check_answers(unanswered: Vec<(Service, String)>) -> Result<(), Failure> {
    if unanswered.is_empty() {
        return Ok(());
    }
    let mut failure = Failure::new(Exit::Unreachable, "not every outbox could be read")
        .advise("tercet doctor --for running")
        .advise(OWN_SERVICE);
    let details = unanswered.into_iter();
    failure.details = details
        .map(|(service, error)| (service.to_string(), error))
        .collect();
    Err(failure)
}
