//! Everything that belongs to one order, and what a step from one such world to the next consists of.

use std::collections::BTreeSet;

use crate::{
    network::Message,
    processor::Processor,
    rows::{Inventory, Live, Payments, Shop},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Flow {
    Direct,
    Hold,
    /// Stands for any number of other orders: it takes the unit whenever that is free, and gives it back at any moment.
    Competitor,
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
    pub(crate) with_faults: bool,
    pub(crate) found: Vec<Step>,
}

impl World {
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
