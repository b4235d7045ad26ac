//! `tercet saga retry`, `compensate`, `skip` and `close`.

use std::io::{self, IsTerminal as _};

use clap::{Args, ValueEnum};
use tercet_client::{
    admin::{AcceptRestored, End},
    call,
    failure::Failure,
    references,
    remote::{Remote, required},
    screen::Screen,
    view::{ClosedSagaView, SagaView, WholeSagaView},
};
use tercet_contracts::saga::v1 as pb;

const REPEATS_MAX: usize = 5;

#[derive(Debug, Args)]
pub struct Intervention {
    /// The saga's id, its subject's, or an order's reference or short name
    #[arg(value_name = "SAGA_ID")]
    saga_id: String,
    /// Why you do it; stored permanently, and never shown to customers
    #[arg(long, value_name = "TEXT")]
    reason: String,
    /// Who you are; stored permanently
    #[arg(long, value_name = "NAME", env = "USER", default_value_t = tercet_client::settings::user_name())]
    actor: String,
    /// The saga's version that you have seen: if it has changed, nothing is done [default: the present one]
    #[arg(long, value_name = "VERSION")]
    expected_version: Option<i64>,
    #[command(flatten)]
    restored: AcceptRestored,
}

#[derive(Debug, Args)]
pub struct Close {
    #[command(flatten)]
    intervention: Intervention,
    /// How its steps count. First make that true at the participants, but pay no refund that payment-service still retries
    #[arg(long = "as", value_enum, value_name = "END")]
    end: CloseAs,
    /// On a terminal, close without asking
    #[arg(long)]
    yes: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum CloseAs {
    /// Every step is done. An order is confirmed: paid, and its stock is sold
    #[value(alias = "confirmed")]
    Done,
    /// Every step is undone; refused after the pivot, and for a return. An order is cancelled: nothing is reserved, no money kept. Also for a stuck cancel
    #[value(alias = "cancelled")]
    Undone,
}

impl Intervention {
    /// Sends the wish for the saga as it was `seen`. The version also rises when a timer resends the command. So
    /// unless the operator has named a version, the wish is repeated while the saga is at the same position.
    async fn send<T>(
        &self,
        remote: &Remote,
        seen: &SagaView,
        send: impl AsyncFn(String, pb::Wish) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let wish = |expected_version| pb::Wish {
            actor: self.actor.clone(),
            reason: self.reason.clone(),
            expected_version,
        };
        if let Some(version) = self.expected_version {
            return send(seen.saga_id.clone(), wish(version)).await;
        }
        let mut answer = send(seen.saga_id.clone(), wish(seen.version)).await;
        for _ in 0..REPEATS_MAX {
            if !matches!(&answer, Err(failure) if failure.has_reason("SAGA_CHANGED")) {
                break;
            }
            let now = fetch(remote, &seen.saga_id).await?.saga;
            if position(&now) != position(seen) {
                break;
            }
            answer = send(now.saga_id, wish(now.version)).await;
        }
        answer
    }

    /// Prints the changed saga.
    async fn run(
        self,
        remote: &Remote,
        screen: &Screen,
        send: impl AsyncFn(String, pb::Wish) -> Result<SagaView, Failure>,
    ) -> Result<(), Failure> {
        let seen = fetch(remote, &self.saga_id).await?.saga;
        let saga = self.send(remote, &seen, send).await?;
        screen.one(&saga, SagaView::draw);
        screen.suggest(&format!("tercet saga show {}", saga.saga_id));
        Ok(())
    }

    pub(super) async fn retry(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let remote = &self.restored.apply(remote);
        let retry = async |saga_id: String, wish: pb::Wish| -> Result<SagaView, Failure> {
            let request = pb::RetrySagaRequest {
                saga_id,
                wish: Some(wish),
            };
            let answer = call!(remote, saga_admin_service.retry_saga, request).await?;
            Ok(required(answer.saga, "saga")?.into())
        };
        self.run(remote, screen, retry).await
    }

    pub(super) async fn compensate(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let remote = &self.restored.apply(remote);
        let compensate = async |saga_id: String, wish: pb::Wish| -> Result<SagaView, Failure> {
            let request = pb::TurnBackSagaRequest {
                saga_id,
                wish: Some(wish),
            };
            let answer = call!(remote, saga_admin_service.turn_back_saga, request).await?;
            Ok(required(answer.saga, "saga")?.into())
        };
        self.run(remote, screen, compensate).await
    }

    pub(super) async fn skip(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let remote = &self.restored.apply(remote);
        let skip = async |saga_id, wish| remote.skip_step(saga_id, wish).await;
        self.run(remote, screen, skip).await
    }
}

impl Close {
    pub(super) async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let end = match self.end {
            CloseAs::Done => End::Done,
            CloseAs::Undone => End::Undone,
        };
        let seen = fetch(remote, &self.intervention.saga_id).await?;
        // A script is never asked, and a saga that is not stuck is refused anyway.
        let is_person = screen.is_live() && io::stdin().is_terminal();
        let asks = is_person && !self.yes && !seen.saga.stuck_reason.is_empty();
        if let Some(warning) = seen.close_warning(end).filter(|_| asks) {
            screen.message(&screen.message_style().warn(&warning));
            if !screen.confirm("Close the saga?") {
                let what = "the close was not confirmed, and nothing was changed";
                return Err(Failure::usage(what).advise("add --yes to close without a question"));
            }
        }
        let remote = &self.intervention.restored.apply(remote);
        let close = async |saga_id, wish| remote.close_saga(saga_id, wish, end).await;
        let closed = self.intervention.send(remote, &seen.saga, close).await?;
        screen.one(&closed, ClosedSagaView::draw);
        if let Some(warning) = seen.saga.money_warning().filter(|_| !asks) {
            screen.message(&screen.message_style().warn(warning));
        }
        screen.suggest(&format!("tercet saga show {}", closed.saga.saga_id));
        Ok(())
    }
}

/// What an operator's decision depends on.
fn position(saga: &SagaView) -> (&str, &str, i64) {
    (&saga.command_id, &saga.stuck_reason, saga.epoch)
}

/// By its own id, its subject's, or an order's reference or short name.
pub(super) async fn fetch(remote: &Remote, id: &str) -> Result<WholeSagaView, Failure> {
    let saga = remote
        .saga(&references::order_id_or_itself(remote, id).await?)
        .await;
    saga.map_err(|mut failure| {
        if failure.has_reason("INVALID_REQUEST") {
            failure =
                failure.advise("give an id, or the reference or short name of an existing order");
        }
        if failure.has_reason("SAGA_NOT_FOUND") && remote.is_order_service() {
            failure = super::order::advise_why(failure, id);
        }
        failure.advise("tercet saga list")
    })
}
