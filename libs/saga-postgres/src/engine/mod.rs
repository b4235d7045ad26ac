//! All that a program does with its engine.

mod builder;
mod handle;
mod operator_actions;
mod start;

pub use builder::EngineBuilder;
pub use handle::{AnyKind, Engine, FollowUp};
pub use start::Starting;
