//! Former names, for programs that were written for an earlier release.
//!
//! Each module has the former names of the module that re-exports it.

mod demo_report;

pub(crate) mod demo {
    pub use super::demo_report::{Report, ScenarioReport};

    /// Renamed to [`ScenarioReport`].
    #[deprecated(since = "0.1.1", note = "renamed to `ScenarioReport`")]
    pub type Told = ScenarioReport;
}

pub(crate) mod load {
    /// Renamed to [`SqlBaseline`](crate::load::SqlBaseline).
    #[deprecated(since = "0.1.1", note = "renamed to `SqlBaseline`")]
    pub type Floor = crate::load::SqlBaseline;
}

pub(crate) mod system {
    /// Renamed to [`ServerOptions`](crate::system::ServerOptions).
    #[deprecated(since = "0.1.1", note = "renamed to `ServerOptions`")]
    pub type Wanted = crate::system::ServerOptions;
}
