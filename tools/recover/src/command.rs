//! The command: its options, and the loop of reading, asking and executing.

use clap::Args;
use secrecy::SecretString;
use tercet_client::{
    failure::{Exit, Failure},
    screen::{Screen, table},
    service::Service,
    settings::{Global, parse_service, parse_time, user_name},
};
use tercet_inspect::{audit::TopicSource, endpoints::Endpoints};
use tercet_processor::Rate;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{facts::Databases, plan::Case, report, run::Run, services::ORCHESTRATOR_TOKEN};

/// As for the services' own fields `actor` and `reason`.
const TEXT_CHARS_MAX: usize = 500;

#[derive(Debug, Args)]
#[command(after_help = "\
Run it after a database was restored or failed over, with all services running. It has the variables of the audit.
Lost orders are refunded and their stock is freed; the others get back what they have lost. An interrupted run can
be repeated. Exit code 1 if cases are left. More: tercet explain recovery

Examples:
  tercet recover --since 2026-03-01T09:00:00Z --dry-run
  tercet recover --since 2026-03-01T09:00:00Z --reason \"restored the backup of 09:00\" --yes
  tercet recover --mark inventory")]
pub struct Recover {
    /// When the loss began: the start of the backup, or when the standby was last up to date
    #[arg(long, value_name = "TIME", value_parser = parse_time, required_unless_present_any = ["mark", "unmark"])]
    since: Option<OffsetDateTime>,
    /// Only mark these databases as restored, before their services start. Needed unless `pg_restore` was used
    #[arg(long, alias = "hold", value_name = "SERVICE", value_parser = parse_service)]
    #[arg(value_delimiter = ',', conflicts_with_all = ["since", "dry_run"])]
    mark: Vec<Service>,
    /// Only remove the mark of these databases, which have lost nothing: for a planned move, or after a wrong --mark
    #[arg(long, value_name = "SERVICE", value_parser = parse_service)]
    #[arg(value_delimiter = ',', conflicts_with_all = ["since", "dry_run", "mark"])]
    unmark: Vec<Service>,
    /// Leave these orders out, and end their pause. A lost one counts as sold, also in later runs
    #[arg(long, value_name = "ORDER_ID", value_delimiter = ',', num_args = 1..)]
    pub(crate) except: Vec<Uuid>,
    /// Refund these lost orders although they were claimed or shipped. Their stock stays sold
    #[arg(long, value_name = "ORDER_ID", value_delimiter = ',', num_args = 1..)]
    pub(crate) refund_shipped: Vec<Uuid>,
    /// Why you do it; stored with each case
    #[arg(long, required_unless_present_any = ["dry_run", "mark", "unmark"], value_parser = text)]
    pub(crate) reason: Option<String>,
    /// Who you are; stored with each case
    #[arg(long, env = "USER", default_value_t = user_name(), value_parser = text)]
    pub(crate) actor: String,
    /// Only show the plan
    #[arg(long)]
    dry_run: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Do not read the topics. Their lost events stay findings of the audit, and no lost order is announced
    #[arg(long)]
    skip_topics: bool,
    /// Stop waiting for the services if no case has changed for so long
    #[arg(long = "wait", value_name = "SECONDS", default_value_t = 120)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub(crate) wait_seconds: u64,
    /// With authentication: a token of order-service, for the commands of sagas
    #[arg(long, value_name = "TOKEN", env = ORCHESTRATOR_TOKEN, hide_env_values = true)]
    pub(crate) orchestrator_token: Option<SecretString>,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    #[command(flatten)]
    pub(crate) gateway_rate: Rate,
}

fn text(text: &str) -> Result<String, String> {
    let is_valid = !text.trim().is_empty()
        && text.chars().count() <= TEXT_CHARS_MAX
        && !text.contains(char::is_control);
    let text = is_valid.then(|| text.to_owned());
    text.ok_or_else(|| format!("must be 1 to {TEXT_CHARS_MAX} characters, on one line"))
}

impl Recover {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let databases = Databases::connect(self.endpoints.databases.urls(), "DATABASE_URL").await;
        let mut databases = databases.map_err(Failure::unreachable)?;
        if !self.unmark.is_empty() {
            return self.unmark(databases, screen).await;
        }
        let Some(since) = self.since else {
            databases
                .installations()
                .await
                .map_err(Failure::unreachable)?;
            for service in &self.mark {
                databases.mark(*service).await?;
                screen.message(&format!("The {service} database is marked as restored."));
            }
            screen.suggest("tercet recover --since TIME --dry-run");
            return Ok(());
        };
        if !self.dry_run {
            databases
                .installations()
                .await
                .map_err(Failure::unreachable)?;
            databases.pause().await?;
        }
        let mut run = Run::new(&self, databases, global, screen)?;
        // Sagas go on meanwhile, and may end in a new case. So everything is read again, until there is none.
        let left = loop {
            let (outside, cases) = run.find_all(since).await?;
            if !cases.iter().any(Case::can_advance) {
                break cases;
            }
            if !self.confirm(&cases, screen) {
                let done = run.done.into_values().flatten();
                screen.list(&done.chain(report::plan(&cases)).collect::<Vec<_>>());
                return Err(Failure::new(Exit::Failed, report::summary(&cases))
                    .advise("run it with --reason and --yes to execute the plan"));
            }
            if let Some(left) = run.end(&outside, cases).await? {
                break left;
            }
        };
        if !self.dry_run {
            run.databases.end_recovery(&left, screen).await?;
        }
        run.report(&left)
    }

    async fn unmark(&self, mut databases: Databases, screen: &Screen) -> Result<(), Failure> {
        if !self.yes && !screen.confirm("Do they replace their originals, with all of their rows?")
        {
            return Err(Failure::usage("nothing was changed").advise("add --yes to do it"));
        }
        let progress = screen.progress("comparing with the topics");
        databases.check_complete(&self.unmark, self).await?;
        progress.done("");
        for &service in &self.unmark {
            let unmarked = databases.unmark(service).await;
            unmarked.map_err(|error| crate::mark::failure(service, error))?;
            screen.message(&format!("The {service} database has no mark."));
        }
        Ok(())
    }

    fn confirm(&self, cases: &[Case], screen: &Screen) -> bool {
        if self.dry_run {
            return false;
        }
        screen.message(&table(&report::plan(cases), screen.message_style()));
        screen.message(&report::summary(cases));
        self.yes || screen.confirm("Execute this plan?")
    }

    pub(crate) fn topics(&self) -> TopicSource {
        if self.skip_topics {
            return TopicSource::Unread("--skip-topics".to_owned());
        }
        TopicSource::Kafka {
            brokers: self.endpoints.brokers.clone(),
            prefix: self.endpoints.topic_prefix.clone(),
        }
    }
}
