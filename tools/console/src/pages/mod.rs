//! The pages that change nothing in the services, one file for each noun.

pub(crate) mod bulk_jobs;
mod kept_money;
pub(crate) mod messages;
mod order_timeline;
pub(crate) mod orders;
pub(crate) mod overview;
pub(crate) mod payments;
pub(crate) mod playground;
pub(crate) mod products;
mod saga_card;
pub(crate) mod sagas;
pub(crate) mod sign_in;
pub(crate) mod stock;

use tercet_client::failure::{Exit, Failure};

use crate::page::Problem;

pub(crate) fn not_found() -> Problem {
    Failure::new(Exit::NotFound, "the console has no page at this address").into()
}

/// `None` for something that does not exist.
pub(crate) fn optional<T>(answer: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match answer {
        Err(failure) if failure.exit == Exit::NotFound => Ok(None),
        answer => answer.map(Some),
    }
}

fn views<V: From<M>, M>(messages: Vec<M>) -> Vec<V> {
    messages.into_iter().map(V::from).collect()
}

fn keep<T>(answer: Result<T, Failure>, failures: &mut Vec<Failure>) -> Option<T> {
    answer.map_err(|failure| failures.push(failure)).ok()
}
