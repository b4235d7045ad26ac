//! The step that the check runs, and an invented saga that sends its commands.

use std::time::Duration;

use clap::{ArgGroup, Args};
use tercet_client::{ids, remote::Remote, service::Service};
use tercet_contracts::{
    command::command_id,
    inventory::v1 as inventory,
    payment::v1 as payment,
    saga::v1::{
        CommandAck, CommandContext, DecidedOutcome, Direction, ExecuteRequest, command_ack::State,
    },
};
use tercet_grpc_status::{code_name, decode};
use tercet_order_model::saga::place_order::{CHARGE_PAYMENT, RESERVE_STOCK};
use tokio::time::{Instant, sleep};
use tonic::Status;
use uuid::Uuid;

const ASK_EVERY: Duration = Duration::from_millis(100);
const HOLD: pbjson_types::Duration = pbjson_types::Duration {
    seconds: 600,
    nanos: 0,
};
/// One euro.
const AMOUNT: (i64, &str) = (100, "EUR");
/// No rule uses a higher one.
pub(super) const LAST_EPOCH: i64 = 3;

#[derive(Debug, Args)]
#[group(skip)]
#[command(group(ArgGroup::new("kind").required(true).args(["sku", "card", "name"])))]
pub(super) struct Arguments {
    /// It replaces inventory-service: reserve one unit of this SKU
    #[arg(long)]
    sku: Option<String>,
    /// It replaces payment-service: charge 1.00 EUR to this payment method
    #[arg(long, value_name = "PAYMENT_METHOD")]
    card: Option<String>,
    /// It serves the RPC Execute under this name, which is also in its topic's
    #[arg(long, requires_all = ["command", "undo"])]
    name: Option<String>,
    /// With --name: a command that does not wait for a person
    #[arg(long, value_name = "NAME", requires = "name")]
    command: Option<String>,
    /// With --name: its undo
    #[arg(long, value_name = "NAME", requires = "name")]
    undo: Option<String>,
    /// With --name: the payload of both [default: null]
    #[arg(long, value_name = "JSON", requires = "name", value_parser = json)]
    payload: Option<String>,
}

fn json(text: &str) -> Result<String, String> {
    let parsed = serde_json::from_str::<serde_json::Value>(text);
    parsed
        .map(|_| text.to_owned())
        .map_err(|error| format!("it is no JSON ({error}); a text needs double quotes"))
}

pub(super) enum Step {
    Reserve(String),
    Charge(String),
    Named {
        participant: String,
        command: String,
        undo: String,
        payload: String,
    },
}

impl From<Arguments> for Step {
    fn from(it: Arguments) -> Self {
        it.sku
            .map(Self::Reserve)
            .or(it.card.map(Self::Charge))
            .unwrap_or(Self::Named {
                participant: it.name.unwrap_or_default(),
                command: it.command.unwrap_or_default(),
                undo: it.undo.unwrap_or_default(),
                payload: it.payload.unwrap_or_else(|| "null".to_owned()),
            })
    }
}

impl Step {
    pub(super) fn participant(&self) -> &str {
        match self {
            Self::Reserve(_) => Service::Inventory.facts().name,
            Self::Charge(_) => Service::Payment.facts().name,
            Self::Named { participant, .. } => participant,
        }
    }

    fn name(&self) -> &'static str {
        match self {
            Self::Reserve(_) => RESERVE_STOCK,
            Self::Charge(_) => CHARGE_PAYMENT,
            Self::Named { .. } => "check",
        }
    }
}

/// Makes an RPC, and takes the ack of its response.
macro_rules! ack {
    ($remote:ident.$client:ident.$method:ident, $message:expr) => {{
        let response = $remote.$client().$method($remote.request($message)).await?;
        response.into_inner().ack
    }};
}

/// What a command got.
pub(super) type Answer = Result<CommandAck, Status>;

/// A command, and its stored outcome.
#[derive(Clone)]
pub(super) struct Outcome {
    pub(super) command: CommandContext,
    pub(super) stored: DecidedOutcome,
}

pub(super) struct Saga<'a> {
    remote: &'a Remote,
    step: &'a Step,
    wait: Duration,
    /// Of the saga, its subject, and what its step creates.
    ids: [Uuid; 3],
    pub(super) outcomes: Vec<Outcome>,
}

impl<'a> Saga<'a> {
    pub(super) fn new(remote: &'a Remote, step: &'a Step, wait: Duration) -> Self {
        Self {
            remote,
            step,
            wait,
            ids: [(); 3].map(|()| ids::fresh()),
            outcomes: Vec::new(),
        }
    }

    pub(super) fn context(&self, direction: Direction, epoch: i64) -> CommandContext {
        let ([saga_id, ..], step) = (self.ids, self.step.name());
        CommandContext {
            saga_id: saga_id.to_string(),
            command_id: command_id(saga_id, step, direction),
            step: step.to_owned(),
            direction: direction.into(),
            epoch,
        }
    }

    pub(super) async fn send(&self, direction: Direction, epoch: i64) -> Answer {
        self.send_as(direction, self.context(direction, epoch))
            .await
    }

    /// Makes the RPC of `direction`, whatever the context says.
    pub(super) async fn send_as(&self, direction: Direction, context: CommandContext) -> Answer {
        let (remote, context, is_undo) =
            (self.remote, Some(context), direction == Direction::Backward);
        let [_, order_id, id] = self.ids.map(|it| it.to_string());
        let (amount_minor, currency) = (AMOUNT.0, AMOUNT.1.to_owned());
        let ack = match self.step {
            Step::Reserve(_) if is_undo => {
                let message = inventory::ReleaseReservationRequest {
                    context,
                    reservation_id: id,
                    order_id,
                };
                ack!(remote.stock.release_reservation, message)
            }
            Step::Reserve(sku) => {
                let lines = one_unit(sku);
                let message = inventory::ReserveStockRequest {
                    context,
                    reservation_id: id,
                    order_id,
                    lines,
                    hold_ttl: Some(HOLD),
                };
                ack!(remote.stock.reserve_stock, message)
            }
            Step::Charge(_) if is_undo => {
                let message = payment::RefundPaymentRequest {
                    context,
                    payment_id: id,
                    order_id,
                    amount_minor,
                    currency,
                };
                ack!(remote.payments.refund_payment, message)
            }
            Step::Charge(card) => {
                let message = payment::ChargePaymentRequest {
                    context,
                    payment_id: id,
                    order_id,
                    amount_minor,
                    currency,
                    payment_method: card.clone(),
                };
                ack!(remote.payments.charge_payment, message)
            }
            Step::Named {
                command,
                undo,
                payload,
                ..
            } => {
                let (name, payload) = (
                    if is_undo { undo } else { command }.clone(),
                    payload.clone(),
                );
                let message = ExecuteRequest {
                    context,
                    name,
                    subject_id: order_id,
                    payload,
                };
                ack!(remote.participant.execute, message)
            }
        };
        Ok(ack.unwrap_or_default())
    }

    /// Repeats a command that was accepted, until its ack has the outcome. That must never change.
    pub(super) async fn decided(&mut self, direction: Direction, epoch: i64) -> Result<(), String> {
        let (command, deadline) = (self.context(direction, epoch), Instant::now() + self.wait);
        let stored = loop {
            match self.send(direction, epoch).await {
                Ok(ack) if ack.state() == State::Decided => {
                    break ack.decided.ok_or("STATE_DECIDED has no outcome")?;
                }
                Ok(ack) if ack.state() == State::InProgress && Instant::now() < deadline => {
                    sleep(ASK_EVERY).await;
                }
                Ok(ack) if ack.state() == State::InProgress => {
                    return Err(format!("no outcome within {:?}; see --wait", self.wait));
                }
                other => return Err(format!("a repeated command got {}", describe(&other))),
            }
        };
        match self
            .outcomes
            .iter()
            .find(|it| it.command.command_id == command.command_id)
        {
            Some(first) if first.stored != stored => {
                return Err("a repeated command got another outcome".to_owned());
            }
            Some(_) => {}
            None => self.outcomes.push(Outcome { command, stored }),
        }
        Ok(())
    }

    /// Leaves nothing reserved or charged, whatever a rule has sent.
    pub(super) async fn undo(&mut self) -> Result<(), String> {
        let answer = self.send(Direction::Backward, LAST_EPOCH).await;
        if answer.is_err() {
            return Err(format!("the undo got {}", describe(&answer)));
        }
        self.decided(Direction::Backward, LAST_EPOCH).await
    }
}

fn one_unit(sku: &str) -> Vec<inventory::StockLine> {
    let sku = sku.to_owned();
    vec![inventory::StockLine { sku, quantity: 1 }]
}

/// An ack's state, or an error's code, reason and message.
pub(super) fn describe(answer: &Answer) -> String {
    match answer {
        Ok(ack) => ack.state().as_str_name().to_owned(),
        Err(status) => format!(
            "{} {} ({})",
            code_name(status.code()),
            decode(status).reason,
            status.message()
        ),
    }
}
