//! This module reads sagas as operators see them. To change one, see [`Intervention`](crate::Intervention).

mod details;
mod search;
mod view;

pub use details::{Details, details, results};
pub use search::{
    Filter, LiveVersion, Selection, Sort, StuckGroup, count, list, live_versions, lock, search,
    stuck_groups,
};
pub use view::{
    InterventionView, LogLine, SagaView, find, interventions, log, log_end, resends, timeline,
};
