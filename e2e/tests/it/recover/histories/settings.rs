//! The variables of `make histories`.
//!
//! | variable | meaning | default |
//! |---|---|---|
//! | `TERCET_HISTORIES` | the number of histories | 200 without a restore, 700 with one |
//! | `TERCET_HISTORIES_SEED` | chooses them | 1 |
//! | `TERCET_HISTORIES_RESTORE` | the sets of databases, which the batches take in turn: `order,order+payment` | all |
//! | `TERCET_HISTORIES_SHRINK` | the most rounds of shrinking | 6 |
//!
//! With `TERCET_SAMPLE`, the commit chooses the seed and one set, and there are 30 histories.

use std::{fmt::Debug, str::FromStr};

use tercet_order_model::Service;

use crate::fixture::sample;

const HISTORIES_IN_CI: usize = 30;

pub(super) struct Settings {
    pub(super) seed: u64,
    pub(super) histories: usize,
    /// An empty set means no restore.
    pub(super) restored: Vec<Vec<Service>>,
    pub(super) shrink_rounds: usize,
}

impl Settings {
    pub(super) fn without_restore() -> Self {
        Self::read(vec![Vec::new()], 200)
    }

    pub(super) fn with_restore() -> Self {
        let sets = match variable::<String>("TERCET_HISTORIES_RESTORE") {
            Some(sets) => sets.split(',').map(parse_set).collect(),
            None => sample::of(all_sets(), 1),
        };
        Self::read(sets, 700)
    }

    fn read(restored: Vec<Vec<Service>>, histories: usize) -> Self {
        let seeds = sample::of((1..=10_000_u64).collect(), 1);
        let is_sample = seeds.len() == 1;
        let histories = if is_sample {
            HISTORIES_IN_CI
        } else {
            histories
        };
        Self {
            seed: variable("TERCET_HISTORIES_SEED").unwrap_or(seeds[0]),
            histories: variable("TERCET_HISTORIES").unwrap_or(histories),
            restored,
            shrink_rounds: variable("TERCET_HISTORIES_SHRINK").unwrap_or(6),
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "a test's own switches")]
fn variable<T: FromStr<Err: Debug>>(name: &str) -> Option<T> {
    let text = std::env::var(name).ok().filter(|it| !it.is_empty())?;
    Some(text.parse().expect(name))
}

fn parse_set(names: &str) -> Vec<Service> {
    let parse =
        |name: &str| Service::named(name).unwrap_or_else(|| panic!("no service is called {name}"));
    names.split('+').map(parse).collect()
}

fn all_sets() -> Vec<Vec<Service>> {
    let mut sets = vec![Vec::new()];
    for service in Service::ALL {
        for mut set in sets.clone() {
            set.push(service);
            sets.push(set);
        }
    }
    sets.split_off(1)
}
