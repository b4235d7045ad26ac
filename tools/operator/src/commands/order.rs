//! `tercet order`: place, get, list, watch, cancel.

use std::time::Duration;

use clap::{Args, Subcommand};
use tercet_client::{
    admin::{AcceptRestored, OrderFilter},
    after_sale::{is_return_completed, parse_units},
    amount, call,
    failure::{Exit, Failure},
    references,
    remote::{Remote, with_operator},
    screen::{Screen, TextStyle},
    settings::Global,
    settings::parse_name,
    view::{CancelView, OrderView, money},
    write_off::WriteOff,
};
use tercet_contracts::order::v1::{self as pb, OrderLine, PlaceOrderRequest, Units, order::State};
use tokio::time::{Instant, sleep};
use tokio_stream::StreamExt as _;

use crate::commands::{
    after_sale::{AfterSale, take_back},
    history,
    pages::{self, Limit},
    reconnect::{copy, key, reconnecting, with_key},
};

const RECONNECT_EVERY: Duration = Duration::from_millis(200);
/// Without news for this long, `--watch` gives up.
const RECONNECT_MAX: Duration = Duration::from_mins(1);

#[derive(Debug, Subcommand)]
pub enum Order {
    /// Place an order; a key makes the call safe to repeat
    #[command(after_help = "\
Example:
  tercet order place --customer ada --watch TEA-GREEN-100G=2 MUG-STONE=1")]
    Place(Place),
    /// Show one order
    #[command(alias = "show")]
    Get(OrderId),
    /// List orders, the newest first
    List(List),
    /// Follow one order until it has finished; exit code 4 if it has failed, or its cancel was refused
    Watch(OrderId),
    /// Cancel an order; if it is confirmed, its money is refunded and its stock returned
    Cancel(Cancel),
    #[command(flatten)]
    AfterSale(AfterSale),
    /// Show the events of all three services for one order
    History(OrderId),
    /// Delete the history of all orders, and build it again from the topics
    RebuildHistory(history::Rebuild),
}

#[derive(Debug, Args)]
pub struct Place {
    /// What to order and how many of each
    #[arg(required = true, value_name = "SKU=QUANTITY", value_parser = parse_units)]
    lines: Vec<Units>,
    /// The customer
    #[arg(long, value_name = "ID", value_parser = parse_name)]
    customer: String,
    /// The currency of the products (ISO-4217)
    #[arg(long, default_value = "EUR")]
    currency: String,
    /// The card processor's token for the card, never a card number; `cus_…:pm_…` for a saved card
    #[arg(long, value_name = "TOKEN", default_value = "pm_card_visa")]
    card: String,
    /// Hold the money first, and wait for 3-D Secure if the bank asks for it
    #[arg(long)]
    customer_present: bool,
    /// Refuse the order unless this is its total, for example 19.00
    #[arg(long, value_name = "AMOUNT")]
    expect_total: Option<String>,
    /// The shop's own number of the order
    #[arg(long, value_name = "TEXT", value_parser = parse_name)]
    reference: Option<String>,
    /// The idempotency key; created and printed if not given
    #[arg(long, value_name = "KEY", conflicts_with = "dry_run")]
    key: Option<String>,
    /// Only check the order and show its price: nothing is saved
    #[arg(long)]
    dry_run: bool,
    /// Follow the order until it has finished; exit code 4 unless it is confirmed
    #[arg(long, conflicts_with = "dry_run")]
    watch: bool,
}

#[derive(Debug, Args)]
pub struct OrderId {
    /// The order's id, reference or short name
    #[arg(value_name = "ORDER_ID")]
    order_id: String,
}

#[derive(Debug, Args)]
pub struct List {
    #[command(flatten)]
    filter: OrderFilter,
    #[command(flatten)]
    limit: Limit,
}

#[derive(Debug, Args)]
pub struct Cancel {
    /// The order's id, reference or short name
    #[arg(value_name = "ORDER_ID")]
    order_id: String,
    /// Units that cannot be sold again; a return takes them first, so they are not restocked
    #[arg(long, value_name = "SKU=QUANTITY", value_parser = parse_units)]
    unsellable: Vec<Units>,
    /// Why an operator does it; with it or with an operator's credential, the cancellation is recorded as an operator's
    #[arg(long)]
    reason: Option<String>,
    /// Who you are
    #[arg(long, env = "USER", default_value_t = tercet_client::settings::user_name())]
    actor: String,
    #[command(flatten)]
    restored: AcceptRestored,
    /// The idempotency key; created and printed if not given
    #[arg(long, value_name = "KEY")]
    key: Option<String>,
    /// Follow the order until it has finished; exit code 4 unless it is cancelled
    #[arg(long)]
    watch: bool,
}

impl Order {
    fn order_id(&mut self) -> Option<&mut String> {
        match self {
            Self::Get(it) | Self::Watch(it) | Self::History(it) => Some(&mut it.order_id),
            Self::Cancel(it) => Some(&mut it.order_id),
            Self::AfterSale(command) => command.order_id(),
            Self::Place(_) | Self::List(_) | Self::RebuildHistory(_) => None,
        }
    }

    pub async fn run(mut self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::order(global)?;
        if let Some(id) = self.order_id() {
            *id = references::order_id(&remote, id).await?;
        }
        let id = self.order_id().cloned();
        let result = match self {
            Self::Place(args) => args.run(&remote, screen).await,
            Self::Get(OrderId { order_id }) => get(&remote, screen, order_id).await,
            Self::List(args) => args.run(&remote, screen).await,
            Self::Watch(OrderId { order_id }) => {
                let ended = watch(&remote, screen, &order_id).await;
                ended.and_then(|order| check_end(&order, requested_state(&order)))
            }
            Self::History(OrderId { order_id }) => history::show(&remote, screen, order_id).await,
            Self::RebuildHistory(args) => args.run(&remote, screen).await,
            Self::Cancel(args) => args.run(&remote, screen).await,
            Self::AfterSale(command) => command.run(&remote, screen).await,
        };
        result.map_err(|failure| match id {
            Some(id) if failure.has_reason("ORDER_NOT_FOUND") => advise_why(failure, &id),
            _ => failure,
        })
    }
}

/// For an id that was not found, and may be of another kind than the command takes.
pub(super) fn advise_why(mut failure: Failure, id: &str) -> Failure {
    let advice = format!(
        "if it is another kind of id, such as a payment's, tercet why {id} finds its order"
    );
    failure.advice.insert(0, advice);
    failure
}

impl Place {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let lines = self.lines.into_iter().map(|line| OrderLine {
            sku: line.sku,
            quantity: line.quantity,
            ..Default::default()
        });
        let expected = self
            .expect_total
            .map(|typed| amount::parse(&typed, &self.currency).map(|total| total.minor));
        let message = PlaceOrderRequest {
            customer_id: self.customer,
            currency: self.currency.trim().to_uppercase(),
            payment_method: self.card,
            lines: lines.collect(),
            validate_only: self.dry_run,
            customer_present: self.customer_present,
            expected_total_minor: expected.transpose()?,
            reference: self.reference.unwrap_or_default(),
            ..Default::default()
        };
        if self.dry_run {
            let answer = call!(remote, order_service.place_order, message).await?;
            let order = OrderView::of(answer.order)?;
            screen.one(&order, |order, _| {
                let total = money(order.total_minor, &order.currency);
                format!("{} would cost {total}", order.basket())
            });
            return Ok(());
        }
        let key = key(self.key, screen);
        let request = remote.keyed(message, &key)?;
        let place = || async { remote.order_service().place_order(copy(&request)).await };
        let answer = reconnecting(place).await;
        let answer = answer.map_err(|it| with_key(remote.failure("PlaceOrder", &it), &key))?;
        let order = OrderView::of(answer.into_inner().order)?;
        if self.watch {
            screen.note(&format!("order: {}", order.order_id));
            let watched = watch(remote, screen, &order.order_id).await;
            let ended = watched.map_err(|failure| with_key(failure, &key))?;
            return check_end(&ended, State::Confirmed);
        }
        screen.one(&order, OrderView::draw);
        screen.suggest(&format!("tercet order watch {}", order.order_id));
        Ok(())
    }
}

impl Cancel {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let remote = &self.restored.apply(remote);
        let key = key(self.key, screen);
        let order_id = self.order_id.clone();
        let has_write_off = !self.unsellable.is_empty();
        if has_write_off {
            let order = OrderView::fetch(remote, order_id.clone()).await?;
            let first = WriteOff::new(&order, self.unsellable)?;
            let reason = self.reason.as_deref().unwrap_or_default();
            let request = with_operator(
                remote.keyed(first.request, &first.key)?,
                &self.actor,
                reason,
            );
            let answer = take_back(remote, &request).await;
            WriteOff::check(answer.and_then(|(_, taken)| is_return_completed(&taken)))?;
        }
        let explain = |failure| {
            if has_write_off {
                WriteOff::stays(failure)
            } else {
                failure
            }
        };
        let mut request = remote.keyed(pb::CancelOrderRequest { order_id }, &key)?;
        if self.reason.is_some() || self.restored.accept_restored {
            let reason = self.reason.as_deref().unwrap_or_default();
            request = with_operator(request, &self.actor, reason);
        }
        let cancel = || async { remote.order_service().cancel_order(copy(&request)).await };
        let answer = reconnecting(cancel).await;
        let answer =
            answer.map_err(|it| explain(with_key(remote.failure("CancelOrder", &it), &key)))?;
        let order = OrderView::of(answer.into_inner().order)?;
        if self.watch {
            let ended = watch(remote, screen, &self.order_id).await?;
            return check_end(&ended, State::Cancelled).map_err(explain);
        }
        screen.one(&order, OrderView::draw_short);
        if !order.has_ended() {
            screen.suggest(&format!("tercet order watch {}", order.order_id));
        }
        Ok(())
    }
}

impl List {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let orders = pages::collect::<_, OrderView>(self.limit, async |page_size, page_token| {
            self.filter.list(remote, page_size, page_token).await
        })
        .await?;
        orders.print(screen);
        Ok(())
    }
}

async fn get(remote: &Remote, screen: &Screen, order_id: String) -> Result<(), Failure> {
    let found = OrderView::fetch(remote, order_id).await;
    let found = found.map_err(|failure| failure.advise("tercet order list"))?;
    screen.one(&found, OrderView::draw);
    screen.suggest(&format!("tercet saga show {}", found.latest_saga_id()));
    Ok(())
}

/// What the latest request for the order has asked for.
fn requested_state(order: &OrderView) -> State {
    let reason = order.cancel_reason.as_ref();
    let was_asked = reason.is_some_and(|why| why.reason.starts_with("CANCELLED_BY_"));
    if was_asked || !order.cancel_saga_id.is_empty() {
        State::Cancelled
    } else {
        State::Confirmed
    }
}

/// A script must not take a declined order for a paid one, nor a refused cancel for a refund.
fn check_end(order: &OrderView, requested: State) -> Result<(), Failure> {
    if order.order_state() == requested {
        return Ok(());
    }
    let what = match &order.cancel_reason {
        Some(why) => format!("the order was cancelled: {}", why.sentence()),
        None => format!(
            "the cancel was refused, and the order stays CONFIRMED: {}",
            order.stage
        ),
    };
    Err(Failure::new(Exit::Refused, what).advise(format!("tercet why {}", order.order_id)))
}

/// Follows the order until it has finished, also while order-service is restarted.
async fn watch(remote: &Remote, screen: &Screen, order_id: &str) -> Result<OrderView, Failure> {
    let (mut last, mut give_up_at) = (None, Instant::now() + RECONNECT_MAX);
    loop {
        let followed = follow(remote, screen, order_id, &mut last, &mut give_up_at).await;
        match &last {
            Some(order) if OrderView::has_ended(order) => {
                screen.suggest(&format!("tercet saga show {}", order.latest_saga_id()));
                return Ok(order.clone());
            }
            None => followed.map_err(|failure| failure.advise("tercet order list"))?,
            Some(_) => {}
        }
        if Instant::now() >= give_up_at {
            let what = "the order cannot be followed any more; it continues";
            let advice = format!("tercet order watch {order_id}");
            return Err(Failure::new(Exit::Unreachable, what).advise(advice));
        }
        sleep(RECONNECT_EVERY).await;
    }
}

/// One stream. It ends when the order has finished, at the server's limit, or when the connection breaks.
async fn follow(
    remote: &Remote,
    screen: &Screen,
    order_id: &str,
    last: &mut Option<OrderView>,
    give_up_at: &mut Instant,
) -> Result<(), Failure> {
    let order_id = order_id.to_owned();
    // Without a deadline: an order may wait minutes for a bank, and the server limits the stream.
    let request = remote.stream_request(pb::WatchOrderRequest { order_id });
    let open = || async { remote.order_service().watch_order(copy(&request)).await };
    let answer = reconnecting(open).await;
    let failure = |status| remote.failure("WatchOrder", &status);
    let mut changes = answer.map_err(failure)?.into_inner();
    while let Some(change) = changes.next().await {
        let order = OrderView::of(change.map_err(failure)?.order)?;
        if last.as_ref() != Some(&order) {
            screen.next(&order, draw_change);
        }
        (*last, *give_up_at) = (Some(order), Instant::now() + RECONNECT_MAX);
    }
    Ok(())
}

fn draw_change(order: &OrderView, style: TextStyle) -> String {
    let reason = order.cancel_reason.as_ref();
    let why = reason.map_or_else(|| order.stage.clone(), CancelView::sentence);
    let padding = " ".repeat(10_usize.saturating_sub(order.state.len()));
    let line = format!("{}{padding} {why}", order.state_in(style));
    line.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_without_an_answer_is_retried_under_its_key() {
        for exit in [Exit::Unreachable, Exit::Failed] {
            let failure = Failure::new(exit, "no answer").advise("send it again");
            assert_eq!(
                with_key(failure, "k-1").advice[0],
                "it may have taken effect: retry only with --key k-1"
            );
        }
        let refused = with_key(Failure::new(Exit::Refused, "no"), "k-1");
        assert!(refused.advice.is_empty());
    }
}
