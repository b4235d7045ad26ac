//! Everything that belongs to one order, and the steps that can happen to it next.

use std::collections::BTreeSet;

use time::OffsetDateTime;

use crate::{
    app::{self, Payments},
    inventory::{self, Inventory},
    network::{self, Message},
    order::{self, Shop},
    processor::{self, Processor},
    sagas::Live,
};

/// No clock runs: a step says which time is up.
pub(crate) const NOW: OffsetDateTime = OffsetDateTime::UNIX_EPOCH;
pub(crate) const SKU: &str = "LAST";
pub(crate) const PRICE: i64 = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Flow {
    Direct,
    Hold,
    /// Stands for any number of other orders: it takes the unit whenever that is free, and gives it back at any moment.
    Rival,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct World {
    pub(crate) flow: Flow,
    pub(crate) shop: Shop,
    pub(crate) inventory: Inventory,
    pub(crate) payment: Payments,
    pub(crate) processor: Processor,
    pub(crate) network: BTreeSet<Message>,
    /// How often only the timers were left, since the saga last moved.
    pub(crate) waits: u8,
    /// Of the step that led here. In a service it would be a failed transaction.
    pub(crate) error: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// It happens sooner or later.
    Due,
    /// It may happen, or never.
    Optional,
    /// The same, and it counts against the bound.
    Fault,
}

#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) kind: Kind,
    pub(crate) text: String,
    pub(crate) to: World,
}

#[derive(Debug)]
pub(crate) struct Steps<'a> {
    pub(crate) from: &'a World,
    with_faults: bool,
    found: Vec<Step>,
}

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
        if flow != Flow::Rival {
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
        if self.flow == Flow::Rival {
            inventory::steps_of_a_rival(&mut steps);
            return steps.found;
        }
        for add in [
            network::steps,
            order::steps,
            inventory::steps,
            app::steps,
            processor::steps,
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

    /// Drops what no later step reads, so that worlds which differ only in their past are one.
    fn forget(&mut self) {
        let live = self.shop.saga.as_ref().map(Live::id);
        let is_open = self.payment.is_open();
        self.network.retain(|message| match message {
            Message::Answer(key, _) => Some(key.saga_id) == live,
            Message::Webhook => is_open,
            Message::Command(..) | Message::LateCall(_) => true,
        });
        let is_on_its_way = |is: &dyn Fn(&Message) -> bool| self.network.iter().any(is);
        let may_send = |saga_id| {
            Some(saga_id) == live
                || is_on_its_way(
                    &|it| matches!(it, Message::Command(key, ..) if key.saga_id == saga_id),
                )
        };
        self.inventory.guards.retain(may_send);
        if self.payment.is_at_rest() {
            self.payment.guards.retain(may_send);
            self.payment.forget();
            if !is_on_its_way(&|it| matches!(it, Message::LateCall(_))) {
                self.processor.forget_keys_of_the_charge();
            }
        }
    }
}

impl Steps<'_> {
    pub(crate) fn add(
        &mut self,
        kind: Kind,
        text: impl Into<String>,
        change: impl FnOnce(&mut World) -> anyhow::Result<()>,
    ) {
        if kind == Kind::Fault && !self.with_faults {
            return;
        }
        let mut to = self.from.clone();
        to.error = change(&mut to).err().map(|it| format!("{it:#}"));
        to.forget();
        let text = text.into();
        self.found.push(Step { kind, text, to });
    }
}
