//! The requests that the commands and the web console both make to the services' admin APIs.

mod audit_log;
mod filter;
mod order_filter;

use clap::Args;
use futures::future::join_all;
use tercet_contracts::admin::v1 as pb;

pub use audit_log::{AuditLog, end_of_full_page};
pub use filter::{DeadLetterFilter, DisputeFilter, PaymentFilter, SagaFilter, SagaSearch};
pub use order_filter::OrderFilter;

use crate::{
    call,
    failure::Failure,
    remote::Remote,
    service::{PerService, Service},
    settings::Global,
    view::{AuditEntryView, OverviewView},
};

/// How a closed saga's steps count. An order is confirmed or cancelled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    Done,
    Undone,
}

/// The flag of each command that the mark of a restored database stops.
#[derive(Debug, Clone, Copy, Args)]
pub struct AcceptRestored {
    /// Do it although the database was restored and may lack changes; recorded in the audit log
    #[arg(long)]
    pub accept_restored: bool,
}

impl AcceptRestored {
    /// The connection for the command's calls.
    pub fn apply(self, remote: &Remote) -> Remote {
        if self.accept_restored {
            remote.accepting_restored()
        } else {
            remote.clone()
        }
    }
}

/// A connection to each service.
pub type Remotes = PerService<Remote>;

/// The answers of the services that gave one, and the failures of the others.
pub type Answers<T> = (Vec<T>, Vec<Failure>);

impl Remotes {
    /// Those of the command line.
    pub fn connect(global: &Global) -> Result<Self, Failure> {
        PerService::from_fn(|service| Remote::of(service, global)).transpose()
    }

    /// Calls all services concurrently. A [foreign](Remote::is_foreign) participant has nothing to answer.
    pub async fn ask_all<'a, T, F: Future<Output = Result<Vec<T>, Failure>>>(
        &'a self,
        ask: impl Fn(Service, &'a Remote) -> F,
    ) -> Answers<T> {
        let (mut answers, mut failures) = (Vec::new(), Vec::new());
        let all = join_all(Service::ALL.map(|it| ask(it, &self[it]))).await;
        for (service, answer) in Service::ALL.into_iter().zip(all) {
            match answer {
                Ok(answer) => answers.extend(answer),
                Err(failure) if self.is_foreign(service, &failure).await => {}
                Err(failure) => failures.push(failure),
            }
        }
        (answers, failures)
    }

    async fn is_foreign(&self, service: Service, failure: &Failure) -> bool {
        service != Service::Order
            && failure.has_reason("UNIMPLEMENTED")
            && self[service].is_foreign().await
    }

    pub async fn overview(&self) -> Answers<OverviewView> {
        self.ask_all(|service, remote| async move {
            let overview = match call!(remote, admin.get_overview, pb::GetOverviewRequest {}).await
            {
                Err(failure) if self.is_foreign(service, &failure).await => {
                    pb::GetOverviewResponse::default()
                }
                answer => answer?,
            };
            Ok(vec![OverviewView::new(service, overview)])
        })
        .await
    }

    /// One page of all audit logs, newest first. It ends with all entries of its last time.
    pub async fn audit_log(
        &self,
        request: &pb::ListAuditEntriesRequest,
    ) -> Answers<AuditEntryView> {
        let (mut entries, failures) = self
            .ask_all(|_, remote| async move {
                Ok(call!(remote, admin.list_audit_entries, request.clone())
                    .await?
                    .entries)
            })
            .await;
        let time = |entry: &pb::AuditEntry| entry.time.map(|it| (it.seconds, it.nanos));
        entries.sort_by_key(|entry| std::cmp::Reverse(time(entry)));
        let last = usize::try_from(request.page_size - 1).ok();
        if let Some(last) = last.and_then(|it| entries.get(it)).map(time) {
            entries.retain(|entry| time(entry) >= last);
        }
        (entries.into_iter().map(Into::into).collect(), failures)
    }
}
