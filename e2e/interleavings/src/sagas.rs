//! Runs the order's sagas with `tercet_saga::advance`, and translates their commands, replies and local steps.

use std::sync::OnceLock;

use anyhow::{Context as _, anyhow, ensure};
use serde_json::json;
use tercet_saga::{
    Definition, Direction, Effect, Input, Instance, Jitter, Saga, Timing, Transition,
};
use time::Duration;
use uuid::Uuid;

use crate::{
    network::{Answer, Command, Key, Message, PaymentCommand, Reply, StockCommand},
    order_service::{
        domain::{
            Change,
            OrderState::{Cancelled, Cancelling, Confirmed, Pending},
        },
        saga::{
            after_sale::returns::ReturnLines,
            cancel::CancelOrder,
            commands::{self, TABLE},
            data::{Local, Placing, Purchase, Returning},
            place::PlaceOrder,
            reply,
        },
    },
    rows::{Live, NOW, Shop},
    world::World,
};

/// After the first try's wait, and within every budget.
pub(crate) const EARLY: Duration = Duration::seconds(3);
/// After every budget and every limit of a sleep.
pub(crate) const LATE: Duration = Duration::DAY;

/// One of the order's sagas.
pub(crate) trait OrderSaga:
    Saga<Command = commands::Command, Local = Local, Reply = reply::Reply>
{
    const LIVE: fn(Instance<Self::Data>) -> Live;

    /// Each is built once: that takes longer than a transition.
    fn built(kind: &str) -> &'static OnceLock<Definition<Self>>;
}

impl World {
    pub(crate) fn start<S: OrderSaga>(
        &mut self,
        saga_id: Uuid,
        data: S::Data,
    ) -> anyhow::Result<()> {
        ensure!(
            self.shop.saga.is_none(),
            "the order gets a second live saga"
        );
        self.commit(tercet_saga::start(
            definition::<S>(&data)?,
            saga_id,
            data,
            NOW,
        ))
    }

    pub(crate) fn receive_answer(&mut self, key: &Key, answer: &Answer) -> anyhow::Result<()> {
        let input = answer.to_input(key).try_map(|event| read(key, &event))?;
        self.advance(input, false)
    }

    pub(crate) fn fire_timer(&mut self, time_is_up: bool) -> anyhow::Result<()> {
        self.advance(Input::Timer, time_is_up)
    }

    pub(crate) fn advance(
        &mut self,
        input: Input<reply::Reply>,
        time_is_up: bool,
    ) -> anyhow::Result<()> {
        match self.shop.saga.take() {
            Some(Live::Place(it)) => self.advance_as::<PlaceOrder>(it, input, time_is_up),
            Some(Live::Cancel(it)) => self.advance_as::<CancelOrder>(it, input, time_is_up),
            Some(Live::Return(it)) => self.advance_as::<ReturnLines>(it, input, time_is_up),
            None => Ok(()),
        }
    }

    fn advance_as<S: OrderSaga>(
        &mut self,
        mut saga: Instance<S::Data>,
        input: Input<reply::Reply>,
        time_is_up: bool,
    ) -> anyhow::Result<()> {
        let now = NOW + if time_is_up { LATE } else { EARLY };
        saga.next_action_at = Some(now);
        let transition = tercet_saga::advance(
            definition::<S>(&saga.data)?,
            &saga,
            input,
            now,
            Jitter::NONE,
        )?;
        if transition.instance.command_id != saga.command_id {
            self.waits = 0;
        }
        self.commit(transition)
    }

    fn commit<S: OrderSaga>(&mut self, transition: Transition<S>) -> anyhow::Result<()> {
        let mut saga = transition.instance;
        for effect in transition.effects {
            match effect {
                Effect::RunLocal(local) => run_local(&mut self.shop, saga.saga_id, local)?,
                Effect::Send(send) => {
                    let is_undo = send.direction == Direction::Backward;
                    let key = Key {
                        saga_id: saga.saga_id,
                        step: send.step.to_owned(),
                        is_undo,
                    };
                    let command = command(&send.command);
                    self.network
                        .insert(Message::Command(key, send.epoch, command));
                }
                Effect::Finish(_) => {}
            }
        }
        // These only decide how long a timer is, and here a timer may fire at any moment.
        (
            saga.step_since,
            saga.next_action_at,
            saga.asks,
            saga.version,
        ) = (NOW, None, 0, 1);
        self.shop.saga = saga.status.is_live().then(|| S::LIVE(saga));
        Ok(())
    }
}

fn definition<S: OrderSaga>(data: &S::Data) -> anyhow::Result<&'static Definition<S>> {
    let kind = S::kind_of(data);
    if let Some(definition) = S::built(kind).get() {
        return Ok(definition);
    }
    let definition = Definition::of_kind(kind, S::VERSION, Timing::default())?;
    Ok(S::built(kind).get_or_init(|| definition))
}

impl OrderSaga for PlaceOrder {
    const LIVE: fn(Instance<Placing>) -> Live = Live::Place;

    fn built(kind: &str) -> &'static OnceLock<Definition<Self>> {
        static WITH_CHARGE: OnceLock<Definition<PlaceOrder>> = OnceLock::new();
        static WITH_HOLD: OnceLock<Definition<PlaceOrder>> = OnceLock::new();
        if kind == Self::NAME {
            &WITH_CHARGE
        } else {
            &WITH_HOLD
        }
    }
}

impl OrderSaga for CancelOrder {
    const LIVE: fn(Instance<Purchase>) -> Live = Live::Cancel;

    fn built(_: &str) -> &'static OnceLock<Definition<Self>> {
        static PAID: OnceLock<Definition<CancelOrder>> = OnceLock::new();
        &PAID
    }
}

impl OrderSaga for ReturnLines {
    const LIVE: fn(Instance<Returning>) -> Live = Live::Return;

    fn built(_: &str) -> &'static OnceLock<Definition<Self>> {
        static PAID: OnceLock<Definition<ReturnLines>> = OnceLock::new();
        &PAID
    }
}

fn command(command: &commands::Command) -> Command {
    use commands::Command as Of;
    match command {
        Of::ReserveStock(_) => Command::Inventory(StockCommand::Reserve),
        Of::ReleaseReservation(_) => Command::Inventory(StockCommand::Release),
        Of::CommitReservation(_) => Command::Inventory(StockCommand::Commit),
        Of::ReturnStock(_) => Command::Inventory(StockCommand::Return),
        Of::RestockLines(_) => Command::Inventory(StockCommand::Restock),
        Of::ChargePayment(_) => Command::Payment(PaymentCommand::Charge),
        Of::HoldPayment(_) => Command::Payment(PaymentCommand::Hold),
        Of::CapturePayment(_) => Command::Payment(PaymentCommand::Capture),
        Of::UndoPayment(_) | Of::RefundPayment(_) => Command::Payment(PaymentCommand::Refund),
        Of::RefundReturn(returning) => {
            Command::Payment(PaymentCommand::RefundReturn(returning.amount_minor))
        }
    }
}

/// Reads an event by the service's table. So an event that the table lacks for this command breaks the check.
fn read(key: &Key, event: &Reply) -> anyhow::Result<reply::Reply> {
    let payload = match event {
        Reply::PaymentRefunded(minor) => json!({ "amountMinor": minor }),
        Reply::RefundDelayed(reason) => json!({ "reason": reason }),
        _ => json!({ "reason": "REFUSED" }),
    };
    // The variants have the names of their events.
    let variant = format!("tercet.events.v1.{event:?}");
    let event_type = variant.split('(').next().unwrap_or_default();
    let direction = if key.is_undo {
        Direction::Backward
    } else {
        Direction::Forward
    };
    let row = TABLE
        .iter()
        .find(|row| row.steps.contains(&(key.step.as_str(), direction)));
    let reader = row.and_then(|row| {
        row.replies
            .iter()
            .find(|reader| (reader.is_for)(event_type))
    });
    let reader = reader.with_context(|| format!("{event:?} is no reply to {key}"))?;
    (reader.read)(payload.to_string().as_bytes()).map_err(|error| anyhow!(error))
}

/// What `local_steps.rs` does, without SQL.
fn run_local(shop: &mut Shop, saga_id: Uuid, local: Local) -> anyhow::Result<()> {
    let (refunded_minor, owed_minor, refusal) = match local {
        Local::ConfirmOrder => return shop.set_state(Pending, Confirmed),
        Local::CancelOrder(_) => return shop.set_state(Pending, Cancelled),
        Local::MarkCancelling => return shop.set_state(Confirmed, Cancelling),
        Local::MarkConfirmed => return shop.set_state(Cancelling, Confirmed),
        Local::PublishRefusal { .. } => return Ok(()),
        Local::MarkCancelled => return shop.set_state(Cancelling, Cancelled),
        Local::CompleteReturn {
            refunded_minor,
            owed_minor,
        } => (Some(refunded_minor), owed_minor, None),
        Local::RefuseReturn { reason } => (None, 0, Some(reason)),
    };
    let ended = shop.after_sale.find_return(saga_id);
    let mut ended = ended.context("the order lacks this return")?.clone();
    ended.refunded_minor = refunded_minor;
    ended.owed_minor = owed_minor;
    ended.refusal = refusal;
    shop.after_sale.apply(Change::Return(ended));
    Ok(())
}
