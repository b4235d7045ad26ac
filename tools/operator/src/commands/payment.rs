//! `tercet payment`: get, refund, doubt.

use clap::{Args, Subcommand};
use tercet_contracts::payment::v1 as pb;
use tercet_money::{Currency, Money};
use uuid::Uuid;

use crate::{
    client::Remote,
    failure::{Exit, Failure},
    ids,
    screen::Screen,
    settings::Global,
    view::{PaymentView, RefundView},
};

#[derive(Debug, Subcommand)]
pub enum Payment {
    /// Show one payment: what was captured and what was refunded
    Get {
        /// The payment's id
        payment_id: Uuid,
    },
    /// Refund a part, or all that is left; the order stays as it is
    #[command(after_help = "\
Example:
  tercet payment refund PAYMENT_ID 6.80 --reason \"one cup was broken\"")]
    Refund(Refund),
    /// Reopen a payment that was closed without money: the card processor is queried again, and what it
    /// captured is refunded
    Doubt {
        /// The payment's id
        payment_id: Uuid,
        #[command(flatten)]
        action: OperatorAction,
    },
}

#[derive(Debug, Args)]
pub struct Refund {
    /// The payment's id
    payment_id: Uuid,
    /// How much, in the payment's currency: 6.80
    amount: String,
    #[command(flatten)]
    action: OperatorAction,
    /// The refund's id; sent again, it has no second effect and shows the refund's state. Created and printed
    /// if not given
    #[arg(long, value_name = "UUID")]
    id: Option<Uuid>,
}

/// Stored with what an operator does.
#[derive(Debug, Args)]
pub struct OperatorAction {
    /// Why you do it
    #[arg(long)]
    pub(super) reason: String,
    /// Who you are
    #[arg(long, env = "USER", default_value_t = crate::settings::user_name())]
    pub(super) actor: String,
}

impl Payment {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::payment(global)?;
        let payment = match self {
            Self::Get { payment_id } => get(&remote, payment_id).await?.into(),
            Self::Refund(refund) => return refund.run(&remote, screen).await,
            Self::Doubt { payment_id, action } => doubt(&remote, payment_id, action).await?,
        };
        screen.list(&[payment]);
        Ok(())
    }
}

impl Refund {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let currency = get(remote, self.payment_id).await?.currency;
        let parsed = Currency::parse(&currency);
        let parsed =
            parsed.map_err(|_| Failure::new(Exit::Failed, "the payment has no currency"))?;
        let amount = Money::parse(&self.amount, parsed);
        let amount = amount.map_err(|error| Failure::usage(error.to_string()))?;

        let id = self.id.unwrap_or_else(ids::fresh);
        screen.note(&format!("refund: {id}"));
        let message = pb::RefundPartRequest {
            refund_id: id.to_string(),
            payment_id: self.payment_id.to_string(),
            amount_minor: amount.minor,
            currency,
            actor: self.action.actor,
            reason: self.action.reason,
        };
        let refund = async |request| remote.payments().refund_part(request).await;
        let answer = remote.call("RefundPart", message, refund).await;
        let answer = answer.map_err(|failure| failure.advise_retry(&format!("--id {id}")))?;
        screen.list(&[RefundView::from(answer.refund.unwrap_or_default())]);
        screen.suggest(&format!("tercet payment get {}", self.payment_id));
        Ok(())
    }
}

async fn get(remote: &Remote, payment_id: Uuid) -> Result<pb::Payment, Failure> {
    let message = pb::GetPaymentRequest {
        payment_id: payment_id.to_string(),
    };
    let get = async |request| remote.payments().get_payment(request).await;
    let answer = remote.call("GetPayment", message, get).await?;
    Ok(answer.payment.unwrap_or_default())
}

/// Reopens a payment that was closed without money.
pub(super) async fn doubt(
    remote: &Remote,
    payment_id: Uuid,
    OperatorAction { reason, actor }: OperatorAction,
) -> Result<PaymentView, Failure> {
    let message = pb::DoubtPaymentRequest {
        payment_id: payment_id.to_string(),
        actor,
        reason,
    };
    let doubt = async |request| remote.payments().doubt_payment(request).await;
    let answer = remote.call("DoubtPayment", message, doubt).await?;
    Ok(answer.payment.unwrap_or_default().into())
}
