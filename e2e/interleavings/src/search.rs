//! The breadth-first search, by stateright.
//!
//! Two orders meet only in the stock. So a state is two numbers of [`World`]s, and the steps of each world are computed
//! once. And the search turns to the other order only after a step in the inventory: the order of all other steps of the
//! two makes no difference.
//!
//! A visited state is remembered only by a hash of 64 bits, so a collision could hide a state.

#![allow(
    clippy::indexing_slicing,
    reason = "every index is one that this file has made"
)]

use std::{
    collections::HashMap,
    fmt::Write as _,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use stateright::{Checker as _, HasDiscoveries, Model, Property};

use crate::{
    packed::{Packed, Parts, hash},
    rules,
    world::{Flow, Kind, Step, World},
};

pub(crate) const PROPERTY: &str = "no rule is broken";
const NAMES: [&str; 2] = ["A", "B"];

#[derive(Debug, Default)]
pub(crate) struct Search(Arc<Mutex<Worlds>>);

#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) states: usize,
    /// In words, if a rule is broken.
    pub(crate) trace: Option<String>,
}

type Id = usize;

#[derive(Debug, Default)]
struct Worlds {
    all: Vec<Known>,
    by_hash: HashMap<u64, Id>,
    parts: Parts,
}

#[derive(Debug)]
struct Known {
    world: Packed,
    units: i64,
    broken: Option<String>,
    /// By whether the other order has the unit, and whether a fault is left.
    edges: [[Option<Vec<Edge>>; 2]; 2],
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Edge {
    /// Its position among the world's steps.
    step: usize,
    is_fault: bool,
    is_in_inventory: bool,
    to: Id,
}

#[derive(Clone, Copy, Debug, PartialEq, Hash)]
struct State {
    orders: [Id; 2],
    /// `None`: either order may go on.
    turn: Option<usize>,
    faults_left: u8,
}

struct TwoOrders {
    worlds: Arc<Mutex<Worlds>>,
    start: State,
    has_failed: AtomicBool,
}

impl Search {
    pub(crate) fn run(&self, flows: [Flow; 2], faults_left: u8) -> anyhow::Result<Found> {
        let placed = [World::new(flows[0])?, World::new(flows[1])?];
        let orders = placed.map(|it| lock(&self.0).add(it));
        let model = TwoOrders {
            worlds: Arc::clone(&self.0),
            start: State {
                orders,
                turn: None,
                faults_left,
            },
            has_failed: AtomicBool::new(false),
        };
        // With one thread, the first failure is a shortest one.
        let checker = model.checker().finish_when(HasDiscoveries::AnyFailures);
        let checker = checker.spawn_bfs().join();
        let path = checker.discovery(PROPERTY);
        Ok(Found {
            states: checker.unique_state_count(),
            trace: path.map(|it| lock(&self.0).describe(&it.into_vec())),
        })
    }
}

impl Model for TwoOrders {
    type State = State;
    /// With the order that it happens to.
    type Action = (usize, Edge);

    fn init_states(&self) -> Vec<State> {
        vec![self.start]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Self::Action>) {
        let mut worlds = lock(&self.worlds);
        for order in (0..2).filter(|it| state.turn.is_none_or(|turn| turn == *it)) {
            actions.extend(worlds.edges(state, order).iter().map(|edge| (order, *edge)));
        }
    }

    fn next_state(&self, state: &State, (order, edge): Self::Action) -> Option<State> {
        let mut next = *state;
        next.orders[order] = edge.to;
        next.turn = (!edge.is_in_inventory).then_some(order);
        next.faults_left -= u8::from(edge.is_fault);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        // Stateright keeps the last failure that it sees before it stops.
        vec![Property::<Self>::always(PROPERTY, |model, state| {
            lock(&model.worlds).broken(state).is_none()
                || model.has_failed.swap(true, Ordering::Relaxed)
        })]
    }
}

impl Worlds {
    fn add(&mut self, world: World) -> Id {
        *self.by_hash.entry(hash(&world)).or_insert_with(|| {
            self.all.push(Known {
                units: world.inventory.units(),
                broken: rules::broken_by(&world),
                edges: Default::default(),
                world: self.parts.pack(world),
            });
            self.all.len() - 1
        })
    }

    /// The order's world as it is in this state.
    fn world(&self, state: &State, order: usize) -> World {
        let mut world = self.all[state.orders[order]].world.unpack();
        world.inventory.of_competitor = self.all[state.orders[1 - order]].units;
        world
    }

    fn edges(&mut self, state: &State, order: usize) -> &[Edge] {
        let id = state.orders[order];
        let competitor = usize::from(self.all[state.orders[1 - order]].units > 0);
        let faults = usize::from(state.faults_left > 0);
        if self.all[id].edges[competitor][faults].is_none() {
            let world = self.world(state, order);
            let edge = |(step, it): (usize, Step)| Edge {
                step,
                is_fault: it.kind == Kind::Fault,
                is_in_inventory: it.to.inventory != world.inventory,
                to: self.add(it.to),
            };
            let edges = world
                .steps(state.faults_left > 0)
                .into_iter()
                .enumerate()
                .map(edge);
            let edges = edges.filter(|it| it.to != id).collect();
            self.all[id].edges[competitor][faults] = Some(edges);
        }
        self.all[id].edges[competitor][faults]
            .as_deref()
            .unwrap_or_default()
    }

    fn broken(&self, state: &State) -> Option<&str> {
        let [a, b] = state.orders.map(|id| &self.all[id]);
        let oversold = (a.units + b.units > 1).then_some("the unit is oversold");
        oversold.or(a.broken.as_deref()).or(b.broken.as_deref())
    }

    fn describe(&self, path: &[(State, Option<(usize, Edge)>)]) -> String {
        let mut text = String::new();
        for (number, (state, action)) in (1..).zip(path) {
            let Some((order, edge)) = *action else {
                return text + "broken rule: " + self.broken(state).unwrap_or_default();
            };
            let before = self.world(state, order);
            let step = &before.steps(state.faults_left > 0)[edge.step];
            let fault = if edge.is_fault { "FAULT: " } else { "" };
            let _ = write!(text, "{number:>3}. {}: {fault}{}", NAMES[order], step.text);
            for message in step.to.network.difference(&before.network) {
                let _ = write!(text, "; {message} is sent");
            }
            if step.to.shop.state != before.shop.state {
                let _ = write!(text, "; the order is {}", step.to.shop.state.as_str());
            }
            text.push('\n');
        }
        text
    }
}

fn lock(worlds: &Mutex<Worlds>) -> MutexGuard<'_, Worlds> {
    worlds.lock().unwrap_or_else(PoisonError::into_inner)
}
