//! `tercet bulk`: one action on many sagas or dead letters, as a job of order-service.

use std::time::Duration;

use clap::{Args, Subcommand, builder::PossibleValuesParser};
use tercet_client::{
    admin::{AcceptRestored, DeadLetterFilter, SagaFilter},
    call,
    failure::{Exit, Failure},
    ids,
    remote::Remote,
    screen::Screen,
    settings::Global,
    view::{BulkItemView, BulkJobView, WholeBulkJobView},
};
use tercet_contracts::bulk::v1::{self as pb, bulk_job::Action};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use crate::commands::{
    pages::{self, Limit},
    payment::OperatorAction,
};

const POLL_EVERY: Duration = Duration::from_millis(500);
/// Long enough for a restart of order-service.
const RECONNECT_MAX: Duration = Duration::from_mins(1);

#[derive(Debug, Subcommand)]
pub enum Bulk {
    /// Send the outstanding commands of the selected sagas again now
    #[command(after_help = "\
Examples:
  tercet bulk retry --stuck --dry-run
  tercet bulk retry --stuck --step charge-payment --reason \"the card processor is back\"")]
    Retry(Prepare<SagaFilter>),
    /// Compensate the selected RUNNING sagas and cancel their orders
    #[command(name = "compensate")]
    TurnBack(Prepare<SagaFilter>),
    /// Handle the selected dead letters again
    Redrive(Prepare<DeadLetterFilter>),
    /// Start a job that was prepared within the last hour
    Start {
        /// The job's id
        job_id: Uuid,
        #[command(flatten)]
        action: OperatorAction,
        #[command(flatten)]
        run: Run,
    },
    /// Follow a job until it has ended
    Watch {
        /// The job's id
        job_id: Uuid,
        #[command(flatten)]
        settle: Settle,
    },
    /// Skip the remaining items of a job
    Cancel {
        /// The job's id
        job_id: Uuid,
        #[command(flatten)]
        action: OperatorAction,
    },
    /// Show a job with the result of each item
    #[command(alias = "get")]
    Show {
        /// The job's id
        job_id: Uuid,
        /// Only items with this result
        #[arg(long, value_parser = PossibleValuesParser::new(["pending", "accepted", "changed", "refused", "failed", "skipped"]))]
        result: Option<String>,
        #[command(flatten)]
        limit: Limit,
    },
    /// List the jobs, the newest first
    List(Limit),
}

#[derive(Debug, Args)]
pub struct Prepare<F: Args> {
    #[command(flatten)]
    filter: F,
    /// Select at most so many, the oldest first
    #[arg(long, value_name = "ITEMS", default_value_t = 500, value_parser = clap::value_parser!(i32).range(1..=20_000))]
    limit: i32,
    /// Only show the count and a sample: nothing is stored
    #[arg(long)]
    dry_run: bool,
    /// Start without asking
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Why you do it; stored with each item
    #[arg(long, required_unless_present = "dry_run")]
    reason: Option<String>,
    /// Who you are
    #[arg(long, env = "USER", default_value_t = tercet_client::settings::user_name())]
    actor: String,
    /// The job's id; sent again, it has no second effect. Created and printed if not given
    #[arg(long, value_name = "UUID")]
    id: Option<Uuid>,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub struct Run {
    /// Process at most so many items per second
    #[arg(long, value_name = "ITEMS", default_value_t = 50, value_parser = clap::value_parser!(i32).range(1..=1_000))]
    rate: i32,
    /// Return when the job has started
    #[arg(long, conflicts_with = "settle")]
    no_wait: bool,
    #[command(flatten)]
    settle: Settle,
    #[command(flatten)]
    restored: AcceptRestored,
}

#[derive(Debug, Clone, Copy, Args)]
pub struct Settle {
    /// After the last item, wait at most so long for the sagas to finish, and fail if one has not
    #[arg(long, value_name = "SECONDS")]
    settle: Option<u32>,
}

impl Bulk {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = &Remote::order(global)?;
        let sagas = |filter: SagaFilter| (Some(filter.into()), None);
        match self {
            Self::Retry(args) => args.run(remote, screen, Action::Retry, sagas).await,
            Self::TurnBack(args) => args.run(remote, screen, Action::TurnBack, sagas).await,
            Self::Redrive(args) => {
                let letters = |filter: DeadLetterFilter| (None, Some(filter.into()));
                args.run(remote, screen, Action::Redrive, letters).await
            }
            Self::Start {
                job_id,
                action,
                run,
            } => run.start(remote, screen, job_id, action).await,
            Self::Watch { job_id, settle } => settle.watch(remote, screen, job_id).await,
            Self::Cancel { job_id, action } => {
                let message = pb::CancelBulkJobRequest {
                    job_id: job_id.to_string(),
                    actor: action.actor,
                    reason: action.reason,
                };
                call!(remote, bulk_jobs.cancel_bulk_job, message).await?;
                screen.one(&totals(remote, job_id).await?, WholeBulkJobView::draw);
                Ok(())
            }
            Self::Show {
                job_id,
                result,
                limit,
            } => show(remote, screen, job_id, result, limit).await,
            Self::List(limit) => {
                let jobs =
                    pages::collect::<_, BulkJobView>(limit, async |page_size, page_token| {
                        let message = pb::ListBulkJobsRequest {
                            page_size,
                            page_token,
                        };
                        let page = call!(remote, bulk_jobs.list_bulk_jobs, message).await?;
                        Ok((page.jobs, page.next_page_token))
                    });
                jobs.await?.print(screen);
                Ok(())
            }
        }
    }
}

type Filters = (
    Option<tercet_contracts::saga::v1::SagaFilter>,
    Option<pb::DeadLetterFilter>,
);

impl<F: Args> Prepare<F> {
    async fn run(
        self,
        remote: &Remote,
        screen: &Screen,
        action: Action,
        filters: impl FnOnce(F) -> Filters,
    ) -> Result<(), Failure> {
        let (id, (sagas, dead_letters)) =
            (self.id.unwrap_or_else(ids::fresh), filters(self.filter));
        let message = pb::PrepareBulkJobRequest {
            job_id: id.to_string(),
            action: action.into(),
            sagas,
            dead_letters,
            limit: self.limit,
            validate_only: self.dry_run,
        };
        let with_id = |failure: Failure| failure.advise_retry(&format!("--id {id}"));
        let prepared = call!(remote, bulk_jobs.prepare_bulk_job, message)
            .await
            .map_err(with_id)?;
        let mut preview = WholeBulkJobView::from(pb::GetBulkJobResponse {
            job: prepared.job,
            items: prepared.sample,
            ..Default::default()
        });
        if self.dry_run {
            (preview.job.job_id, preview.job.state) = (String::new(), "DRY_RUN".to_owned());
        }
        if self.dry_run || preview.items.is_empty() {
            screen.one(&preview, WholeBulkJobView::draw);
            screen.note(if self.dry_run {
                "dry run: no job was stored"
            } else {
                "nothing matches"
            });
            return Ok(());
        }
        screen.message(&preview.draw(screen.message_style()));
        let question = format!("Start this job for {} items?", preview.job.item_count);
        if !self.yes && !screen.confirm(&question) {
            return Err(
                Failure::usage("the job was not confirmed, and nothing was changed")
                    .advise(format!(
                        "tercet bulk start {id} --reason WHY starts it with these items"
                    ))
                    .advise("add --yes to start without a question"),
            );
        }
        let by = OperatorAction {
            actor: self.actor,
            reason: self.reason.unwrap_or_default(),
        };
        self.run
            .start(remote, screen, id, by)
            .await
            .map_err(with_id)
    }
}

impl Run {
    async fn start(
        self,
        remote: &Remote,
        screen: &Screen,
        id: Uuid,
        OperatorAction { reason, actor }: OperatorAction,
    ) -> Result<(), Failure> {
        let message = pb::StartBulkJobRequest {
            job_id: id.to_string(),
            actor,
            reason,
            items_per_second: self.rate,
        };
        let remote = &self.restored.apply(remote);
        call!(remote, bulk_jobs.start_bulk_job, message).await?;
        if self.no_wait {
            screen.one(&totals(remote, id).await?, WholeBulkJobView::draw);
            screen.suggest(&format!("tercet bulk watch {id}"));
            return Ok(());
        }
        screen.note(&format!(
            "the job continues after Ctrl-C; tercet bulk cancel {id} stops it"
        ));
        self.settle.watch(remote, screen, id).await
    }
}

impl Settle {
    async fn watch(self, remote: &Remote, screen: &Screen, id: Uuid) -> Result<(), Failure> {
        let count = |count: i32| usize::try_from(count).unwrap_or_default();
        let mut job = totals(remote, id).await?;
        if job.job.state() == pb::bulk_job::State::Running {
            let progress = screen.progress_of("items", count(job.job.item_count));
            while job.job.state() == pb::bulk_job::State::Running {
                progress.at(count(job.job.done_count));
                job = poll(remote, id).await?;
            }
            progress.done(&format!("{} processed", job.job.done_count));
        }
        if let Some(seconds) = self.settle {
            let deadline = Instant::now() + Duration::from_secs(seconds.into());
            let progress = screen.progress("sagas");
            while job.unfinished_count() > 0 && Instant::now() < deadline {
                progress.note(&format!("{} not finished", job.unfinished_count()));
                job = poll(remote, id).await?;
            }
        }
        screen.one(&job, WholeBulkJobView::draw);
        let has = |result| job.totals.iter().any(|total| total.result() == result);
        let what = if job.job.state() != pb::bulk_job::State::Finished {
            format!("the job is {}", job.job.state)
        } else if has(pb::bulk_item::Result::Refused) || has(pb::bulk_item::Result::Failed) {
            "some items were refused or have failed".to_owned()
        } else if self.settle.is_some() && job.unfinished_count() > 0 {
            format!("{} sagas have not finished", job.unfinished_count())
        } else {
            return Ok(());
        };
        Err(Failure::new(Exit::Failed, what).advise(format!("tercet bulk show {id}")))
    }
}

/// The job a moment later, also across a restart of order-service.
async fn poll(remote: &Remote, id: Uuid) -> Result<WholeBulkJobView, Failure> {
    let give_up_at = Instant::now() + RECONNECT_MAX;
    loop {
        sleep(POLL_EVERY).await;
        match totals(remote, id).await {
            // A connection that breaks during a call is not always reported as unreachable.
            Err(failure)
                if matches!(failure.exit, Exit::Unreachable | Exit::Failed)
                    && Instant::now() < give_up_at => {}
            job => return job,
        }
    }
}

/// The job without its items.
async fn totals(remote: &Remote, id: Uuid) -> Result<WholeBulkJobView, Failure> {
    let message = pb::GetBulkJobRequest {
        job_id: id.to_string(),
        page_size: 1,
        ..Default::default()
    };
    let mut answer = call!(remote, bulk_jobs.get_bulk_job, message).await?;
    answer.items.clear();
    Ok(answer.into())
}

async fn show(
    remote: &Remote,
    screen: &Screen,
    id: Uuid,
    result: Option<String>,
    limit: Limit,
) -> Result<(), Failure> {
    let result = result.map(|it| format!("RESULT_{}", it.to_uppercase()));
    let result = result.and_then(|it| pb::bulk_item::Result::from_str_name(&it));
    let mut job = totals(remote, id).await?;
    let items = pages::collect::<_, BulkItemView>(limit, async |page_size, page_token| {
        let message = pb::GetBulkJobRequest {
            job_id: id.to_string(),
            page_size,
            page_token,
            result: result.unwrap_or_default().into(),
        };
        let page = call!(remote, bulk_jobs.get_bulk_job, message).await?;
        Ok((page.items, page.next_page_token))
    })
    .await?;
    job.items.clone_from(&items.rows);
    screen.one(&job, WholeBulkJobView::draw);
    items.warn_if_cut(screen);
    Ok(())
}
