//! The gRPC services of `tercet.admin.v1`, which each service serves over its own database. This is not a
//! service of its own, and not under `libs/`, because it depends on Tercet's contracts.
//!
//! The SQL for the outbox is here. A service adds the SQL for its other tables as [`Queries`]. It takes `find_id` from
//! its model crate, so that `tercet why` runs the same query.

#![warn(missing_docs)]

mod action;
mod batch;
pub mod dead_letters;
mod installation;
mod lost_events;
mod outbox;
mod restored;
mod server;
mod store;

pub use action::OperatorAction;
pub use batch::parse_batch;
pub use installation::{Standing, enter};
pub use outbox::outbox_service;
pub use restored::{accepts_restored, reason_with_override};
pub use server::{service, service_with_external_ids};

/// A service's own part of each answer.
#[derive(Debug, Clone, Copy)]
pub struct Queries {
    /// One row of numbers. The names of the columns are the names of the figures.
    pub figures: &'static str,
    /// Rows that begin with two texts, kind and id, as in `FindIdResponse`; the first row with a kind counts. `$1` is
    /// the id as text, `$2` the same as a UUID, or null. A service passes the `find_id` of its model crate, which
    /// `tercet why` runs too.
    pub find_id: &'static str,
    /// Rows of time, actor, action, target, reason and detail, as in `AuditEntry`. They are filtered afterwards. A
    /// large table can use the same values to return fewer: `$1` is the time or null, `$2` the target, `$3` the actor,
    /// `$4` the size of the page, and `$5` the target as a UUID, or null.
    pub audit_log: &'static str,
}

/// Ids that only another system stores, such as the card processor's id of a refund.
pub trait ExternalIds: Send + Sync + 'static {
    /// That system did not answer.
    type Error: std::error::Error + Send + 'static;

    /// An id of the same thing that the service's database has. `None` if `id` is not of that system.
    fn translate(
        &self,
        id: &str,
    ) -> impl Future<Output = Result<Option<String>, Self::Error>> + Send;
}
