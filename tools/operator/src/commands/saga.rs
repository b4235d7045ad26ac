//! `tercet saga`: list, groups, show; what changes a saga is in [`intervene`](super::intervene).

use clap::{Args, Subcommand};
use tercet_client::{
    admin::SagaFilter,
    call,
    failure::Failure,
    remote::Remote,
    screen::Screen,
    settings::Global,
    view::{SagaView, SagaWithLog, StuckGroupView},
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
    /// Show one saga with its timeline
    Show {
        /// The saga's id, or its order's
        #[arg(value_name = "SAGA_ID")]
        saga_id: String,
    },
    /// Send its outstanding command again now
    Retry(Intervention),
    /// Undo what was done, which cancels an order; refused once the saga has reached its pivot
    #[command(name = "compensate", alias = "turn-back")]
    TurnBack(Intervention),
    /// Close a STUCK saga manually, as FAILED
    Close(Close),
}

#[derive(Debug, Args)]
pub struct List {
    #[command(flatten)]
    filter: SagaFilter,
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
                    sagas.list_stuck_groups,
                    pb::ListStuckGroupsRequest {}
                );
                let groups = answer.await?.groups.into_iter().map(StuckGroupView::from);
                screen.list(&groups.collect::<Vec<_>>());
                if is_shop {
                    screen.suggest("tercet bulk retry --stuck-reason REASON --dry-run");
                }
                Ok(())
            }
            Self::Show { saga_id } => {
                let saga = fetch(&remote, saga_id).await?;
                screen.one(&saga, SagaWithLog::draw);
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
            Self::Close(args) => args.run(&remote, screen).await,
        }
    }
}

impl List {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let sagas = pages::collect::<_, SagaView>(self.limit, async |page_size, page_token| {
            let message = pb::SearchSagasRequest {
                page_size,
                page_token,
                filter: Some(self.filter.clone().into()),
                oldest_first: self.oldest_first,
            };
            let page = call!(remote, sagas.search_sagas, message).await?;
            Ok((page.sagas, page.next_page_token))
        })
        .await?;
        sagas.print(screen);
        if let Some(saga) = sagas.rows.first() {
            screen.suggest(&format!("tercet saga show {}", saga.saga_id));
        }
        Ok(())
    }
}
