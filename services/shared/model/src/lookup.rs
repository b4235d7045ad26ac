//! The lookup of ids: one query for each service, which `tercet why` and the service's admin search both run.
//!
//! `$1` is the id as text, and `$2` the same as a UUID, or null. The first row counts. Its columns are:
//!
//! | column | contents |
//! |---|---|
//! | 1, 2 | the kind and the id of the resource that the search leads to, as in `FindIdResponse`; null leaves it to another service |
//! | 3 | the [`Kind`] of thing that the id names, as it is serialized |
//! | 4 | the id of its order; null if it belongs to none, and then `tercet why` skips the row |
//! | 5 | the id of its saga, or null |
//! | 6 | the id under which this service stores its part of that order |
//!
//! Events are the same in all services: both callers look for those that no query finds with `tercet_outbox::find_event`.

use serde::{Deserialize, Serialize};
use sqlx::{AssertSqlSafe, PgConnection};
use uuid::Uuid;

use crate::{Model, row};

/// The kind of thing that an id names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    Order,
    Saga,
    Payment,
    Refund,
    Reservation,
    Event,
    Command,
    /// The idempotency key under which an order was placed or cancelled.
    #[serde(rename = "idempotency key")]
    Key,
}

row! {
    /// The order that an id belongs to.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub struct Found {
        pub kind: Kind = crate::json,
        pub order_id: Uuid,
        pub saga_id: Option<Uuid>,
        /// The id that [`Model::key`] names.
        pub key: Uuid,
    }
}

impl Model {
    /// Finds the order that an id belongs to. `uuid` is the UUID in `text`, if it has one.
    ///
    /// Call it in a transaction: behind a connection pooler, its unnamed statement needs one session.
    pub async fn find_order(
        &self,
        connection: &mut PgConnection,
        text: &str,
        uuid: Option<Uuid>,
    ) -> sqlx::Result<Option<Found>> {
        let sql = format!(
            "SELECT to_jsonb(kind::text) AS kind, order_id, saga_id, key
               FROM ({}) AS found (resource, resource_id, kind, order_id, saga_id, key)
              WHERE order_id IS NOT NULL LIMIT 1",
            self.find_id
        );
        // Planned for its values, so that the parts for other forms of ids are left out.
        let find = sqlx::query_as(AssertSqlSafe(sql)).persistent(false);
        find.bind(text).bind(uuid).fetch_optional(connection).await
    }
}
