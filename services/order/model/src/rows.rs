//! The rows of the order database, as the tools read them.

use std::collections::BTreeMap;

use futures::stream::BoxStream;
use serde::Deserialize;
use sqlx::PgConnection;
use tercet_model::{Stored, When, row};
use tercet_saga::{Direction, Status, Wait};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::domain::{AfterSale, OrderState, card_minor};

row! {
    /// An order; read by its id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Order {
        pub id: Uuid,
        /// As stored; see [`state`](Self::state()).
        pub state: String,
        pub currency: String,
        pub total_minor: i64,
        /// Quantity by SKU.
        pub lines: BTreeMap<String, i64> = tercet_model::json,
        pub cancel_reason: Option<CancelReason> = tercet_model::optional_json,
        /// Why a refund failed, while the customer waits for its money.
        pub refund_failure: Option<String>,
        /// The saga that places it.
        pub saga_id: Uuid,
        /// The latest saga that cancels it after it was confirmed.
        pub cancel_saga_id: Option<Uuid>,
        /// Chosen before the payment exists, as is the reservation's.
        pub payment_id: Uuid,
        pub reservation_id: Uuid,
        /// The version of its latest event.
        pub version: i64,
        pub placed: When,
        pub changed: When,
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct CancelReason {
    /// `UPPER_SNAKE`.
    pub reason: String,
    /// A sentence.
    #[serde(default)]
    pub message: String,
    /// The lines that were out of stock.
    #[serde(default)]
    pub missing_lines: Vec<MissingLine>,
}

/// A line of which there was not enough.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct MissingLine {
    pub sku: String,
    pub requested: i64,
    pub available: i64,
}

impl Stored for Order {
    const SELECT: &'static str = "
        SELECT id, state, currency, total_minor, cancel_reason, saga_id, cancel_saga_id, payment_id,
               reservation_id, version, refund_failure,
               coalesce((SELECT jsonb_object_agg(line->>'sku', line->'quantity')
                           FROM jsonb_array_elements(lines) AS line), '{}') AS lines,
               ARRAY[created_at, now()] AS placed, ARRAY[updated_at, now()] AS changed
          FROM orders WHERE $1::uuid IS NULL OR id = $1";
}

impl Order {
    /// `None` if this version does not know the stored name.
    pub fn state(&self) -> Option<OrderState> {
        OrderState::parse(&self.state).ok()
    }

    /// Returns what its card pays.
    pub fn card_minor(&self) -> i64 {
        card_minor(self.total_minor)
    }

    /// The latest of its sagas: the one that decides how it ends.
    pub fn latest_saga_id(&self) -> Uuid {
        self.cancel_saga_id.unwrap_or(self.saga_id)
    }

    /// Why it was cancelled, `UPPER_SNAKE`.
    pub fn reason(&self) -> Option<&str> {
        let reason = self.cancel_reason.as_ref();
        reason.map(|reason| reason.reason.as_str())
    }
}

row! {
    /// An order with a claim, parcels or returns; read by its id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Sold {
        pub id: Uuid,
        pub after_sale: AfterSale = tercet_model::json,
    }
}

impl Stored for Sold {
    // `to_jsonb`, because a schema that is not migrated yet lacks the column.
    const SELECT: &'static str = "
        SELECT * FROM (SELECT id, to_jsonb(orders)->'after_sale' AS after_sale FROM orders) AS sold
         WHERE after_sale <> 'null' AND ($1::uuid IS NULL OR id = $1)";
}

row! {
    /// A saga; read by its order's id, the latest last.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Saga {
        pub id: Uuid,
        pub order_id: Uuid,
        /// As stored; see [`status`](Self::status()).
        pub status: String,
        /// Why it waits for an operator.
        pub stuck_reason: Option<String>,
        /// The detail of that log entry.
        pub stuck_detail: Option<String>,
        pub step: String,
        /// As stored; see [`direction`](Self::direction()).
        pub direction: String,
        /// The outstanding command.
        pub command_id: Option<String>,
        /// As stored; see [`wait`](Self::wait()).
        pub wait: String,
        /// The participant's reason for the wait.
        pub waiting_reason: Option<String>,
        /// Sends in a row without an ack.
        pub attempt: i32,
        /// How often the command was sent again after its ack.
        pub asks: i32,
        /// Why it compensates, `UPPER_SNAKE`.
        pub failure_reason: Option<String>,
        /// Since when the command is outstanding.
        pub step_since: When,
        /// When its timer fires.
        pub next_action: Option<When>,
        pub changed: When,
    }
}

impl Stored for Saga {
    const SELECT: &'static str = "
        SELECT id, subject_id AS order_id, status, stuck_reason, step, direction, command_id, wait,
               waiting_reason, attempt, asks, failure->>'reason' AS failure_reason,
               CASE WHEN stuck_reason IS NOT NULL THEN (
                    SELECT detail FROM saga_log WHERE saga_id = sagas.id AND entry = 'STUCK'
                     ORDER BY seq DESC LIMIT 1) END AS stuck_detail,
               ARRAY[step_since, now()] AS step_since, ARRAY[updated_at, now()] AS changed,
               CASE WHEN next_action_at IS NOT NULL THEN ARRAY[next_action_at, now()] END AS next_action
          FROM sagas WHERE $1::uuid IS NULL OR subject_id = $1 ORDER BY started_at";
}

impl Saga {
    /// `None` if this version does not know the stored name.
    pub fn status(&self) -> Option<Status> {
        self.status.parse().ok()
    }

    /// `None` if this version does not know the stored name.
    pub fn direction(&self) -> Option<Direction> {
        self.direction.parse().ok()
    }

    /// Whether it waits for a refund that is pending at the card processor. That wait has no time budget.
    pub fn waits_for_pending_refund(&self) -> bool {
        self.waiting_reason.as_deref() == Some(crate::saga::REFUND_PENDING)
    }

    /// `None` if this version does not know the stored name.
    pub fn wait(&self) -> Option<Wait> {
        self.wait.parse().ok()
    }

    /// Whether it sleeps until its customer has authenticated.
    pub fn waits_for_customer(&self) -> bool {
        self.waiting_reason.as_deref() == Some(crate::saga::steps::CHALLENGE_OPEN)
            && self.stuck_reason.is_none()
    }

    /// Whether it has not finished.
    pub fn is_live(&self) -> bool {
        self.status().is_some_and(Status::is_live)
    }

    /// Whether an operator closed it: its order is listed, not judged.
    pub fn was_closed(&self) -> bool {
        self.status() == Some(Status::Failed)
    }

    /// Whether its step is being undone.
    pub fn is_backward(&self) -> bool {
        self.direction() == Some(Direction::Backward)
    }
}

row! {
    /// An entry of a saga's log; read by its order's id, in the order of the log.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct LogEntry {
        pub at: OffsetDateTime,
        /// The name of a [`tercet_saga::Entry`].
        pub entry: String,
        pub step: String,
        /// The entry is about the step's undo.
        pub is_undo: bool,
        pub detail: String,
    }
}

impl Stored for LogEntry {
    const SELECT: &'static str = "
        SELECT l.at, l.entry, l.step, l.direction = 'BACKWARD' AS is_undo, l.detail
          FROM saga_log l JOIN sagas s ON s.id = l.saga_id
         WHERE $1::uuid IS NULL OR s.subject_id = $1 ORDER BY l.seq";
}

row! {
    /// A message that order-service moved to its dead letters, of the latest 1,000; read by its order's id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct DeadLetter {
        /// As `tercet inbox` numbers it.
        pub id: i64,
        /// `ce_id`.
        pub event_id: Option<String>,
        pub topic: String,
        pub error: String,
        pub moved: When,
    }
}

impl Stored for DeadLetter {
    const SELECT: &'static str = "
        SELECT id, message_id AS event_id, topic, error, ARRAY[parked_at, now()] AS moved
          FROM (SELECT * FROM dead_letters ORDER BY id DESC LIMIT 1000) AS latest
         WHERE redriven_at IS NULL AND ($1::uuid IS NULL OR key IN (
               SELECT unnest(ARRAY[payment_id, reservation_id])::text FROM orders WHERE id = $1))";
}

/// The consumer and the time of an event's inbox row.
pub async fn inbox_row(
    connection: &mut PgConnection,
    event_id: Uuid,
) -> sqlx::Result<Option<(String, OffsetDateTime)>> {
    let row =
        sqlx::query_as("SELECT consumer, received_at FROM inbox_messages WHERE message_id = $1");
    row.bind(event_id).fetch_optional(connection).await
}

/// Every product's SKU in byte order, and whether the product is retired.
pub fn skus(connection: &mut PgConnection) -> BoxStream<'_, sqlx::Result<(String, bool)>> {
    sqlx::query_as(r#"SELECT sku, is_retired FROM products ORDER BY sku COLLATE "C""#)
        .fetch(connection)
}
