//! Runs the order's sagas with `tercet_saga::advance`, and translates their commands, replies and local steps.

use std::sync::OnceLock;

use anyhow::{Context as _, ensure};
use tercet_order_model::saga::{
    cancel_order::{self, CancelOrder},
    place_order::{self, PlaceOrder},
    place_with_hold::{self, PlaceWithHold},
    return_lines::{self, ReturnLines},
};
use tercet_saga::{
    Definition, Direction, Effect, Input, Instance, Jitter, Saga, Timing, Transition,
};
use time::Duration;
use uuid::Uuid;

use crate::{
    domain::{
        Change,
        OrderState::{Cancelled, Cancelling, Confirmed, Pending},
    },
    network::{Answer, Command, Key, Message, PaymentCommand, Reply, StockCommand},
    order::Shop,
    world::{NOW, World},
};

/// After the first try's wait, and within every budget.
pub(crate) const EARLY: Duration = Duration::seconds(3);
/// After every budget and every limit of a sleep.
pub(crate) const LATE: Duration = Duration::DAY;

/// The order's live saga. It has one at most.
#[derive(Clone, Debug)]
pub(crate) enum Live {
    Place(Instance<<PlaceOrder as Saga>::Data>),
    Hold(Instance<<PlaceWithHold as Saga>::Data>),
    Cancel(Instance<<CancelOrder as Saga>::Data>),
    Return(Instance<<ReturnLines as Saga>::Data>),
}

type Definitions = (
    Definition<PlaceOrder>,
    Definition<PlaceWithHold>,
    Definition<CancelOrder>,
    Definition<ReturnLines>,
);

/// What `services/order/src/saga` does for a saga, without protobuf and SQL.
pub(crate) trait Wiring: Saga {
    const LIVE: fn(Instance<Self::Data>) -> Live;
    fn definition(all: &Definitions) -> &Definition<Self>;
    fn command(command: Self::Command) -> Option<Command>;
    fn reply(reply: Reply) -> Option<Self::Reply>;
    fn run_local(shop: &mut Shop, saga_id: Uuid, local: Self::Local) -> anyhow::Result<()>;
}

impl Live {
    pub(crate) fn id(&self) -> Uuid {
        match self {
            Self::Place(it) => it.saga_id,
            Self::Hold(it) => it.saga_id,
            Self::Cancel(it) => it.saga_id,
            Self::Return(it) => it.saga_id,
        }
    }
}

impl World {
    pub(crate) fn start<S: Wiring>(&mut self, saga_id: Uuid, data: S::Data) -> anyhow::Result<()> {
        ensure!(
            self.shop.saga.is_none(),
            "the order gets a second live saga"
        );
        self.commit(tercet_saga::start(definition::<S>()?, saga_id, data, NOW))
    }

    pub(crate) fn receive_answer(&mut self, key: &Key, answer: &Answer) -> anyhow::Result<()> {
        self.advance(answer.to_input(key), false)
    }

    pub(crate) fn fire_timer(&mut self, time_is_up: bool) -> anyhow::Result<()> {
        self.advance(Input::Timer, time_is_up)
    }

    pub(crate) fn advance(&mut self, input: Input<Reply>, time_is_up: bool) -> anyhow::Result<()> {
        match self.shop.saga.take() {
            Some(Live::Place(it)) => self.advance_as::<PlaceOrder>(it, input, time_is_up),
            Some(Live::Hold(it)) => self.advance_as::<PlaceWithHold>(it, input, time_is_up),
            Some(Live::Cancel(it)) => self.advance_as::<CancelOrder>(it, input, time_is_up),
            Some(Live::Return(it)) => self.advance_as::<ReturnLines>(it, input, time_is_up),
            None => Ok(()),
        }
    }

    fn advance_as<S: Wiring>(
        &mut self,
        mut saga: Instance<S::Data>,
        input: Input<Reply>,
        time_is_up: bool,
    ) -> anyhow::Result<()> {
        let input = input.try_map(|it| {
            S::reply(it.clone()).with_context(|| format!("the saga cannot read {it:?}"))
        })?;
        let now = NOW + if time_is_up { LATE } else { EARLY };
        saga.next_action_at = Some(now);
        let transition = tercet_saga::advance(definition::<S>()?, &saga, input, now, Jitter::NONE)?;
        if transition.instance.command_id != saga.command_id {
            self.waits = 0;
        }
        self.commit(transition)
    }

    fn commit<S: Wiring>(&mut self, transition: Transition<S>) -> anyhow::Result<()> {
        let mut saga = transition.instance;
        for effect in transition.effects {
            match effect {
                Effect::RunLocal(local) => S::run_local(&mut self.shop, saga.saga_id, local)?,
                Effect::Send(send) => {
                    let is_undo = send.direction == Direction::Backward;
                    let key = Key {
                        saga_id: saga.saga_id,
                        step: send.step.to_owned(),
                        is_undo,
                    };
                    let command = S::command(send.command)
                        .with_context(|| format!("{key} is not modelled"))?;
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

/// Built once: that takes longer than a transition.
fn definition<S: Wiring>() -> anyhow::Result<&'static Definition<S>> {
    fn build<S: Saga>() -> anyhow::Result<Definition<S>> {
        Ok(Definition::build(Timing::default())?)
    }
    static ALL: OnceLock<Definitions> = OnceLock::new();
    if let Some(all) = ALL.get() {
        return Ok(S::definition(all));
    }
    let all = (build()?, build()?, build()?, build()?);
    Ok(S::definition(ALL.get_or_init(|| all)))
}

impl Wiring for PlaceOrder {
    const LIVE: fn(Instance<Self::Data>) -> Live = Live::Place;

    fn definition(all: &Definitions) -> &Definition<Self> {
        &all.0
    }

    fn command(command: Self::Command) -> Option<Command> {
        use place_order::Command as Of;
        Some(match command {
            Of::ReserveStock { .. } => Command::Inventory(StockCommand::Reserve),
            Of::ChargePayment { .. } => Command::Payment(PaymentCommand::Charge),
            Of::CommitReservation { .. } => Command::Inventory(StockCommand::Commit),
            Of::RefundPayment { .. } => Command::Payment(PaymentCommand::Refund),
            Of::ReleaseReservation { .. } => Command::Inventory(StockCommand::Release),
        })
    }

    fn reply(reply: Reply) -> Option<Self::Reply> {
        use place_order::Reply as To;
        let (reason, missing_lines, changed) = ("REFUSED".to_owned(), Vec::new(), true);
        Some(match reply {
            Reply::StockReserved => To::StockReserved { expires_at: None },
            Reply::ReservationRefused => To::ReservationRefused {
                reason,
                missing_lines,
            },
            Reply::ReservationCommitted => To::ReservationCommitted {
                after_expiry: false,
            },
            Reply::CommitRefused => To::CommitRefused {
                reason,
                missing_lines,
            },
            Reply::ReservationReleased => To::ReservationReleased { changed },
            Reply::PaymentCharged => To::PaymentCharged,
            Reply::PaymentDeclined => To::PaymentDeclined { reason },
            Reply::PaymentVoided => To::PaymentVoided { changed },
            Reply::PaymentRefunded(_) => To::PaymentRefunded { changed },
            Reply::RefundDelayed(reason) => To::RefundDelayed { reason },
            Reply::RefundRefused => To::RefundRefused { reason },
            _ => return None,
        })
    }

    fn run_local(shop: &mut Shop, _: Uuid, local: Self::Local) -> anyhow::Result<()> {
        match local {
            place_order::Local::ConfirmOrder => shop.set_state(Pending, Confirmed),
            place_order::Local::CancelOrder(_) => shop.set_state(Pending, Cancelled),
        }
    }
}

impl Wiring for PlaceWithHold {
    const LIVE: fn(Instance<Self::Data>) -> Live = Live::Hold;

    fn definition(all: &Definitions) -> &Definition<Self> {
        &all.1
    }

    fn command(command: Self::Command) -> Option<Command> {
        use place_with_hold::Command as Of;
        match command {
            Of::Common(it) => PlaceOrder::command(it),
            Of::HoldPayment(_) => Some(Command::Payment(PaymentCommand::Hold)),
            Of::CapturePayment(_) => Some(Command::Payment(PaymentCommand::Capture)),
            Of::ReturnStock(..) => Some(Command::Inventory(StockCommand::Return)),
            _ => None,
        }
    }

    fn reply(reply: Reply) -> Option<Self::Reply> {
        use place_with_hold::Reply as To;
        match reply {
            Reply::PaymentChallenged => Some(To::PaymentChallenged),
            Reply::PaymentHeld => Some(To::PaymentHeld),
            Reply::StockReturned => Some(To::StockReturned),
            other => PlaceOrder::reply(other).map(To::Common),
        }
    }

    fn run_local(shop: &mut Shop, saga_id: Uuid, local: Self::Local) -> anyhow::Result<()> {
        PlaceOrder::run_local(shop, saga_id, local)
    }
}

impl Wiring for CancelOrder {
    const LIVE: fn(Instance<Self::Data>) -> Live = Live::Cancel;

    fn definition(all: &Definitions) -> &Definition<Self> {
        &all.2
    }

    fn command(command: Self::Command) -> Option<Command> {
        use cancel_order::Command as Of;
        Some(match command {
            Of::RefundPayment { .. } => Command::Payment(PaymentCommand::Refund),
            Of::ReturnStock { .. } => Command::Inventory(StockCommand::Return),
        })
    }

    fn reply(reply: Reply) -> Option<Self::Reply> {
        use cancel_order::Reply as To;
        Some(match reply {
            Reply::PaymentRefunded(_) | Reply::PaymentVoided => To::PaymentRefunded,
            Reply::RefundDelayed(reason) => To::RefundDelayed { reason },
            Reply::RefundRefused => To::RefundRefused {
                reason: "REFUSED".to_owned(),
            },
            Reply::StockReturned => To::StockReturned,
            _ => return None,
        })
    }

    fn run_local(shop: &mut Shop, _: Uuid, local: Self::Local) -> anyhow::Result<()> {
        match local {
            cancel_order::Local::MarkCancelling => shop.set_state(Confirmed, Cancelling),
            cancel_order::Local::MarkConfirmed => shop.set_state(Cancelling, Confirmed),
            cancel_order::Local::PublishRefusal(_) => Ok(()),
            cancel_order::Local::MarkCancelled => shop.set_state(Cancelling, Cancelled),
        }
    }
}

impl Wiring for ReturnLines {
    const LIVE: fn(Instance<Self::Data>) -> Live = Live::Return;

    fn definition(all: &Definitions) -> &Definition<Self> {
        &all.3
    }

    fn command(command: Self::Command) -> Option<Command> {
        use return_lines::Command as Of;
        match command {
            Of::RefundReturn(it) => Some(Command::Payment(PaymentCommand::RefundReturn(
                it.amount_minor,
            ))),
            Of::RestockLines(_) => Some(Command::Inventory(StockCommand::Restock)),
            _ => None,
        }
    }

    fn reply(reply: Reply) -> Option<Self::Reply> {
        use return_lines::Reply as To;
        match reply {
            Reply::PaymentRefunded(minor) => Some(To::Refunded(minor)),
            Reply::LinesRestocked => Some(To::Restocked),
            other => CancelOrder::reply(other).map(To::Common),
        }
    }

    fn run_local(shop: &mut Shop, saga_id: Uuid, local: Self::Local) -> anyhow::Result<()> {
        let mut ended = shop
            .after_sale
            .find_return(saga_id)
            .context("the order lacks this return")?
            .clone();
        (ended.refunded_minor, ended.refusal) = (local.clone().ok(), local.err());
        shop.after_sale.apply(Change::Return(ended));
        Ok(())
    }
}
