//! How the clusters of two runs can differ.

use std::path::PathBuf;

#[derive(Debug)]
pub(crate) struct Setup {
    /// The program that runs the services and the operator's commands.
    pub(crate) tercet: PathBuf,
    /// The folder of an earlier release, from which the second instance of each service runs.
    pub(crate) base: Option<PathBuf>,
    /// Whether Debezium publishes the outboxes.
    pub(crate) has_debezium: bool,
    /// Whether commits wait for the standby.
    pub(crate) is_synchronous: bool,
}
