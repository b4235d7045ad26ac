//! `tercet saga retry`, `compensate`, `skip` and `close`.

use std::io::{self, IsTerminal as _};

use clap::{Args, ValueEnum};
use tercet_client::{
    admin::End,
    call,
    failure::Failure,
    remote::{Remote, required},
    screen::Screen,
    view::{ClosedSagaView, SagaView, WholeSagaView},
};
use tercet_contracts::{current::saga::v1 as pb, message};

#[derive(Debug, Args)]
pub struct Intervention {
    /// The saga's id, or its subject's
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
}

#[derive(Debug, Args)]
pub struct Close {
    #[command(flatten)]
    intervention: Intervention,
    /// How its steps count. First make that true at the participants.
    /// For an order also: --order confirmed, or --order cancelled
    #[arg(long = "as", alias = "order", value_enum, value_name = "END")]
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
    /// Every step is undone; refused after the pivot. An order is cancelled: nothing is reserved, no money kept
    #[value(alias = "cancelled")]
    Undone,
}

impl Intervention {
    /// The saga as it is now, and the request's part that all interventions have.
    async fn resolve(self, remote: &Remote) -> Result<(WholeSagaView, pb::Wish), Failure> {
        let whole = fetch(remote, &self.saga_id).await?;
        let wish = pb::Wish {
            actor: self.actor,
            reason: self.reason,
            expected_version: self.expected_version.unwrap_or(whole.saga.version),
        };
        Ok((whole, wish))
    }

    pub(super) async fn retry(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let (whole, wish) = self.resolve(remote).await?;
        let request = message!(pb::RetrySagaRequest {
            saga_id: whole.saga.saga_id,
            wish: Some(wish)
        });
        let answer = call!(remote, current_sagas.retry_saga, request).await?;
        show(screen, &required(answer.saga, "saga")?.into());
        Ok(())
    }

    pub(super) async fn compensate(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let (whole, wish) = self.resolve(remote).await?;
        let request = message!(pb::TurnBackSagaRequest {
            saga_id: whole.saga.saga_id,
            wish: Some(wish)
        });
        let answer = call!(remote, current_sagas.turn_back_saga, request).await?;
        show(screen, &required(answer.saga, "saga")?.into());
        Ok(())
    }

    pub(super) async fn skip(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let (whole, wish) = self.resolve(remote).await?;
        show(screen, &remote.skip_step(whole.saga.saga_id, wish).await?);
        Ok(())
    }
}

impl Close {
    pub(super) async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let end = match self.end {
            CloseAs::Done => End::Done,
            CloseAs::Undone => End::Undone,
        };
        let has_version = self.intervention.expected_version.is_some();
        let (seen, mut wish) = self.intervention.resolve(remote).await?;
        let saga_id = seen.saga.saga_id.clone();
        // A script is never asked. The orchestrator refuses to close a saga that is not stuck.
        let asks = !self.yes
            && screen.is_live()
            && io::stdin().is_terminal()
            && !seen.saga.stuck_reason.is_empty();
        if let Some(warning) = seen.close_warning(end).filter(|_| asks) {
            screen.message(&screen.message_style().warn(&warning));
            if !screen.confirm("Close the saga?") {
                let what = "the close was not confirmed, and nothing was changed";
                return Err(Failure::usage(what).advise("add --yes to close without a question"));
            }
            // The version also rises when a timer resends the command, as it may while the question is read.
            let now = fetch(remote, &saga_id).await?.saga;
            if !has_version && position(&now) == position(&seen.saga) {
                wish.expected_version = now.version;
            }
        }
        let closed = remote.close_saga(saga_id, wish, end).await?;
        screen.one(&closed, ClosedSagaView::draw);
        screen.suggest(&format!("tercet saga show {}", closed.saga.saga_id));
        Ok(())
    }
}

/// What an operator's decision depends on.
fn position(saga: &SagaView) -> (&str, &str, i64) {
    (&saga.command_id, &saga.stuck_reason, saga.epoch)
}

fn show(screen: &Screen, saga: &SagaView) {
    screen.one(saga, SagaView::draw);
    screen.suggest(&format!("tercet saga show {}", saga.saga_id));
}

/// By its own id or its subject's.
pub(super) async fn fetch(remote: &Remote, id: &str) -> Result<WholeSagaView, Failure> {
    let saga = remote.saga(id).await;
    saga.map_err(|failure| failure.advise("tercet saga list"))
}
