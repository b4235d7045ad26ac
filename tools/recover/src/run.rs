//! One run: finds the cases, and executes their steps in rounds.

use std::{
    collections::{BTreeMap, HashSet},
    time::Duration,
};

use futures::{StreamExt as _, stream};
use tercet_client::{
    failure::{Exit, Failure},
    screen::Screen,
    service::Service,
    settings::Global,
};
use time::OffsetDateTime;
use tokio::{
    sync::Mutex,
    time::{Instant, sleep},
};
use uuid::Uuid;

use crate::{
    Recover,
    execute::{CALLS_MAX, Executor},
    facts::{Databases, Facts, Outside},
    guards, mark,
    plan::{self, Case},
    record::{Operator, record},
    report::{self, Line, State},
    services::{self, ORCHESTRATOR_TOKEN, Services},
    step::Step,
};

const ROUND_EVERY: Duration = Duration::from_millis(500);
const MAY_BE_A_COPY: &str = "Tercet cannot tell whether the original is still running. If these databases are copies, this plan moves its money.";

pub(crate) struct Run<'a> {
    id: Uuid,
    options: &'a Recover,
    screen: &'a Screen,
    pub(crate) databases: Databases,
    services: Services,
    participants: Services,
    /// By order.
    pub(crate) done: BTreeMap<Uuid, Vec<Line>>,
    /// The orders that were made to show their payments.
    corrected: HashSet<Uuid>,
    /// By order: why a step failed in the latest round.
    errors: BTreeMap<Uuid, String>,
    is_original_checked: bool,
}

impl<'a> Run<'a> {
    pub(crate) fn new(
        options: &'a Recover,
        databases: Databases,
        global: &Global,
        screen: &'a Screen,
    ) -> Result<Self, Failure> {
        let services = services::connect(global)?;
        let token = options.orchestrator_token.as_ref();
        Ok(Self {
            id: Uuid::now_v7(),
            options,
            screen,
            databases,
            participants: services::as_orchestrator(&services, token, global)?,
            services,
            done: BTreeMap::new(),
            corrected: HashSet::new(),
            errors: BTreeMap::new(),
            is_original_checked: false,
        })
    }

    pub(crate) async fn find_all(
        &mut self,
        since: OffsetDateTime,
    ) -> Result<(Outside, Vec<Case>), Failure> {
        let (options, progress) = (self.options, self.screen.progress("comparing"));
        guards::check_prefix(&mut self.databases, &options.endpoints.topic_prefix).await?;
        let (processor, topics) = ((&options.endpoints, options.gateway_rate), options.topics());
        let note = |detail: &str| progress.note(detail);
        let outside = self
            .databases
            .read_outside(processor, &topics, since, &note);
        let outside = outside.await.map_err(Failure::unreachable)?;
        let cases = self.find(&outside, None).await?;
        progress.done(&format!("cases: {}", cases.len()));
        if let Some(note) = outside.topics.unchecked.note() {
            self.screen.message(&note);
        }
        Ok((outside, cases))
    }

    /// The cases among these orders, or among all. No step gets past the guards.
    async fn find(
        &mut self,
        outside: &Outside,
        ids: Option<&[Uuid]>,
    ) -> Result<Vec<Case>, Failure> {
        let databases = &mut self.databases;
        let read = async {
            let facts = databases.read(outside, ids).await?;
            let available =
                tercet_inventory_model::recovery::available(&mut databases.0.inventory).await?;
            anyhow::Ok((facts, available, databases.installations().await?))
        };
        let (mut facts, available, ours) = (read.await)
            .map_err(|it| Failure::unreachable(it.context("cannot read the databases")))?;
        let except = &self.options.except;
        if ids.is_none() {
            guards::check_topics(&outside.topics, &ours, &self.options.endpoints.topic_prefix)?;
            guards::check_together(&facts)?;
            check_known(except, &facts)?;
        }
        for facts in &mut facts {
            facts.is_corrected = self.corrected.contains(&facts.id);
            facts.is_excepted = except.contains(&facts.id);
            facts.may_refund_shipped = self.options.refund_shipped.contains(&facts.id);
        }
        let cases = plan::cases(facts, available);
        guards::check_ages(&cases, outside.start, &ours)?;
        if !std::mem::replace(&mut self.is_original_checked, true) {
            let (options, databases) = (self.options, &mut self.databases);
            let wait = Duration::from_secs(options.wait_seconds);
            let is_alone = guards::check_original(databases, &options.endpoints, wait).await?;
            // Without our events, this may be another Kafka than the original's.
            let named = &outside.topics.installations.order;
            let has_events = named.contains(&ours.order.id.to_string())
                && !cases.iter().any(Case::is_unpublished_charge);
            if !(is_alone && has_events) {
                self.screen.message(MAY_BE_A_COPY);
            }
        }
        guards::check_marks(&cases, &ours)?;
        self.check_services(&cases).await?;
        if cases.iter().any(Case::can_advance) {
            guards::check_identities(&self.services, &ours).await?;
        }
        Ok(cases)
    }

    /// A service may be starting after the restore.
    async fn check_services(&self, cases: &[Case]) -> Result<(), Failure> {
        let (wait, mut began) = (self.options.wait_seconds, None);
        loop {
            let failure = match guards::check_services(cases, &self.services).await {
                Err(failure) if failure.exit == Exit::Unreachable => failure,
                checked => return checked,
            };
            let began = began.get_or_insert_with(|| {
                self.screen
                    .message(&format!("{}; trying again for {wait} s", failure.what));
                Instant::now()
            });
            if began.elapsed() > Duration::from_secs(wait) {
                return Err(failure);
            }
            sleep(ROUND_EVERY).await;
        }
    }

    /// Works on these orders and no others, and refunds no more than their plan says. Returns all cases if these
    /// have stopped changing.
    pub(crate) async fn end(
        &mut self,
        outside: &Outside,
        mut cases: Vec<Case>,
    ) -> Result<Option<Vec<Case>>, Failure> {
        let minor = |case: &Case| case.refund().map_or(0, |(minor, _)| minor);
        let agreed: BTreeMap<_, _> = cases.iter().map(|it| (it.facts.id, minor(it))).collect();
        let ids: Vec<Uuid> = cases.iter().map(|it| it.facts.id).collect();
        let progress = self.screen.progress_of("recovering", ids.len());
        let (mut changed, mut seen, mut fewest) = (Instant::now(), HashSet::new(), usize::MAX);
        while cases.iter().any(Case::can_advance)
            && cases
                .iter()
                .all(|it| Some(&minor(it)) <= agreed.get(&it.facts.id))
        {
            // A case that goes in circles makes no progress.
            let known = seen.len();
            seen.extend(report::plan(&cases));
            if seen.len() > known || cases.len() < fewest {
                (changed, fewest) = (Instant::now(), fewest.min(cases.len()));
            } else if changed.elapsed() > Duration::from_secs(self.options.wait_seconds) {
                progress.failed();
                // Only a read of all orders finds their replacements.
                return self.find(outside, None).await.map(Some);
            }
            self.databases.pause_stock(&cases, self.screen).await?;
            self.execute(&cases).await?;
            sleep(ROUND_EVERY).await;
            cases = self.find(outside, Some(&ids)).await?;
            progress.at(ids.len() - cases.len());
        }
        progress.done("");
        Ok(None)
    }

    async fn execute(&mut self, cases: &[Case]) -> Result<(), Failure> {
        let options = self.options;
        let operator = Operator {
            actor: &options.actor,
            reason: options.reason.as_deref().unwrap_or_default(),
        };
        let topic = Service::Order.topic(&options.endpoints.topic_prefix);
        let recorded = record(&mut self.databases.0.order, cases, operator, &topic).await;
        recorded.map_err(|it| it.context("cannot put the cases on record"))?;
        let corrected = cases
            .iter()
            .filter(|case| case.steps.contains(&Step::ShowPayment));
        self.corrected.extend(corrected.map(|case| case.facts.id));
        let executor = &Executor {
            services: &self.services,
            participants: &self.participants,
            payments: Mutex::new(&mut self.databases.0.payment),
            operator,
            run_id: self.id,
        };
        let mut steps: Vec<(&Case, &Step)> = (cases.iter())
            .flat_map(|case| case.actions().map(move |step| (case, step)))
            .collect();
        // Confirmed orders get their stock before open ones.
        if steps
            .iter()
            .any(|(_, it)| matches!(it, Step::ReserveAndCommit | Step::Commit))
        {
            steps.retain(|(_, it)| **it != Step::Reserve);
        }
        let results = stream::iter(steps).map(|(case, step)| async move {
            (case, step, executor.execute(&case.facts, step).await)
        });
        let mut results = results.buffer_unordered(CALLS_MAX);
        self.errors.clear();
        while let Some((case, step, result)) = results.next().await {
            let (id, line) = (case.facts.id, Line::new(case, step, State::Done));
            let done = self.done.entry(id).or_default();
            match result {
                Ok(()) if done.contains(&line) => {}
                Ok(()) => done.push(line),
                Err(failure) if is_about_credentials(&failure) => {
                    return Err(failure.advise(format!(
                        "run it again as an operator, with a token of order-service in {ORCHESTRATOR_TOKEN}"
                    )));
                }
                Err(failure) => drop(self.errors.insert(id, failure.what)),
            }
        }
        Ok(())
    }

    pub(crate) fn report(mut self, left: &[Case]) -> Result<(), Failure> {
        let mut open = Vec::new();
        for case in left {
            let id = case.facts.id;
            for step in &case.steps {
                let sent = Line::new(case, step, State::Done);
                self.done.entry(id).or_default().retain(|it| *it != sent);
                open.push(Line::unfinished(case, step, self.errors.get(&id)));
            }
        }
        let lines: Vec<_> = self.done.into_values().flatten().chain(open).collect();
        self.screen.list(&lines);
        if left.is_empty() {
            self.screen.suggest("tercet audit");
            return Ok(());
        }
        let what = format!("cases that have not ended: {}", left.len());
        let mut failure = Failure::new(Exit::Failed, what)
            .advise("take the next step of each, and run this again");
        if left.iter().any(Case::stays_paused) {
            failure = failure.advise("after a restore, these orders stay paused until then, or until --except names them");
        }
        let skus = mark::needed_skus(left);
        Err(if skus.is_empty() {
            failure
        } else {
            failure.advise(format!(
                "new orders of these SKUs wait too: {}",
                skus.join(", ")
            ))
        })
    }
}

fn is_about_credentials(failure: &Failure) -> bool {
    ["UNAUTHENTICATED", "PERMISSION_DENIED"]
        .iter()
        .any(|it| failure.has_reason(it))
}

/// An id with a typing error would let the order that was meant be refunded.
fn check_known(except: &[Uuid], all: &[Facts]) -> Result<(), Failure> {
    match except.iter().find(|id| all.iter().all(|it| it.id != **id)) {
        Some(id) => Err(
            Failure::usage(format!("--except names {id}, and no such order is known"))
                .advise("copy the ids from the plan of --dry-run"),
        ),
        None => Ok(()),
    }
}
