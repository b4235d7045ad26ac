//! What happens when nothing arrives: timers fire, and sagas that cannot run are set aside.

mod fire;
mod hand_over;
mod quarantine;

pub(crate) use fire::Timers;
pub(crate) use hand_over::HandedOver;
