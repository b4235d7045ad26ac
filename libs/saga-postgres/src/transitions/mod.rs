//! Lock, advance, save, follow up: the path of every input to a saga.

mod advance;
mod answers;
mod direct;
mod intervene;
mod outcomes;
mod start;
mod transaction;

pub(crate) use advance::{Queued, Transitions};
pub(crate) use answers::Answers;
pub(crate) use intervene::{Operation, intervene};
pub(crate) use outcomes::{Outcomes, Source};
pub use start::NewSaga;
pub(crate) use start::Started;
pub(crate) use transaction::{Sharing, Tx};
