//! The steps that can happen to an order next. Those of the network and the card processor are here, and each service
//! adds its own.
//!
//! These may happen at any moment, and count as no fault:
//!
//! - The messages on their way arrive in any order.
//! - The bank declines the card, or asks for a challenge. The customer passes it, also too late, or fails it and tries
//!   again.
//! - The customer cancels. The customer and the shop each ask for a return. The warehouse claims the order, gives it
//!   up, or ships it.
//! - The reservation expires.
//!
//! Each of these counts as one fault:
//!
//! - A command, a reply or a webhook is lost, or arrives twice.
//! - A saga's timer fires early, or its step's time is up. A payment's timer fires early, or its lease ends while its
//!   worker is running.
//! - order-service crashes, and another instance resumes the saga. A payment's worker crashes between two of its steps.
//! - A call to the processor times out, and is executed at any later moment or never.
//! - The processor stores a 500 under a key, with or without the effect. It refuses a refund, leaves it pending, or
//!   lets a hold expire.

use std::collections::BTreeSet;

use crate::{
    app,
    domain::RefundState,
    inventory,
    network::{Answer, Command, Key, Message},
    order,
    processor::{Call, Intent, Processor, Request, Twist},
    rows::{Inventory, Payments, Shop},
    sources::admission::Admission,
    world::{Flow, Kind, Step, Steps, World},
};

impl World {
    /// The order was just placed.
    pub(crate) fn new(flow: Flow) -> anyhow::Result<Self> {
        let mut world = Self {
            flow,
            shop: Shop::new()?,
            inventory: Inventory::default(),
            payment: Payments::default(),
            processor: Processor::default(),
            network: BTreeSet::new(),
            waits: 0,
            error: None,
        };
        if flow != Flow::Competitor {
            world.place(flow == Flow::Hold)?;
        }
        Ok(world)
    }

    pub(crate) fn steps(&self, with_faults: bool) -> Vec<Step> {
        let mut steps = Steps {
            from: self,
            with_faults,
            found: Vec::new(),
        };
        if self.flow == Flow::Competitor {
            inventory::steps_of_a_competitor(&mut steps);
            return steps.found;
        }
        for add in [
            steps_of_the_network,
            order::steps,
            inventory::steps,
            app::steps,
            steps_of_the_processor,
        ] {
            add(&mut steps);
        }
        // An earlier timer is a fault. These only keep the order from waiting for ever.
        let has_timer = self.shop.saga.is_some() || self.payment.is_open();
        if has_timer && steps.found.iter().all(|it| it.kind != Kind::Due) {
            steps.add(Kind::Due, "time passes, and the timers fire", |world| {
                world.waits += 1;
                world.payment.make_due();
                world.fire_timer(false)
            });
        }
        steps.found
    }
}

fn steps_of_the_network(steps: &mut Steps<'_>) {
    for message in &steps.from.network {
        let arrive = |world: &mut World| {
            world.network.remove(message);
            deliver(world, message)
        };
        if let Message::LateCall(_) = message {
            steps.add(Kind::Optional, format!("{message} arrives"), arrive);
            continue;
        }
        steps.add(Kind::Due, format!("{message} arrives"), arrive);
        let text = format!("{message} arrives, and a copy is still on its way");
        steps.add(Kind::Fault, text, |world| deliver(world, message));
        steps.add(Kind::Fault, format!("{message} is lost"), |world| {
            world.network.remove(message);
            Ok(())
        });
    }
}

fn deliver(world: &mut World, message: &Message) -> anyhow::Result<()> {
    match message {
        Message::Command(key, epoch, command) => world.receive_command(key, *epoch, *command),
        Message::Answer(key, answer) => world.receive_answer(key, answer),
        Message::Webhook => {
            world.payment.make_due();
            Ok(())
        }
        Message::LateCall(request) => {
            let _unread = world.processor.execute(request, None);
            Ok(())
        }
    }
}

impl World {
    /// A participant's transaction for one command.
    fn receive_command(&mut self, key: &Key, epoch: i64, command: Command) -> anyhow::Result<()> {
        let guards = match command {
            Command::Inventory(_) => &mut self.inventory.guards,
            Command::Payment(_) => &mut self.payment.guards,
        };
        let (admission, nothing_to_undo) = guards.admit(key, epoch)?;
        let answer = match (admission, command) {
            (Admission::Fresh, Command::Inventory(it)) => {
                return self.change_stock(key, it, nothing_to_undo);
            }
            (Admission::Fresh, Command::Payment(it)) => {
                return self.change_payment(key, it, nothing_to_undo);
            }
            (Admission::Open, Command::Payment(it)) => {
                self.resume_payment(key, it)?;
                Answer::InProgress
            }
            (Admission::Open, Command::Inventory(_)) => Answer::InProgress,
            (Admission::Decided(outcome), _) => Answer::Event(outcome),
            (Admission::Undone, _) => Answer::AlreadyUndone,
            (Admission::StaleEpoch { highest }, _) => Answer::StaleEpoch(highest),
        };
        self.network.insert(Message::Answer(key.clone(), answer));
        Ok(())
    }
}

fn steps_of_the_processor(steps: &mut Steps<'_>) {
    use Intent::{Canceled, ChallengeFailed, Challenged, Held};
    for (id, intent) in steps.from.processor.intents.iter().enumerate() {
        let changes: &[(Kind, &str, Intent)] = match intent {
            Challenged => &[
                (Kind::Optional, "the customer passes the challenge", Held),
                (
                    Kind::Optional,
                    "the customer fails the challenge",
                    ChallengeFailed,
                ),
            ],
            ChallengeFailed => &[(Kind::Optional, "the customer tries again, and passes", Held)],
            Held => &[(Kind::Fault, "the hold expires at the processor", Canceled)],
            _ => &[],
        };
        for &(kind, text, next) in changes {
            steps.add(kind, text, |world| {
                world.processor.set(id, next);
                world.network.insert(Message::Webhook);
                Ok(())
            });
        }
    }
    if steps
        .from
        .processor
        .refunds
        .iter()
        .any(|it| it.state == RefundState::Pending)
    {
        steps.add(Kind::Due, "the pending refund succeeds", |world| {
            for refund in &mut world.processor.refunds {
                refund.state = RefundState::Succeeded;
            }
            Ok(())
        });
    }
}

impl Processor {
    /// The other ways in which this request may end now.
    pub(crate) fn twists(&self, request: &Request) -> Vec<(Kind, Twist, &'static str)> {
        if request
            .key
            .as_ref()
            .is_none_or(|it| self.stored.contains_key(it))
        {
            return Vec::new();
        }
        let mut twists = vec![
            (
                Kind::Fault,
                Twist::FailBefore,
                "does nothing, and stores a 500",
            ),
            (Kind::Fault, Twist::FailAfter, "does it, but stores a 500"),
        ];
        match request.call {
            Call::Charge(_) | Call::Hold(_) => twists.extend([
                (Kind::Optional, Twist::Decline, "declines the card"),
                (Kind::Optional, Twist::Challenge, "asks for a challenge"),
            ]),
            Call::Refund(..) => twists.extend([
                (Kind::Fault, Twist::LeavePending, "leaves it pending"),
                (Kind::Fault, Twist::Refuse, "refuses"),
            ]),
            _ => {}
        }
        twists
    }
}
