//! `tercet why` for real orders with deliberate problems: the command finds the cause within its
//! own deadline.

mod broker;
mod command;
mod distant;
mod finished;
mod lost_outcome;
mod participants;
mod processor;
mod rejected_event;
mod unreadable_saga;
mod unresponsive;
