//! What happens when nothing arrives: timers fire, and sagas that cannot run are set aside.

mod fire;
mod hand_over;
mod quarantine;
mod run;
mod state;
mod unapplied;

pub(crate) use state::Timers;
pub(crate) use unapplied::HandedOver;
