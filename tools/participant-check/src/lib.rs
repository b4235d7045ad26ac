//! `tercet participant check`: sends commands to a participant, and compares its acks and events with the protocol.

mod body;
mod commands;
mod events;
mod reply;
mod report;
mod request;
mod role;
mod rules;
mod run;
mod topic;
mod trial;

use std::time::Duration;

use clap::{Args, Subcommand};
use tercet_client::{
    failure::{Exit, Failure},
    remote::Remote,
    screen::Screen,
    settings::Global,
};

use self::{role::Role, run::Run, topic::Topic};

/// The commands for the authors of participants.
#[derive(Debug, Subcommand)]
pub enum Participant {
    /// Test a participant in any language against the protocol
    Check(Check),
}

#[derive(Debug, Args)]
#[command(after_help = "\
It tests each command of the role against each rule, with invented sagas, and undoes what they did. It lists what
it could not test. The commands are real, so use a test system. An orchestrator that reads the same topic may keep
the replies as dead letters. Exit code 1 if a rule is broken.

Examples:
  tercet participant check http://127.0.0.1:50053 --sku MUG-STONE
  tercet participant check http://127.0.0.1:50052 --card pm_card_visa --declined-card pm_card_chargeDeclined
  tercet participant check http://127.0.0.1:50072 --name hotel --command book --undo cancel --payload '\"12\"'")]
pub struct Check {
    /// The participant's gRPC server
    url: String,
    #[command(flatten)]
    role: role::Arguments,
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

impl Participant {
    /// Prints the result of each rule.
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let Self::Check(check) = self;
        let remote = Remote::new("participant", &check.url, global.timeout())?;
        if !remote.serves().await {
            let what = format!(
                "{} does not answer grpc.health.v1.Health/Check with SERVING",
                check.url
            );
            return Err(
                Failure::new(Exit::Unreachable, what).advise("start it, or correct its URL")
            );
        }
        let role = Role::from(check.role);
        let name = format!("{}.{}.events.v1", check.topic_prefix, role.name);
        let topic = Topic::open(check.brokers, name).await;
        let topic = topic.map_err(|error| {
            Failure::unreachable(error).advise("check --brokers and --topic-prefix")
        })?;

        let mut run = Run::new(&remote, &role, Duration::from_secs(check.wait));
        run.test(topic, screen).await?;
        run.report.print(screen);
        run.print_leftovers(screen);
        match run.report.counts() {
            (0, _) => Ok(()),
            (broken, tested) => {
                let what = format!("the participant breaks {broken} of {tested} rules");
                Err(Failure::new(Exit::Failed, what).advise("tercet explain protocol"))
            }
        }
    }
}
