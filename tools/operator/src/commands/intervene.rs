//! `tercet saga retry`, `compensate` and `close`.

use clap::{Args, ValueEnum};
use tercet_client::{
    failure::Failure,
    remote::{Remote, required},
    screen::Screen,
    view::{InterventionView, SagaLogView, SagaView, SagaWithLog},
};
use tercet_contracts::saga::v1::{self as pb, close_saga_request::OrderEnd};

#[derive(Debug, Args)]
pub struct Intervention {
    /// The saga's id, or its order's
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
    /// The state in which its order ends. First settle in payment and inventory what that means there.
    /// For your own saga: --as done, or --as undone
    #[arg(long, alias = "as", value_enum)]
    order: Order,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Order {
    /// Paid, and its stock is sold; refused while money is being refunded or stock returned
    #[value(alias = "done")]
    Confirmed,
    /// Nothing is reserved and no money kept: refund it with `tercet payment refund`
    #[value(alias = "undone")]
    Cancelled,
}

impl Intervention {
    /// The id of the saga itself, and the request's part that all three have.
    async fn resolve(self, remote: &Remote) -> Result<(String, Option<pb::Wish>), Failure> {
        let saga = fetch(remote, self.saga_id).await?.saga;
        let wish = pb::Wish {
            actor: self.actor,
            reason: self.reason,
            expected_version: self.expected_version.unwrap_or(saga.version),
        };
        Ok((saga.saga_id, Some(wish)))
    }

    pub(super) async fn retry(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let (saga_id, wish) = self.resolve(remote).await?;
        let retry = async |request| remote.sagas().retry_saga(request).await;
        let message = pb::RetrySagaRequest { saga_id, wish };
        show(screen, remote.call("RetrySaga", message, retry).await?.saga)
    }

    pub(super) async fn compensate(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let (saga_id, wish) = self.resolve(remote).await?;
        let compensate = async |request| remote.sagas().turn_back_saga(request).await;
        let message = pb::TurnBackSagaRequest { saga_id, wish };
        let answer = remote.call("TurnBackSaga", message, compensate).await?;
        show(screen, answer.saga)
    }
}

impl Close {
    pub(super) async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let (saga_id, wish) = self.intervention.resolve(remote).await?;
        let order_end = match self.order {
            Order::Confirmed => OrderEnd::Confirmed,
            Order::Cancelled => OrderEnd::Cancelled,
        };
        let message = pb::CloseSagaRequest {
            saga_id,
            wish,
            order_end: order_end.into(),
        };
        let close = async |request| remote.sagas().close_saga(request).await;
        show(screen, remote.call("CloseSaga", message, close).await?.saga)
    }
}

fn show(screen: &Screen, saga: Option<pb::Saga>) -> Result<(), Failure> {
    let saga = SagaView::from(required(saga, "saga")?);
    screen.one(&saga, SagaView::draw);
    screen.suggest(&format!("tercet saga show {}", saga.saga_id));
    Ok(())
}

/// By its own id or its order's.
pub(super) async fn fetch(remote: &Remote, saga_id: String) -> Result<SagaWithLog, Failure> {
    let get = async |request| remote.sagas().get_saga(request).await;
    let answer = remote
        .call("GetSaga", pb::GetSagaRequest { saga_id }, get)
        .await;
    let answer = answer.map_err(|failure| failure.advise("tercet saga list"))?;
    let interventions = answer.interventions.into_iter();
    Ok(SagaWithLog {
        saga: required(answer.saga, "saga")?.into(),
        log: answer.log.into_iter().map(SagaLogView::from).collect(),
        interventions: interventions.map(InterventionView::from).collect(),
    })
}
