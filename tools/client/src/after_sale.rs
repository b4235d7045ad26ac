//! The options for parcels, returns and replacements, which the command and the console share.

use std::time::Duration;

use clap::Args;
use tercet_contracts::order::v1::{self as pb, shipment::State};
use tokio::time::{Instant, sleep};

use crate::{
    amount, call,
    failure::{Exit, Failure},
    references,
    remote::Remote,
    view::{CancelView, OrderView, ReturnView},
};

/// Longer than the default budget for reserving stock, and shorter than the minute after which proxies end a request.
const REPLACEMENT_WAIT: Duration = Duration::from_secs(45);
const POLL_EVERY: Duration = Duration::from_millis(200);

/// Reads `SKU=QUANTITY`, or a SKU alone as one unit.
pub fn parse_units(text: &str) -> Result<pb::Units, String> {
    let (sku, quantity) = text.split_once('=').unwrap_or((text, "1"));
    let (sku, quantity) = (sku.trim(), quantity.trim());
    if sku.is_empty() {
        return Err("there is no SKU before the =".to_owned());
    }
    let quantity = quantity
        .parse()
        .map_err(|_| format!("the quantity of {text:?} is not a whole number"))?;
    Ok(pb::Units {
        sku: sku.to_owned(),
        quantity,
    })
}

#[derive(Debug, Clone, Args)]
pub struct WaitingFilter {
    /// Those that are claimed, instead of those that are not
    #[arg(long)]
    claimed: bool,
    /// Also those from more than a week before the first claim
    #[arg(long)]
    include_old: bool,
}

impl WaitingFilter {
    /// The orders, and the next page's token.
    pub async fn list(
        &self,
        remote: &Remote,
        page_size: i32,
        page_token: String,
    ) -> Result<(Vec<pb::Order>, String), Failure> {
        let request = pb::ListWaitingOrdersRequest {
            page_size,
            page_token,
            claimed: self.claimed,
            include_old: self.include_old,
        };
        let page = call!(remote, order_service.list_waiting_orders, request).await?;
        Ok((page.orders, page.next_page_token))
    }
}

#[derive(Debug, Clone, Args)]
pub struct ParcelOptions {
    /// The parcel's tracking number. With it, a repeated report is always recognised
    #[arg(long, alias = "tracking-number", value_name = "NUMBER")]
    tracking: Option<String>,
    /// It has arrived; without a tracking number and lines, all parcels have
    #[arg(long)]
    delivered: bool,
    /// It could not be delivered
    #[arg(long, conflicts_with = "delivered")]
    undeliverable: bool,
    /// A further parcel that takes no open units, such as a second box
    #[arg(long, requires = "tracking")]
    extra: bool,
    /// The tracking number of the parcel that this one replaces: it got a new label, or is sent again
    #[arg(long, value_name = "NUMBER", requires = "tracking")]
    replaces: Option<String>,
}

impl ParcelOptions {
    pub fn request(self, order_id: String, lines: Vec<pb::Units>) -> pb::ReportShipmentRequest {
        let state = match (self.delivered, self.undeliverable) {
            (true, _) => State::Delivered,
            (_, true) => State::Undeliverable,
            _ => State::InTransit,
        };
        pb::ReportShipmentRequest {
            order_id,
            lines,
            tracking_number: self.tracking.unwrap_or_default(),
            state: state.into(),
            extra: self.extra,
            replaces_tracking_number: self.replaces.unwrap_or_default(),
        }
    }
}

#[derive(Debug, Clone, Args)]
pub struct ReturnOptions {
    /// The goods cannot be sold again, so the stock stays as it is
    #[arg(long)]
    unsellable: bool,
    /// Also refund the shipping costs
    #[arg(long)]
    refund_shipping: bool,
    /// Drop units that are not shipped. Otherwise shipped ones are taken first
    #[arg(long)]
    unshipped: bool,
    /// For an exchange: the replacement that the rest of the share pays for. Needs --amount
    #[arg(long, value_name = "ORDER_ID")]
    replacement: Option<String>,
}

impl ReturnOptions {
    pub fn request(&self, order_id: String, lines: Vec<pb::Units>) -> pb::ReturnLinesRequest {
        pb::ReturnLinesRequest {
            order_id,
            lines,
            unsellable: self.unsellable,
            refund_shipping: self.refund_shipping,
            unshipped: self.unshipped,
            replacement_order_id: self.replacement.clone().unwrap_or_default(),
            ..Default::default()
        }
    }
}

/// Not among the [`ReturnOptions`], because reading it needs the order's currency.
#[derive(Debug, Clone, Args)]
pub struct ReturnAmount {
    /// Refund this instead of the units' share, for example 4.50 or 0
    #[arg(long, value_name = "AMOUNT")]
    amount: Option<String>,
}

impl ReturnAmount {
    /// The request's `amount_minor`. Reads the order only if an amount is given.
    pub async fn minor(&self, remote: &Remote, order_id: &str) -> Result<Option<i64>, Failure> {
        let Some(text) = &self.amount else {
            return Ok(None);
        };
        let order = OrderView::fetch(remote, order_id.to_owned()).await?;
        Ok(Some(amount::parse(text, &order.currency)?.minor))
    }
}

#[derive(Debug, Args)]
pub struct LinkOptions {
    /// A return that has refunded less than its share
    #[arg(value_name = "RETURN_ID")]
    return_id: String,
    /// What it pays for. A single replacement without an amount gets all that the return keeps
    #[arg(value_name = "REPLACEMENT_ID[=AMOUNT]", required_unless_present_any = ["fee", "refunded"])]
    replacements: Vec<String>,
    /// What pays for no replacement is a fee
    #[arg(long, conflicts_with = "refunded")]
    fee: bool,
    /// What pays for no replacement is due to the customer, until tercet payment refund has sent it
    #[arg(long)]
    refunded: bool,
}

impl LinkOptions {
    pub async fn request(
        self,
        remote: &Remote,
        order_id: &str,
    ) -> Result<pb::LinkReturnRequest, Failure> {
        let order = OrderView::fetch(remote, order_id.to_owned()).await?;
        let mut replacements = Vec::new();
        for word in &self.replacements {
            let (id, typed) = word.split_once('=').unzip();
            let amount = typed.map(|text| amount::parse(text, &order.currency));
            let amount = amount.transpose()?;
            replacements.push(pb::PaidReplacement {
                order_id: references::replacement_id(remote, order_id, id.unwrap_or(word)).await?,
                amount_minor: amount.map(|it| it.minor),
            });
        }
        // A mistyped amount must not become a fee.
        let paid = replacements
            .iter()
            .try_fold(0, |sum, it| it.amount_minor?.checked_add(sum));
        let taken = order
            .returns
            .iter()
            .find(|it| it.return_id.eq_ignore_ascii_case(&self.return_id));
        if let Some((taken, paid)) = taken.zip(paid)
            && let rest @ 1.. = (taken.share_minor - taken.amount_minor).saturating_sub(paid)
            && !(self.fee || self.refunded)
        {
            let rest = crate::view::money(rest, &order.currency);
            return Err(
                Failure::usage(format!("{rest} of the return pay for no replacement")).advise(
                    "add --refunded if the customer gets that back, or --fee if the shop keeps it",
                ),
            );
        }
        Ok(pb::LinkReturnRequest {
            order_id: order_id.to_owned(),
            return_id: self.return_id,
            replacements,
            rest_refunded: self.refunded,
        })
    }
}

/// The request for a free order that replaces `original`. The service takes the customer and the reference from that.
pub fn replacement(original: &OrderView, lines: Vec<pb::Units>) -> pb::PlaceOrderRequest {
    let lines = lines.into_iter().map(|line| pb::OrderLine {
        sku: line.sku,
        quantity: line.quantity,
        ..Default::default()
    });
    pb::PlaceOrderRequest {
        replaces_order_id: original.order_id.clone(),
        currency: original.currency.clone(),
        lines: lines.collect(),
        ..Default::default()
    }
}

/// Takes the answer to a [`replacement`], and waits until that order is confirmed. If it is cancelled, the failure ends
/// with `remedy`. An unknown result is [`Exit::Unreachable`]: the same request with the same key finds it out.
pub async fn confirmed_replacement(
    remote: &Remote,
    placed: Result<pb::PlaceOrderResponse, Failure>,
    remedy: &str,
) -> Result<OrderView, Failure> {
    let id = OrderView::of(placed.map_err(unknown_unless_refused)?.order)?.order_id;
    let began = Instant::now();
    loop {
        let latest = match OrderView::fetch(remote, id.clone()).await {
            Ok(order) if is_replacement_confirmed(&order, remedy)? => return Ok(order),
            Ok(order) => order.stage,
            Err(failure) => failure.what,
        };
        if began.elapsed() >= REPLACEMENT_WAIT {
            let what = format!("the result of the replacement {id} is still unknown: {latest}");
            return Err(Failure::new(Exit::Unreachable, what));
        }
        sleep(POLL_EVERY).await;
    }
}

/// `false` while it is pending. If it is cancelled, the failure ends with `remedy`.
pub fn is_replacement_confirmed(order: &OrderView, remedy: &str) -> Result<bool, Failure> {
    if !order.has_ended() || order.order_state() == pb::order::State::Confirmed {
        return Ok(order.has_ended());
    }
    let why = order.cancel_reason.as_ref().map(CancelView::sentence);
    let (id, why) = (&order.order_id, why.unwrap_or_default());
    let what = format!("the replacement {id} was cancelled, and nothing is sent: {why}. {remedy}");
    Err(Failure::new(Exit::Refused, what))
}

/// `false` while it is pending. A refused return is a failure.
pub fn is_return_completed(taken: &ReturnView) -> Result<bool, Failure> {
    if taken.reason.is_empty() {
        return Ok(!taken.is_pending());
    }
    let what = format!(
        "the card processor refused the refund ({}); nothing was returned",
        taken.reason
    );
    Err(Failure::new(Exit::Refused, what))
}

/// A connection that breaks during a call gives [`Exit::Failed`], although the order may exist.
fn unknown_unless_refused(mut failure: Failure) -> Failure {
    if failure.is_outcome_unknown() || failure.has_reason("IDEMPOTENCY_KEY_IN_FLIGHT") {
        failure.exit = Exit::Unreachable;
        failure.what = format!(
            "it is unknown whether the replacement was placed: {}",
            failure.what
        );
    }
    failure
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replacement_without_an_answer_is_unknown() {
        for (exit, is_unknown) in [
            (Exit::Failed, true),
            (Exit::Unreachable, true),
            (Exit::Refused, false),
        ] {
            let failure = unknown_unless_refused(Failure::new(exit, "no")).advise_retry("--key k");
            assert_eq!(failure.what.contains("unknown"), is_unknown);
            assert_eq!(failure.advice.len(), usize::from(is_unknown));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn wait_for_a_replacement_ends_as_unknown_within_a_minute() {
        let unresponsive = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", unresponsive.local_addr().unwrap());
        let remote = Remote::new("order-service", &url, Duration::from_secs(1)).unwrap();
        let order = pb::Order {
            order_id: "new".to_owned(),
            ..Default::default()
        };
        let placed = pb::PlaceOrderResponse {
            order: Some(order),
            ..Default::default()
        };

        let began = Instant::now();
        let wait = Box::pin(confirmed_replacement(&remote, Ok(placed), ""));
        let ended = tokio::time::timeout(Duration::from_mins(1), wait).await;
        let failure = ended.unwrap().unwrap_err().advise_retry("--key k");
        assert!(began.elapsed() >= REPLACEMENT_WAIT);
        assert_eq!((failure.exit, failure.advice.len()), (Exit::Unreachable, 1));
        assert!(failure.what.contains("replacement new is still unknown"));
    }

    #[test]
    fn line_is_a_sku_and_a_quantity() {
        let parse = |text| parse_units(text).map(|it| format!("{} {}", it.quantity, it.sku));
        assert_eq!(parse("CUP=3").unwrap(), "3 CUP");
        assert_eq!(parse("CUP").unwrap(), "1 CUP");
        assert_eq!(
            parse("CUP=many").unwrap_err(),
            "the quantity of \"CUP=many\" is not a whole number"
        );
        assert!(parse("=3").is_err());
    }
}
