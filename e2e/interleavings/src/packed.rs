//! Stores millions of worlds. They are combinations of far fewer parts, and each part is kept once.

use std::{
    collections::{BTreeSet, HashMap},
    hash::{DefaultHasher, Hash, Hasher as _},
    sync::Arc,
};

use crate::{
    network::Message,
    processor::Processor,
    rows::{Inventory, Payments, Shop},
    world::{Flow, World},
};

/// A [`World`] without its error.
#[derive(Debug)]
pub(crate) struct Packed {
    flow: Flow,
    shop: Arc<Shop>,
    inventory: Arc<Inventory>,
    payment: Arc<Payments>,
    processor: Arc<Processor>,
    network: Arc<BTreeSet<Message>>,
    waits: u8,
}

#[derive(Debug, Default)]
pub(crate) struct Parts {
    shops: ByHash<Shop>,
    inventories: ByHash<Inventory>,
    payments: ByHash<Payments>,
    processors: ByHash<Processor>,
    networks: ByHash<BTreeSet<Message>>,
}

type ByHash<T> = HashMap<u64, Arc<T>>;

impl Parts {
    pub(crate) fn pack(&mut self, world: World) -> Packed {
        Packed {
            flow: world.flow,
            shop: share(&mut self.shops, world.shop),
            inventory: share(&mut self.inventories, world.inventory),
            payment: share(&mut self.payments, world.payment),
            processor: share(&mut self.processors, world.processor),
            network: share(&mut self.networks, world.network),
            waits: world.waits,
        }
    }
}

impl Packed {
    pub(crate) fn unpack(&self) -> World {
        World {
            flow: self.flow,
            shop: Shop::clone(&self.shop),
            inventory: Inventory::clone(&self.inventory),
            payment: Payments::clone(&self.payment),
            processor: Processor::clone(&self.processor),
            network: BTreeSet::clone(&self.network),
            waits: self.waits,
            error: None,
        }
    }
}

pub(crate) fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn share<T: Hash>(known: &mut ByHash<T>, part: T) -> Arc<T> {
    Arc::clone(known.entry(hash(&part)).or_insert_with(|| Arc::new(part)))
}
