//! What happens when nothing arrives: timers fire, and sagas that cannot run are quarantined.
//!
//! `fire` finds the sagas that need attention, and `run` advances them. `hand_over` leaves a saga to an engine that has
//! its steps, and `quarantine` flags it if there is none. `unreadable` spares this engine from trying it meanwhile.

mod fire;
mod hand_over;
mod quarantine;
mod run;
mod state;
mod unapplied;
mod unreadable;

pub(crate) use state::Timers;
pub(crate) use unapplied::HandedOver;
