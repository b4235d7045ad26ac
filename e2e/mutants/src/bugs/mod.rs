//! All bugs, by crate, so that each crate's dependencies are built once.

mod command_guard;
mod idempotency;
mod inbox;
mod inventory;
mod money;
mod order;
mod order_model;
mod outbox;
mod participant;
mod payment;
mod saga;
mod saga_postgres;
mod sdk;

use crate::bug::Bug;

pub(crate) const ALL: &[&[Bug]] = &[
    money::BUGS,
    saga::BUGS,
    idempotency::BUGS,
    command_guard::BUGS,
    inbox::BUGS,
    outbox::BUGS,
    saga_postgres::BUGS,
    participant::BUGS,
    sdk::BUGS,
    inventory::BUGS,
    payment::BUGS,
    order_model::BUGS,
    order::BUGS,
];

#[cfg(test)]
mod tests;
