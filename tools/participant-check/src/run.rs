//! Applies each rule to each command of the role.

use std::{collections::BTreeSet, time::Duration};

use tercet_client::{failure::Failure, remote::Remote, screen::Screen};
use tonic::Code;
use uuid::Uuid;

use super::{
    commands::{Command, Position, Rpc, is_refusal, short_name},
    events::{self, PARTITION, PUBLISHED},
    reply::Reply,
    report::Report,
    role::{Aggregate, Role},
    rules::Rule,
    topic::{Event, Topic},
    trial::{Session, Stop, Trial},
};

const OPEN: &str = "an open command gets STATE_IN_PROGRESS";
const DEADLINE: &str = "a command is acknowledged within 5 s";
const CALL_DEADLINE: Duration = Duration::from_secs(5);
const HEALTH: &str = "the health check answers SERVING";
const UNDONE: &str = "all that the check did can be undone";

/// Rules that no client can test, and why.
const UNTESTABLE: [(&str, &str); 5] = [
    (
        "guard, work and outbox are one transaction, before the ack",
        "the check does not crash the participant",
    ),
    (
        "events keep their order and IDs when Kafka fails",
        "the check does not interrupt Kafka",
    ),
    (
        "a guard is kept as long as its aggregate",
        "the check is too short",
    ),
    (
        "an undo stays open until it succeeds",
        "the check cannot make an undo fail",
    ),
    (
        "the work is done once, and its undo takes it back",
        "the check sees replies, not the participant's data",
    ),
];

pub(super) struct Run<'a> {
    session: Session<'a>,
    pub(super) report: Report,
    /// The orders or subjects whose commands may not have been undone.
    leftovers: Vec<Uuid>,
}

impl<'a> Run<'a> {
    pub(super) fn new(remote: &'a Remote, role: &'a Role, wait: Duration) -> Self {
        Self {
            session: Session {
                remote,
                role,
                wait,
                sent: Vec::new(),
                timed_out: Vec::new(),
            },
            report: Report::default(),
            leftovers: Vec::new(),
        }
    }

    pub(super) async fn test(&mut self, topic: Topic, screen: &Screen) -> Result<(), Failure> {
        let Session {
            remote, role, wait, ..
        } = self.session;
        self.try_arguments().await?;
        let progress = screen.progress_of("checking the participant", Rule::ALL.len() + 1);
        let mut cleanups = Vec::new();
        for (done, rule) in Rule::ALL.into_iter().enumerate() {
            progress.at(done);
            for &command in role
                .commands
                .iter()
                .filter(|command| rule.applies(role, **command))
            {
                if self
                    .report
                    .is_broken(Rule::Accepted.text(), &role.label(command))
                {
                    let stop = Stop::Untested("it is not accepted".to_owned());
                    self.add(rule.text(), command, Err(stop));
                    continue;
                }
                let mut trial = Trial::new(&mut self.session);
                let result = rule.check(&mut trial, command).await;
                cleanups.push((command, trial.subject_id, trial.clean_up().await));
                self.add(rule.text(), command, result);
            }
        }
        // Failures first, so that a trial that sent nothing does not count as an undo.
        cleanups.sort_by_key(|(.., result)| result.is_ok());
        self.add_cleanups(cleanups);
        self.check_acks();

        progress.at(Rule::ALL.len());
        let partitions = topic.partitions;
        let events = topic.read(&self.session.sent, wait).await?;
        self.check_events(&events, partitions);
        let is_serving = remote.serves().await.then_some(());
        let health =
            is_serving.ok_or_else(|| "it did before the check, but not after it".to_owned());
        self.report
            .add(HEALTH, "grpc.health.v1.Health/Check", health);
        for (rule, why) in UNTESTABLE {
            self.report.not_tested(rule, None, why);
        }
        if role.aggregate == Aggregate::Command {
            let why = "Execute does not list them; run the check for each";
            self.report
                .not_tested("its other commands keep these rules", None, why);
        }
        progress.done(&format!("{} events", events.len()));
        Ok(())
    }

    /// A mistake in the arguments is no fault of the participant. The undo is tried first, so that the command does
    /// not take effect if it cannot be undone.
    async fn try_arguments(&mut self) -> Result<(), Failure> {
        let Session { remote, role, .. } = self.session;
        let Some(first) = role.find(|command| command.position == Position::First) else {
            return Ok(());
        };
        for command in role.undo_of(first).into_iter().chain([first]) {
            let mut trial = Trial::new(&mut self.session);
            let answer = trial.send(command, 1).await;
            if trial.clean_up().await.is_err() {
                self.leftovers.push(trial.subject_id);
            }
            let Ok(answer) = answer else {
                continue;
            };
            let label = role.label(command);
            let is_named_by_user = command == first || command.rpc == Rpc::ExecuteUndo;
            match (&answer.result, answer.code()) {
                (Err(status), Some(Code::Unauthenticated | Code::PermissionDenied)) => {
                    return Err(remote.failure(&label, status));
                }
                (_, Some(Code::InvalidArgument | Code::Unimplemented)) if is_named_by_user => {
                    let what = format!(
                        "the participant does not take {label}: {}",
                        answer.describe()
                    );
                    return Err(Failure::usage(what)
                        .advise("check the URL and the options that name the step"));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn add(&mut self, rule: &'static str, command: Command, result: Result<(), Stop>) {
        let role = self.session.role;
        let label = role.label(command);
        let (broken_rule, culprit, found) = match result {
            Ok(()) => return self.report.passed(rule, &label),
            Err(Stop::Untested(why)) => return self.report.not_tested(rule, Some(&label), &why),
            Err(Stop::Broken(culprit, found)) => (rule, culprit, found),
            Err(Stop::Unprepared(culprit, found)) => (Rule::Repeat.text(), culprit, found),
        };
        let culprit = role.label(culprit);
        let why = format!("a fault of {culprit} stopped the test");
        self.report.not_tested(rule, Some(&label), &why);
        self.report.broken(broken_rule, &culprit, found);
    }

    fn add_cleanups(&mut self, cleanups: Vec<(Command, Uuid, Result<(), Stop>)>) {
        let mut failed = Vec::new();
        for (command, subject_id, result) in cleanups {
            if result.is_err() {
                self.leftovers.push(subject_id);
                failed.push(command);
            } else if failed.contains(&command) {
                continue;
            }
            self.add(UNDONE, command, result);
        }
    }

    /// The rules that need no trial of their own.
    fn check_acks(&mut self) {
        let role = self.session.role;
        for &command in role.commands {
            let label = role.label(command);
            let all = self
                .session
                .sent
                .iter()
                .filter(|sent| sent.command == command);
            if all.clone().any(|sent| sent.was_open) {
                self.report.passed(OPEN, &label);
            } else {
                self.report
                    .not_tested(OPEN, Some(&label), "no repetition found it open");
            }
            let mut durations: Vec<_> = all.filter_map(|sent| sent.accepted_after).collect();
            durations.sort_unstable();
            // The median, because one slow call shows a busy machine rather than slow work before the ack.
            match durations.get(durations.len() / 2) {
                None => self
                    .report
                    .not_tested(DEADLINE, Some(&label), "it is not accepted"),
                Some(median) if *median <= CALL_DEADLINE => self.report.passed(DEADLINE, &label),
                Some(median) => {
                    let found = format!("half of its first acks took {median:.1?} or more");
                    self.report.broken(DEADLINE, &label, found);
                }
            }
        }
    }

    fn check_events(&mut self, events: &[Event], partitions: usize) {
        let role = self.session.role;
        let has_ids = role.aggregate != Aggregate::Command;
        let applies = |(rule, _): &(&str, _)| has_ids || *rule != events::MATCHES_REQUEST;
        let rules: Vec<_> = events::RULES.into_iter().filter(applies).collect();
        for &command in role.commands {
            let label = role.label(command);
            self.report
                .not_tested(PUBLISHED, Some(&label), "it had no outcome");
            if partitions == 1 {
                self.report
                    .not_tested(PARTITION, Some(&label), "the topic has one partition");
            }
            for (rule, _) in &rules {
                self.report.not_tested(rule, Some(&label), "no reply came");
            }
        }
        for sent in &self.session.sent {
            let label = role.label(sent.command);
            let replies = events::replies_to(sent, events);
            let published = events::published(sent, &replies);
            if published.is_err() || sent.outcome.is_some() {
                self.report.add(PUBLISHED, &label, published);
            }
            for event in replies {
                let reply = Reply {
                    role,
                    sent,
                    event,
                    partitions,
                };
                for (rule, check) in &rules {
                    if partitions > 1 || *rule != PARTITION {
                        self.report.add(rule, &label, check(&reply));
                    }
                }
            }
        }
    }

    /// Says what stays in the participant's data, and whether the arguments gave the undos any work.
    pub(super) fn print_leftovers(&self, screen: &Screen) {
        let Session { role, sent, .. } = &self.session;
        let warn = |text: String| {
            screen.message(&screen.message_style().warn(&format!("warning: {text}")));
        };
        let first = sent
            .iter()
            .filter(|sent| sent.command.position == Position::First && !sent.command.is_undo());
        let first = first.filter(|sent| sent.request.argument == role.argument);
        let mut names =
            first.filter_map(|sent| Some(short_name(&sent.outcome.as_ref()?.event_type)));
        if let Some(name) = names.find(|name| is_refusal(name)) {
            warn(format!(
                "the outcome is {name}, so no undo has work to do; choose a command that succeeds"
            ));
        }
        let subjects = match role.aggregate {
            Aggregate::Reservation | Aggregate::Payment => "orders",
            Aggregate::Command => "subjects",
        };
        if !self.leftovers.is_empty() {
            let ids: Vec<_> = self.leftovers.iter().map(Uuid::to_string).collect();
            warn(format!(
                "effects may be left for these {subjects}: {}",
                ids.join(", ")
            ));
        }
        let stored = sent.iter().filter(|sent| sent.may_be_stored);
        let count = stored
            .map(|sent| &sent.request.subject_id)
            .collect::<BTreeSet<_>>()
            .len();
        let records = match role.aggregate {
            Aggregate::Reservation => "guards, events and reservations",
            Aggregate::Payment => "guards, events and payments, also at the card processor,",
            Aggregate::Command => "guards and events",
        };
        screen.note(&format!(
            "The {records} of {count} invented {subjects} stay."
        ));
    }
}
