//! What happens when nothing arrives: timers fire, and sagas that cannot run are set aside.

mod fire;
mod quarantine;

pub(crate) use fire::Timers;
