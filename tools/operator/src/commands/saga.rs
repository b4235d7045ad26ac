//! `tercet saga`: list, groups, versions, show; what changes a saga is in [`intervene`](super::intervene).

use clap::{Args, Subcommand};
use tercet_client::{
    admin::SagaSearch,
    call,
    failure::Failure,
    remote::Remote,
    screen::Screen,
    settings::Global,
    view::{SagaView, StuckGroupView, WholeSagaView},
};
use tercet_contracts::saga::v1 as pb;

use crate::commands::{
    intervene::{Close, Intervention, fetch},
    pages::{self, Limit},
};

#[derive(Debug, Subcommand)]
pub enum Saga {
    /// List sagas, the newest first
    List(List),
    /// Count the stuck sagas by step and reason
    Groups,
    /// Count the live sagas by kind and version; a version that is not listed can be removed
    Versions,
    /// Show one saga with its data, steps and timeline
    #[command(alias = "get")]
    Show {
        /// The saga's id, its subject's, or an order's reference or short name
        #[arg(value_name = "SAGA_ID")]
        saga_id: String,
    },
    /// Send its outstanding command again now; runs a step that refused after the pivot again
    Retry(Intervention),
    /// Undo what was done; refused once the saga has reached its pivot
    #[command(name = "compensate")]
    TurnBack(Intervention),
    /// Leave out a STUCK undo or step after the pivot, and continue with the next; only for your own sagas
    Skip(Intervention),
    /// Close a STUCK saga manually, as FAILED, and list the steps that will not run
    Close(Close),
}

#[derive(Debug, Args)]
pub struct List {
    #[command(flatten)]
    search: SagaSearch,
    /// Begin with the oldest
    #[arg(long)]
    oldest_first: bool,
    #[command(flatten)]
    limit: Limit,
}

impl Saga {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let own = Remote::own_orchestrator(global)?;
        let is_shop = own.is_none();
        let remote = own.map_or_else(|| Remote::order(global), Ok)?;
        match self {
            Self::List(args) => args.run(&remote, screen).await,
            Self::Groups => {
                let answer = call!(
                    remote,
                    saga_admin_service.list_stuck_groups,
                    pb::ListStuckGroupsRequest::default()
                );
                let groups = answer.await?.groups.into_iter().map(StuckGroupView::from);
                screen.list(&groups.collect::<Vec<_>>());
                if is_shop {
                    screen.suggest("tercet bulk retry --stuck-reason REASON --dry-run");
                }
                Ok(())
            }
            Self::Versions => {
                screen.list(&remote.live_versions().await?);
                Ok(())
            }
            Self::Show { saga_id } => {
                let saga = fetch(&remote, &saga_id).await?;
                screen.one(&saga, WholeSagaView::draw);
                if let Some(cut) = saga
                    .log
                    .iter()
                    .find(|it| it.entry == tercet_order_model::NOT_SHOWN)
                {
                    screen.message(
                        &screen
                            .message_style()
                            .warn(&format!("warning: {}", cut.detail)),
                    );
                }
                Ok(())
            }
            Self::Retry(args) => args.retry(&remote, screen).await,
            Self::TurnBack(args) => args.compensate(&remote, screen).await,
            Self::Skip(args) => args.skip(&remote, screen).await,
            Self::Close(args) => args.run(&remote, screen).await,
        }
    }
}

impl List {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let sagas = pages::collect::<_, SagaView>(self.limit, async |page_size, page_token| {
            remote
                .search_sagas(&self.search, self.oldest_first, page_size, page_token)
                .await
        })
        .await?;
        sagas.print(screen);
        if let Some(saga) = sagas.rows.first() {
            screen.suggest(&format!("tercet saga show {}", saga.saga_id));
        }
        Ok(())
    }
}
