//! The command: its options, and the loop of reading, asking and executing.

use clap::Args;
use secrecy::SecretString;
use tercet_client::{
    endpoints::http_address,
    failure::{Exit, Failure},
    screen::{Screen, table},
    service::Service,
    settings::{Global, parse_service, parse_time, user_name},
    target::Target,
};
use tercet_inspect::{audit::TopicSource, endpoints::Endpoints, same_database::refuse_different};
use tercet_model::installation::Installation;
use tercet_processor::Rate;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    detach::RULES, facts::Databases, mark::mark, plan::Case, report, run::Run,
    services::ORCHESTRATOR_TOKEN, sessions,
};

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
#[allow(clippy::struct_excessive_bools, reason = "flags")]
pub struct Recover {
    /// When the loss began: the start of the backup, or when the standby was last up to date
    #[arg(long, value_name = "TIME", value_parser = parse_time, required_unless_present_any = ["mark", "unmark"])]
    since: Option<OffsetDateTime>,
    /// Only mark these databases as restored, if their services cannot notice it; see tercet explain recovery
    #[arg(long, value_name = "SERVICE", value_parser = parse_service)]
    #[arg(value_delimiter = ',', conflicts_with_all = ["since", "dry_run"])]
    mark: Vec<Service>,
    /// Only remove the mark of these databases, which have lost nothing: for a planned move, or after a wrong --mark
    #[arg(long, value_name = "SERVICE", value_parser = parse_service)]
    #[arg(value_delimiter = ',', conflicts_with_all = ["since", "dry_run", "mark"])]
    unmark: Vec<Service>,
    /// Mark a database although its service is running, as after a failover
    #[arg(long, requires = "mark", conflicts_with = "since")]
    while_running: bool,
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
        if !self.unmark.is_empty() {
            return Box::pin(self.unmark(screen)).await;
        }
        let Some(since) = self.since else {
            return Box::pin(self.mark_databases(screen)).await;
        };
        let targets = self.endpoints.databases.targets()?;
        global.require_all_urls_or_none()?;
        let mut databases = Databases::connect(&targets, screen).await?;
        self.announce_servers(global, screen);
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

    async fn unmark(&self, screen: &Screen) -> Result<(), Failure> {
        let targets = self.endpoints.databases.targets()?;
        let mut databases = Databases::connect(&targets, screen).await?;
        if !self.yes && !screen.confirm("Do they replace their originals, with all of their rows?")
        {
            return Err(Failure::usage("nothing was changed").advise("add --yes to do it"));
        }
        let progress = screen.progress(&format!(
            "comparing with the topics at {}",
            self.endpoints.brokers
        ));
        databases.check_complete(&self.unmark, self).await?;
        progress.done("");
        for &service in &self.unmark {
            let unmarked = databases.unmark(service).await;
            unmarked.map_err(|error| crate::mark::failure(service, error))?;
            screen.message(&format!("The {service} database has no mark."));
        }
        let paused = tercet_order_model::pause::count(&mut databases.0.order).await;
        let paused = paused.map_err(|error| Failure::unreachable(error.into()))?;
        if paused > 0 && self.unmark.contains(&Service::Order) {
            let what = format!("orders that an earlier mark or recovery has left paused: {paused}");
            return Err(Failure::new(Exit::Failed, what)
                .advise("run tercet recover --since TIME to continue them"));
        }
        Ok(())
    }

    /// Connects only to those of `--mark`, and checks all of them before it changes one.
    async fn mark_databases(&self, screen: &Screen) -> Result<(), Failure> {
        let mut targets = Vec::new();
        for service in Service::ALL.into_iter().filter(|it| self.mark.contains(it)) {
            let target = self.endpoints.databases.target(service)?;
            target.announce(screen);
            self.check_markable(&target, screen).await?;
            targets.push(target);
        }
        for target in targets {
            let service = target.service;
            mark(service, &mut Databases::open(&target).await?).await?;
            screen.message(&format!("The {service} database is marked as restored."));
        }
        screen.suggest("tercet recover --since TIME --dry-run");
        Ok(())
    }

    async fn check_markable(&self, target: &Target, screen: &Screen) -> Result<(), Failure> {
        let (service, mut database) = (target.service, Databases::open(target).await?);
        let own_pids = refuse_different(target, screen).await?;
        let unreadable = |error: sqlx::Error| Failure::unreachable(error.into());
        let installation = Installation::find(&mut database).await;
        if installation.map_err(unreadable)?.is_none() {
            let what = format!("the {service} database has no identity yet");
            return Err(Failure::new(Exit::Unreachable, what)
                .advise(format!("run {service}-service --migrate only")));
        }
        let has_sold = RULES[service].has_sold_under_mark(&mut database).await;
        if has_sold.map_err(unreadable)? && !self.yes {
            let what = format!(
                "the {service} database {target} has a mark already, and has sold under it, as a live shop does"
            );
            return Err(Failure::new(Exit::Refused, what).advise(
                "if it is the right one, add --yes; tercet detach then no longer refuses it",
            ));
        }
        if self.while_running {
            return Ok(());
        }
        let instances = sessions::instances(service, &mut database, &own_pids).await;
        let instances = instances.map_err(unreadable)?.join(", ");
        if instances.is_empty() {
            return Ok(());
        }
        let what = format!("the {service} database {target} is in use by {instances}");
        Err(Failure::new(Exit::Refused, what)
            .advise("check that this is the restored database: a mark pauses a live shop")
            .advise("stop its service, or add --while-running; a pooler's idle sessions count too"))
    }

    fn announce_servers(&self, global: &Global, screen: &Screen) {
        let (endpoints, address) = (&self.endpoints, |url| http_address(url).unwrap_or_default());
        screen.message(&format!(
            "services: {}; Kafka: {}, prefix {}; card processor: {}",
            Service::ALL.map(|it| address(global.url(it))).join(", "),
            endpoints.brokers,
            endpoints.topic_prefix,
            address(&endpoints.gateway_url)
        ));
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
