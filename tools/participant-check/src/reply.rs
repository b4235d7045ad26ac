//! What each rule for events is applied to.

use super::{role::Role, topic::Event, trial::Sent};

/// An event, and the command that it replies to.
pub(super) struct Reply<'a> {
    pub(super) role: &'a Role,
    pub(super) sent: &'a Sent,
    pub(super) event: &'a Event,
    /// Of the topic.
    pub(super) partitions: usize,
}
