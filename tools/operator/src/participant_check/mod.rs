//! `tercet participant check`: sends commands to a participant, and compares its acks and events with the protocol.

mod events;
mod rules;
mod step;

use std::time::Duration;

use clap::{Args, Subcommand};
use serde::Serialize;
use tercet_client::{
    failure::{Exit, Failure},
    remote::Remote,
    screen::{Record, Screen, Tone},
    settings::Global,
};
use tercet_contracts::saga::v1::Direction;
use tonic::Code;

use self::{
    events::Topic,
    rules::Rule,
    step::{Saga, Step},
};

/// The commands for the authors of participants.
#[derive(Debug, Subcommand)]
#[non_exhaustive]
pub enum Participant {
    /// Test a participant in any language against the protocol
    Check(Check),
}

#[derive(Debug, Args)]
#[command(after_help = "\
It runs one step for a few invented sagas, and undoes each. The commands are real, so use a test system. An
orchestrator that reads the same topic may keep the replies as dead letters. Exit code 1 if a rule is broken.

Examples:
  tercet participant check http://127.0.0.1:50053 --sku MUG-STONE
  tercet participant check http://127.0.0.1:50052 --card pm_card_visa
  tercet participant check http://127.0.0.1:50072 --name hotel --command book --undo cancel --payload '\"12\"'")]
pub struct Check {
    /// The participant's gRPC server
    url: String,
    #[command(flatten)]
    step: step::Arguments,
    /// Kafka
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "KAFKA_BROKERS",
        default_value = "127.0.0.1:19092"
    )]
    brokers: String,
    /// The first part of the topic's name
    #[arg(
        long,
        value_name = "PREFIX",
        env = "TOPIC_PREFIX",
        default_value = "tercet"
    )]
    topic_prefix: String,
    /// How long an outcome may take
    #[arg(long, value_name = "SECONDS", default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=3600))]
    wait: u64,
}

#[derive(Serialize)]
struct Verdict {
    rule: &'static str,
    is_kept: bool,
    /// What was seen instead.
    found: String,
}

impl Participant {
    /// Prints a line for each rule.
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let Self::Check(check) = self;
        let verdicts = check.verdicts(global, screen).await?;
        screen.list(&verdicts);
        match verdicts.iter().filter(|it| !it.is_kept).count() {
            0 => Ok(()),
            broken => {
                let what = format!(
                    "the participant breaks {broken} of {} rules",
                    verdicts.len()
                );
                Err(Failure::new(Exit::Failed, what).advise("tercet explain protocol"))
            }
        }
    }
}

impl Check {
    async fn verdicts(self, global: &Global, screen: &Screen) -> Result<Vec<Verdict>, Failure> {
        let remote = Remote::new("participant", &self.url, global.timeout())?;
        if !remote.serves().await {
            let what = format!(
                "{} does not answer grpc.health.v1.Health/Check with SERVING",
                self.url
            );
            return Err(
                Failure::new(Exit::Unreachable, what).advise("start it, or correct its URL")
            );
        }
        let (step, wait) = (Step::from(self.step), Duration::from_secs(self.wait));
        let name = format!("{}.{}.events.v1", self.topic_prefix, step.participant());
        let topic = Topic::open(self.brokers, name).await;
        let topic = topic.map_err(|error| {
            Failure::unreachable(error).advise("check --brokers and --topic-prefix")
        })?;

        try_once(Saga::new(&remote, &step, wait), screen).await?;
        let progress = screen.progress_of("checking the participant", Rule::ALL.len() + 1);
        let (mut verdicts, mut outcomes) = (Vec::new(), Vec::new());
        for (done, rule) in Rule::ALL.into_iter().enumerate() {
            progress.at(done);
            let mut saga = Saga::new(&remote, &step, wait);
            let kept = rule.check(&mut saga).await;
            let undone = saga.undo().await;
            verdicts.push(Verdict::new(rule.text(), kept.and(undone)));
            outcomes.extend(saga.outcomes);
        }
        progress.at(Rule::ALL.len());
        let records = topic.replies(&outcomes, wait).await?;
        verdicts.extend(
            events::RULES.map(|(rule, check)| Verdict::new(rule, check(&outcomes, &records))),
        );
        progress.done(&format!("{} events", records.len()));
        Ok(verdicts)
    }
}

/// A mistake in the arguments is no fault of the participant. Everything else is left to the rules.
async fn try_once(mut saga: Saga<'_>, screen: &Screen) -> Result<(), Failure> {
    let answer = saga.send(Direction::Forward, 1).await;
    if answer
        .as_ref()
        .is_err_and(|it| matches!(it.code(), Code::InvalidArgument | Code::Unimplemented))
    {
        return Err(Failure::usage(format!(
            "the participant does not take this command: {}",
            step::describe(&answer)
        ))
        .advise("check the URL and the options that name the step"));
    }
    let _ = saga.decided(Direction::Forward, 1).await;
    let _ = saga.undo().await;
    let name = saga.outcomes.first().map_or("", |it| &it.stored.event_type);
    if name.ends_with("Refused") || name.ends_with("Declined") {
        let warning = format!(
            "warning: the outcome is {name}, so no undo has work to do; choose a command that succeeds"
        );
        screen.message(&screen.message_style().warn(&warning));
    }
    Ok(())
}

impl Verdict {
    fn new(rule: &'static str, result: Result<(), String>) -> Self {
        Self {
            rule,
            is_kept: result.is_ok(),
            found: result.err().unwrap_or_default(),
        }
    }
}

impl Record for Verdict {
    const HEADINGS: &'static [&'static str] = &["RESULT", "RULE", "FOUND"];
    const EMPTY: &'static str = "no rules";

    fn cells(&self) -> Vec<(String, Tone)> {
        let (result, tone) = if self.is_kept {
            ("ok", Tone::Good)
        } else {
            ("broken", Tone::Bad)
        };
        vec![
            (result.to_owned(), tone),
            (self.rule.to_owned(), Tone::Plain),
            (self.found.clone(), Tone::Plain),
        ]
    }
}
