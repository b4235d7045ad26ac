//! `tercet order`: waiting, claim, release, ship, return, replace, link.

use std::time::Duration;

use clap::{Args, Subcommand};
use tercet_client::{
    admin::AcceptRestored,
    after_sale::{
        LinkOptions, ParcelOptions, ReturnAmount, ReturnOptions, WaitingFilter,
        confirmed_replacement, is_return_completed, parse_units, replacement,
    },
    call,
    failure::Failure,
    references,
    remote::{Remote, required, with_operator},
    screen::Screen,
    send,
    view::{OrderView, ReturnView, WaitingOrderView, money},
};
use tercet_contracts::order::v1 as pb;
use tokio::time::{Instant, sleep};
use tonic::{Request, Response};

use super::{
    pages::{self, Limit},
    reconnect::{copy, key, reconnecting, with_key},
};

const POLL_EVERY: Duration = Duration::from_millis(100);
/// For this return, and before that for another one. A refund that is pending takes days.
const WAIT_MAX: Duration = Duration::from_secs(10);
const REMEDY: &str = "Replace it with something else, under a new key. Or refund the customer: with tercet order return, \
                      or with tercet payment refund if the goods were already taken back with --amount 0";

#[derive(Debug, Subcommand)]
pub enum AfterSale {
    /// List the orders that wait for the warehouse, the oldest first
    Waiting {
        #[command(flatten)]
        filter: WaitingFilter,
        #[command(flatten)]
        limit: Limit,
    },
    /// Take a confirmed order for packing, so that it cannot be cancelled, nor claimed by another --actor
    Claim {
        #[command(flatten)]
        target: Target,
        /// Claim it even if a dispute or a refund has withdrawn some of its money
        #[arg(long)]
        accept_withdrawn: bool,
    },
    /// Give a claim back
    Release(Target),
    /// Report a parcel, or that it has arrived
    #[command(after_help = "\
Examples:
  tercet order ship ORDER_ID                                  # all that is left
  tercet order ship ORDER_ID MUG-STONE=1 --tracking JD0146
  tercet order ship ORDER_ID --tracking JD0146 --delivered
  tercet order ship ORDER_ID --tracking JD0147 --extra        # a second box
  tercet order ship ORDER_ID --tracking JD0148 --replaces JD0146")]
    Ship {
        #[command(flatten)]
        target: Target,
        /// What is in the parcel; all that is left if not given
        #[arg(value_name = "SKU=QUANTITY", value_parser = parse_units)]
        lines: Vec<pb::Units>,
        #[command(flatten)]
        parcel: ParcelOptions,
    },
    /// Take units back: refund their share, and return their stock
    #[command(after_help = "\
Examples:
  tercet order return ORDER_ID MUG-STONE=1 --unsellable --reason \"arrived broken\"
  tercet order return ORDER_ID MUG-STONE=1 --amount 0 --replacement REPLACEMENT_ID

For an exchange, run tercet order replace first, because the new goods may be sold out.")]
    Return(Return),
    /// Send goods again for free: place a new order that takes stock and costs nothing
    #[command(after_help = "\
For an exchange, place the replacement first, then take the old goods back with --amount 0:
  tercet order replace ORDER_ID MUG-STONE=1
  tercet order return ORDER_ID MUG-STONE=1 --amount 0 --replacement REPLACEMENT_ID

It waits up to 45 seconds for the new order. Exit code 4 if that is cancelled, for example because the goods are
sold out. Exit code 5 if the result is unknown: repeat the command with the same --key.")]
    Replace {
        #[command(flatten)]
        target: Target,
        /// What to send; it may differ from what was ordered
        #[arg(required = true, value_name = "SKU=QUANTITY", value_parser = parse_units)]
        lines: Vec<pb::Units>,
        /// The idempotency key; created and printed if not given
        #[arg(long, value_name = "KEY")]
        key: Option<String>,
    },
    /// State which replacements an earlier return pays for. It moves no money
    #[command(after_help = "\
Examples:
  tercet order link ORDER_ID RETURN_ID REPLACEMENT_ID
  tercet order link ORDER_ID RETURN_ID FIRST_ID=34.00 SECOND_ID=19.00
  tercet order link ORDER_ID RETURN_ID --fee

tercet order get shows the ids. A new link replaces the return's former one.")]
    Link {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        link: LinkOptions,
    },
}

#[derive(Debug, Args)]
pub struct Target {
    /// The order's id, reference or short name
    #[arg(value_name = "ORDER_ID")]
    order_id: String,
    /// Why you do it, for the audit log
    #[arg(long)]
    reason: Option<String>,
    /// Who you are
    #[arg(long, env = "USER", default_value_t = tercet_client::settings::user_name())]
    actor: String,
    #[command(flatten)]
    restored: AcceptRestored,
}

#[derive(Debug, Args)]
pub struct Return {
    #[command(flatten)]
    target: Target,
    /// What comes back
    #[arg(value_name = "SKU=QUANTITY", value_parser = parse_units, required_unless_present = "refund_shipping")]
    lines: Vec<pb::Units>,
    #[command(flatten)]
    options: ReturnOptions,
    #[command(flatten)]
    amount: ReturnAmount,
    /// The idempotency key; created and printed if not given
    #[arg(long, value_name = "KEY")]
    key: Option<String>,
    /// Only show the amount
    #[arg(long)]
    dry_run: bool,
}

impl Target {
    fn signed<T>(&self, request: Request<T>) -> Request<T> {
        with_operator(
            request,
            &self.actor,
            self.reason.as_deref().unwrap_or_default(),
        )
    }
}

impl AfterSale {
    pub(super) fn order_id(&mut self) -> Option<&mut String> {
        self.target().map(|target| &mut target.order_id)
    }

    fn target(&mut self) -> Option<&mut Target> {
        match self {
            Self::Waiting { .. } => None,
            Self::Claim { target, .. }
            | Self::Release(target)
            | Self::Ship { target, .. }
            | Self::Return(Return { target, .. })
            | Self::Link { target, .. }
            | Self::Replace { target, .. } => Some(target),
        }
    }

    pub(super) async fn run(mut self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let of_target = self.target().map(|target| target.restored.apply(remote));
        let remote = of_target.as_ref().unwrap_or(remote);
        let order = match self {
            Self::Return(it) => return it.run(remote, screen).await,
            Self::Replace { target, lines, key } => {
                return replace(remote, screen, &target, lines, key).await;
            }
            Self::Waiting { filter, limit } => {
                let page = async |size, token| filter.list(remote, size, token).await;
                return pages::collect::<_, WaitingOrderView>(limit, page)
                    .await
                    .map(|it| it.print(screen));
            }
            Self::Claim {
                target,
                accept_withdrawn,
            } => {
                let message = pb::ClaimOrderRequest {
                    order_id: target.order_id.clone(),
                    accept_withdrawn,
                    packer: target.actor.clone(),
                };
                let request = target.signed(remote.request(message));
                send!(remote, order_service.claim_order, request)
                    .await?
                    .order
            }
            Self::Link { target, link } => {
                let message = link.request(remote, &target.order_id).await?;
                let request = target.signed(remote.request(message));
                send!(remote, order_service.link_return, request)
                    .await?
                    .order
            }
            Self::Release(target) => {
                let message = pb::ReleaseClaimRequest {
                    order_id: target.order_id.clone(),
                    packer: target.actor.clone(),
                };
                let request = target.signed(remote.request(message));
                send!(remote, order_service.release_claim, request)
                    .await?
                    .order
            }
            Self::Ship {
                target,
                lines,
                parcel,
            } => {
                let request =
                    target.signed(remote.request(parcel.request(target.order_id.clone(), lines)));
                let answer = remote.order_service().report_shipment(request).await;
                let answer = answer.map_err(|it| remote.failure("ReportShipment", &it))?;
                if answer.metadata().contains_key("idempotent-replayed") {
                    screen.message(
                        "nothing changed: the parcel has this state or a later one; another parcel needs its own --tracking",
                    );
                }
                answer.into_inner().order
            }
        };
        screen.one(&OrderView::of(order)?, OrderView::draw);
        Ok(())
    }
}

async fn replace(
    remote: &Remote,
    screen: &Screen,
    target: &Target,
    lines: Vec<pb::Units>,
    given_key: Option<String>,
) -> Result<(), Failure> {
    let original = OrderView::fetch(remote, target.order_id.clone()).await?;
    let key = key(given_key, screen);
    let request = target.signed(remote.keyed(replacement(&original, lines), &key)?);
    let place = || async { remote.order_service().place_order(copy(&request)).await };
    let answer = reconnecting(place).await;
    let placed = answer
        .map(Response::into_inner)
        .map_err(|status| remote.failure("PlaceOrder", &status));
    let order = confirmed_replacement(remote, placed, REMEDY).await;
    screen.one(&order.map_err(|it| with_key(it, &key))?, OrderView::draw);
    Ok(())
}

impl Return {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let mut message = self
            .options
            .request(self.target.order_id.clone(), self.lines);
        let replacement = &mut message.replacement_order_id;
        *replacement = references::replacement_id(remote, &message.order_id, replacement).await?;
        message.amount_minor = self.amount.minor(remote, &self.target.order_id).await?;
        if self.dry_run {
            message.validate_only = true;
            let answer = call!(remote, order_service.return_lines, message).await?;
            let planned = ReturnView::from(required(answer.order_return, "return")?);
            let currency = required(answer.order, "order")?.currency;
            screen.one(&planned, |planned, _| draw_quote(planned, &currency));
            return Ok(());
        }
        let key = key(self.key, screen);
        let request = self.target.signed(remote.keyed(message, &key)?);
        let (order, taken) = take_back(remote, &request)
            .await
            .map_err(|it| with_key(it, &key))?;
        is_return_completed(&taken)
            .map_err(|failure| failure.advise(format!("tercet why {}", order.order_id)))?;
        screen.one(&order, OrderView::draw);
        if taken.is_pending() {
            screen.suggest(&format!("tercet why {}", order.order_id));
        }
        Ok(())
    }
}

fn draw_quote(planned: &ReturnView, currency: &str) -> String {
    let content = planned.content();
    let amount = money(planned.amount_minor, currency);
    if planned.share_minor > planned.amount_minor {
        let share = money(planned.share_minor, currency);
        format!("{content}: would refund {amount}; the share is {share}")
    } else {
        format!("{content}: the share is {amount}")
    }
}

/// Repeats the call until the return has ended, or for [`WAIT_MAX`].
pub(super) async fn take_back(
    remote: &Remote,
    request: &Request<pb::ReturnLinesRequest>,
) -> Result<(OrderView, ReturnView), Failure> {
    let began = Instant::now();
    loop {
        let send = || async { remote.order_service().return_lines(copy(request)).await };
        let (answer, may_wait) = (reconnecting(send).await, began.elapsed() < WAIT_MAX);
        match answer.map_err(|it| remote.failure("ReturnLines", &it)) {
            Err(failure) if may_wait && failure.has_reason("RETURN_IN_PROGRESS") => {}
            answer => {
                let answer = answer?.into_inner();
                let taken = ReturnView::from(required(answer.order_return, "return")?);
                if !(may_wait && taken.is_pending()) {
                    return Ok((OrderView::of(answer.order)?, taken));
                }
            }
        }
        sleep(POLL_EVERY).await;
    }
}
