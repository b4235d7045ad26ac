//! `tercet why`: why an order or a saga is where it is.

use clap::Args;
use tercet_client::{
    failure::{Exit, Failure},
    remote::Remote,
    screen::Screen,
    settings::Global,
};
use tercet_inspect::{
    endpoints::Endpoints,
    why::{
        self, Cause, Report,
        id::{self, Id},
    },
};

use super::why_saga::SagaReport;

#[derive(Debug, Args)]
#[command(after_help = "\
ID is any that the system gives out: of an order, saga, payment, refund, reservation, event or command, an
idempotency key, or the card processor's id of an intent (pi_…) or a refund (re_…). A prefix is optional:
orders/ID, sagas/ID, payments/ID, refunds/ID, reservations/ID, events/ID, commands/ID, keys/KEY.

It reads the three databases, Kafka, and the services' /readyz concurrently, and never writes. A part that
does not answer within 4 s is reported as a fact. The variables are the services' own, so that it can run
where they run; a database role that may see other roles' sessions (pg_monitor) also sees who holds a lock.

With TERCET_SAGAS_URL, ID is that of one of your own sagas, of its subject, or of one of its commands. Only the
orchestrator is asked then. An id that it does not have is looked up in the shop if a database URL is set.

Each cause has a code: `tercet explain CODE` says what to do about it.
Exit code 3 if the id is unknown or its order is archived, 5 if a part that may know it was not read.

Examples:
  tercet why 01a22e25-74f5-764f-9d7f-74b1eeaa7d93
  tercet why events/01a22e25-74f5-764f-9d7f-74b1eeaa7d93
  tercet why tercet-cli-01a22e25-74f5-764f-9d7f-74b1eeaa7d93 --json")]
pub struct Why {
    /// The id to explain
    #[arg(value_name = "ID")]
    id: String,
    #[command(flatten)]
    endpoints: Endpoints,
}

impl Why {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        if let Some(orchestrator) = Remote::own_orchestrator(global)? {
            match self.own_saga(&orchestrator).await {
                Ok(report) => {
                    screen.one(&report, SagaReport::draw);
                    return Ok(());
                }
                Err(failure) if !self.names_a_shop() => {
                    return Err(failure.advise("for the shop's ids, unset TERCET_SAGAS_URL"));
                }
                Err(failure) if failure.exit == Exit::NotFound => {}
                // The id may be its own, so the shop's answer must not stand alone.
                Err(failure) => screen.failure(&failure),
            }
        }
        self.order(screen).await
    }

    async fn own_saga(&self, orchestrator: &Remote) -> Result<SagaReport, Failure> {
        let (Id::Uuid(id, _) | Id::Command(id)) = id::parse(&self.id).0 else {
            let what = format!(
                "{:?} is not the id of a saga, a subject or a command",
                self.id
            );
            return Err(Failure::new(Exit::NotFound, what));
        };
        let saga = orchestrator.saga(&id.to_string()).await?;
        Ok(SagaReport::new(&self.id, &saga))
    }

    fn names_a_shop(&self) -> bool {
        let urls = self.endpoints.databases.urls();
        urls.iter()
            .any(|(service, url)| *url != service.facts().database_url)
    }

    async fn order(&self, screen: &Screen) -> Result<(), Failure> {
        let report = report(&self.endpoints, &self.id).await?;
        screen.one(&report, Report::draw);
        match (report.diagnosis.cause, report.diagnosis.order_id) {
            (Cause::UnknownId, _) => Err(Failure::new(Exit::NotFound, "the id is unknown")),
            (_, None) => Err(Failure::new(
                Exit::Unreachable,
                "whether the id exists could not be found out",
            )),
            _ => Ok(()),
        }
    }
}

/// Fails for an archived order, and says where its rows are.
pub(super) async fn report(endpoints: &Endpoints, id: &str) -> Result<Report, Failure> {
    let (report, tombstone) = why::why_with_archive(endpoints, id).await;
    if tombstone.is_none() {
        return Ok(report);
    }
    let mut failure = Failure::new(Exit::NotFound, report.diagnosis.sentence);
    failure.advice = report.diagnosis.advice;
    Err(failure)
}
