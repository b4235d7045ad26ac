//! `tercet payment`: list, get, refund, reopen, failed-refunds, repaid, disputes, check.

use std::time::Duration;

use clap::{Args, Subcommand};
use tercet_client::{
    admin::{AcceptRestored, DisputeFilter, PaymentFilter},
    amount, call,
    failure::{Exit, Failure},
    ids,
    remote::Remote,
    screen::Screen,
    settings::{Global, Output},
    view::{
        DisputeDetailsView, FailedRefundView, OrderView, PaymentDetails, PaymentView,
        ProcessorView, RefundView, WholePaymentView,
    },
};
use tercet_contracts::payment::v1::{self as pb, refund::State as RefundState};
use tercet_money::Money;
use tokio::time::Instant;
use uuid::Uuid;

use super::pages::{self, Limit};

const CHECK_WAIT: Duration = Duration::from_secs(30);
/// A refund that is pending takes days.
const REFUND_WAIT: Duration = Duration::from_secs(10);
const CHECK_POLL: Duration = Duration::from_millis(200);
/// A hint must not delay its error for long.
const HINT_TIMEOUT: Duration = Duration::from_secs(3);
const ID_OF_ORDER: &str = "tercet order get ORDER shows the id of an order's payment";

#[derive(Debug, Subcommand)]
pub enum Payment {
    /// List payments, the newest first
    List {
        #[command(flatten)]
        filter: PaymentFilter,
        #[command(flatten)]
        limit: Limit,
    },
    /// Show one payment: its money, a pending refund, and the card processor's errors and request ids
    #[command(alias = "show")]
    Get {
        /// The payment's id
        #[arg(value_parser = parse_id)]
        payment_id: Uuid,
    },
    /// Refund a part, or all that is left; the order stays as it is
    #[command(after_help = "\
Example:
  tercet payment refund PAYMENT_ID 6.80 --reason \"one cup was broken\"

It waits up to ten seconds for the result. Exit code 4 if the refund is refused or has failed.")]
    Refund(Refund),
    /// Reopen a payment that was closed without money: the card processor is queried again, and what it
    /// captured is refunded
    Reopen {
        /// The payment's id
        #[arg(value_parser = parse_id)]
        payment_id: Uuid,
        #[command(flatten)]
        action: OperatorAction,
    },
    /// List the payments whose customers are owed money, as after a refund that failed
    FailedRefunds(Limit),
    /// Record that you paid the money of a failed refund without the card processor
    #[command(after_help = "\
Example:
  tercet payment repaid PAYMENT_ID 36.80 --reason \"bank transfer 4711\"")]
    Repaid {
        /// The payment's id
        #[arg(value_parser = parse_id)]
        payment_id: Uuid,
        /// All that is owed, in the payment's currency: 36.80
        amount: String,
        /// The amount includes what a lost dispute has left unclear
        #[arg(long)]
        beyond_debt: bool,
        #[command(flatten)]
        action: OperatorAction,
        #[command(flatten)]
        restored: AcceptRestored,
    },
    /// List disputes and the money that they have moved, the newest first
    Disputes {
        #[command(flatten)]
        filter: DisputeFilter,
        #[command(flatten)]
        limit: Limit,
    },
    /// Read a payment's refunds and disputes at the card processor again, and correct the ledger; moves no money
    Check {
        /// The payment's id
        #[arg(value_parser = parse_id)]
        payment_id: Uuid,
    },
}

#[derive(Debug, Args)]
pub struct Refund {
    /// The payment's id
    #[arg(value_parser = parse_id)]
    payment_id: Uuid,
    /// How much, in the payment's currency: 6.80
    amount: String,
    #[command(flatten)]
    action: OperatorAction,
    /// The refund's id; sent again, it has no second effect and shows the refund's state. Created and printed
    /// if not given
    #[arg(long, value_name = "UUID")]
    id: Option<Uuid>,
    /// Refund more than is owed, although the payment has or had a debt
    #[arg(long)]
    beyond_debt: bool,
    #[command(flatten)]
    restored: AcceptRestored,
}

/// Stored with what an operator does.
#[derive(Debug, Args)]
pub struct OperatorAction {
    /// Why you do it
    #[arg(long)]
    pub(super) reason: String,
    /// Who you are
    #[arg(long, env = "USER", default_value_t = tercet_client::settings::user_name())]
    pub(super) actor: String,
}

impl Payment {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let id = self.payment_id();
        match (self.send(global, screen).await, id) {
            (Err(mut failure), Some(id)) if failure.has_reason("PAYMENT_NOT_FOUND") => {
                let hint = hint_for_order(global, id).await;
                failure
                    .advice
                    .insert(0, hint.unwrap_or_else(|| ID_OF_ORDER.to_owned()));
                Err(failure)
            }
            (result, _) => result,
        }
    }

    fn payment_id(&self) -> Option<Uuid> {
        match self {
            Self::Get { payment_id }
            | Self::Check { payment_id }
            | Self::Reopen { payment_id, .. }
            | Self::Repaid { payment_id, .. }
            | Self::Refund(Refund { payment_id, .. }) => Some(*payment_id),
            Self::List { .. } | Self::FailedRefunds(_) | Self::Disputes { .. } => None,
        }
    }

    async fn send(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::payment(global)?;
        let payment = match self {
            Self::List { filter, limit } => return list(&remote, screen, &filter, limit).await,
            Self::Get { payment_id } => return show(&remote, screen, payment_id).await,
            Self::FailedRefunds(limit) => return failed_refunds(&remote, screen, limit).await,
            Self::Disputes { filter, limit } => {
                return disputes(&remote, screen, &filter, limit).await;
            }
            Self::Check { payment_id } => return check(&remote, screen, payment_id).await,
            Self::Repaid {
                payment_id,
                amount,
                beyond_debt,
                action,
                restored,
            } => {
                repaid(
                    &restored.apply(&remote),
                    payment_id,
                    &amount,
                    beyond_debt,
                    action,
                )
                .await?
            }
            Self::Refund(refund) => return refund.run(&remote, screen).await,
            Self::Reopen { payment_id, action } => reopen(&remote, payment_id, action).await?,
        };
        screen.list(&[payment]);
        Ok(())
    }
}

impl Refund {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let remote = &self.restored.apply(remote);
        let amount = parse_amount(remote, self.payment_id, &self.amount).await?;
        let id = self.id.unwrap_or_else(ids::fresh);
        screen.note(&format!("refund: {id}"));
        let message = pb::RefundPartRequest {
            refund_id: id.to_string(),
            payment_id: self.payment_id.to_string(),
            amount_minor: amount.minor,
            currency: amount.currency.to_string(),
            actor: self.action.actor,
            reason: self.action.reason,
            beyond_debt: self.beyond_debt,
        };
        let began = Instant::now();
        let refund = loop {
            let answer = call!(remote, payment_service.refund_part, message.clone()).await;
            let answer = answer.map_err(|failure| failure.advise_retry(&format!("--id {id}")))?;
            let refund = answer.refund.unwrap_or_default();
            if refund.state() != RefundState::Open || began.elapsed() >= REFUND_WAIT {
                break refund;
            }
            tokio::time::sleep(CHECK_POLL).await;
        };
        let has_failed = matches!(refund.state(), RefundState::Refused | RefundState::Failed);
        let refund = RefundView::from(refund);
        screen.list(std::slice::from_ref(&refund));
        let next = format!("tercet payment get {}", self.payment_id);
        if has_failed {
            let what = format!("the refund has ended as {}", refund.state);
            return Err(Failure::new(Exit::Refused, what).advise(next));
        }
        screen.suggest(&next);
        Ok(())
    }
}

fn parse_id(text: &str) -> Result<Uuid, String> {
    text.trim()
        .parse()
        .map_err(|_| format!("a payment's id is a UUID; {ID_OF_ORDER}"))
}

/// Names the payment of the order that has this id, if order-service answers and has one.
async fn hint_for_order(global: &Global, id: Uuid) -> Option<String> {
    let remote = Remote::order(global).ok()?;
    let order = OrderView::fetch(&remote, id.to_string());
    let order = tokio::time::timeout(HINT_TIMEOUT, order).await.ok()?.ok()?;
    Some(format!(
        "that is the id of an order, whose payment has the id {}",
        order.payment_id
    ))
}

async fn get(remote: &Remote, payment_id: Uuid) -> Result<PaymentDetails, Failure> {
    let message = pb::GetPaymentRequest {
        payment_id: payment_id.to_string(),
    };
    Ok(call!(remote, payment_service.get_payment, message)
        .await?
        .into())
}

/// In the payment's currency.
async fn parse_amount(remote: &Remote, payment_id: Uuid, text: &str) -> Result<Money, Failure> {
    amount::parse(text, &get(remote, payment_id).await?.payment.currency)
}

async fn show(remote: &Remote, screen: &Screen, payment_id: Uuid) -> Result<(), Failure> {
    let details = get(remote, payment_id).await?;
    // The role `service` may read only the first part.
    let processor = processor_details(remote, payment_id).await;
    if let Err(failure) = &processor {
        let warning = format!(
            "pending refunds and the amounts of disputes are not shown: {}",
            failure.what
        );
        screen.message(&screen.message_style().warn(&warning));
    }
    let details = WholePaymentView::new(details, processor.ok());
    screen.list(std::slice::from_ref(&details));
    if screen.output() == Output::Table {
        screen.data(&format!("\n{}", details.draw_rest(screen.style())));
    }
    Ok(())
}

async fn processor_details(remote: &Remote, payment_id: Uuid) -> Result<ProcessorView, Failure> {
    let message = pb::GetProcessorDetailsRequest {
        payment_id: payment_id.to_string(),
    };
    let details = call!(remote, payment_admin_service.get_processor_details, message);
    Ok(details.await?.into())
}

/// Waits for the check, and shows the payment after it.
async fn check(remote: &Remote, screen: &Screen, payment_id: Uuid) -> Result<(), Failure> {
    let message = pb::CheckPaymentRequest {
        payment_id: payment_id.to_string(),
    };
    let answer = call!(remote, payment_admin_service.check_payment, message).await?;
    if !answer.is_queued {
        screen.message("nothing was captured, so there are no refunds or disputes to check");
    }
    let done = async {
        while processor_details(remote, payment_id).await?.is_check_queued {
            tokio::time::sleep(CHECK_POLL).await;
        }
        Ok::<_, Failure>(())
    };
    let late = "the check has not succeeded yet, and payment-service keeps retrying it; \
                `tercet doctor` shows whether the card processor answers";
    let done = tokio::time::timeout(CHECK_WAIT, done).await;
    done.map_err(|_| Failure::new(Exit::Failed, late))??;
    show(remote, screen, payment_id).await
}

async fn disputes(
    remote: &Remote,
    screen: &Screen,
    filter: &DisputeFilter,
    limit: Limit,
) -> Result<(), Failure> {
    let disputes = pages::collect::<_, DisputeDetailsView>(limit, async |size, token| {
        let page = call!(
            remote,
            payment_admin_service.list_disputes,
            filter.request(size, token)
        )
        .await?;
        Ok((page.disputes, page.next_page_token))
    });
    disputes.await?.print(screen);
    Ok(())
}

async fn list(
    remote: &Remote,
    screen: &Screen,
    filter: &PaymentFilter,
    limit: Limit,
) -> Result<(), Failure> {
    let payments = pages::collect::<_, PaymentView>(limit, async |size, token| {
        let page = call!(
            remote,
            payment_service.list_payments,
            filter.request(size, token)
        )
        .await?;
        Ok((page.payments, page.next_page_token))
    });
    payments.await?.print(screen);
    Ok(())
}

async fn failed_refunds(remote: &Remote, screen: &Screen, limit: Limit) -> Result<(), Failure> {
    let failed = pages::collect::<_, FailedRefundView>(limit, async |page_size, page_token| {
        let message = pb::ListFailedRefundsRequest {
            page_size,
            page_token,
        };
        let page = call!(remote, payment_service.list_failed_refunds, message).await?;
        Ok((page.payments, page.next_page_token))
    })
    .await?;
    failed.print(screen);
    Ok(())
}

async fn repaid(
    remote: &Remote,
    payment_id: Uuid,
    amount: &str,
    beyond_debt: bool,
    OperatorAction { reason, actor }: OperatorAction,
) -> Result<PaymentView, Failure> {
    let amount = parse_amount(remote, payment_id, amount).await?;
    let message = pb::RecordRepaymentRequest {
        payment_id: payment_id.to_string(),
        amount_minor: amount.minor,
        currency: amount.currency.to_string(),
        actor,
        reason,
        beyond_debt,
    };
    let answer = call!(remote, payment_service.record_repayment, message).await?;
    Ok(answer.payment.unwrap_or_default().into())
}

/// Reopens a payment that was closed without money.
pub(super) async fn reopen(
    remote: &Remote,
    payment_id: Uuid,
    OperatorAction { reason, actor }: OperatorAction,
) -> Result<PaymentView, Failure> {
    let message = pb::DoubtPaymentRequest {
        payment_id: payment_id.to_string(),
        actor,
        reason,
    };
    let answer = call!(remote, payment_service.doubt_payment, message).await?;
    Ok(answer.payment.unwrap_or_default().into())
}
