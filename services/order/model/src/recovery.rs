//! What `tercet recover` reads of orders, and its record of the cases. See docs/operate/recovery.md.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use sqlx::{PgConnection, Row as _, postgres::PgRow};
use tercet_model::{detach::Rules, installation::has_table, row};
use tercet_saga::{Class, Direction, Status};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    OrderState, Service,
    domain::{AfterSale, card_minor},
    saga::{
        StepInfo,
        steps::{
            CAPTURE_PAYMENT, CHALLENGE_OPEN, CHARGE_PAYMENT, COMMIT_STOCK, HOLD_PAYMENT,
            RESERVE_STOCK, SELL_STOCK,
        },
    },
};

row! {
    /// An order, and the position of its latest saga.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct Order {
        pub id: Uuid,
        /// As stored; see [`state`](Self::state()).
        pub state: String,
        pub version: i64,
        pub currency: String,
        /// What its card pays.
        pub card_minor: i64 = read_card_minor,
        pub payment_method: String,
        /// Quantity by SKU.
        pub lines: BTreeMap<String, i64> = tercet_model::json,
        pub payment_id: Uuid,
        pub reservation_id: Uuid,
        /// The saga that places it.
        pub saga_id: Uuid,
        /// The latest saga that cancels it.
        pub cancel_saga_id: Option<Uuid>,
        pub saga_ids: Vec<Uuid>,
        /// Those that an operator has closed.
        pub closed_saga_ids: Vec<Uuid>,
        pub saga_status: String,
        pub saga_step: String,
        pub saga_direction: String,
        pub saga_version: i64,
        pub stuck_reason: Option<String>,
        /// Whether it shows a failed refund.
        pub has_refund_failure: bool,
        /// The version of the payment's event that set or cleared that.
        pub payment_version: i64,
        /// Whether its money is held first.
        pub has_hold: bool = read_has_hold,
        pub waiting_reason: Option<String>,
        pub reference: Option<String>,
        pub replaces_order_id: Option<Uuid>,
        /// Of its lines, without adjustments.
        pub price_minor: i64,
        pub after_sale: AfterSale = after_sale,
        /// See [`pause`](crate::pause).
        pub is_paused: bool,
        /// That of any kind which has not finished. An order has at most one.
        pub live_saga: Option<LiveSaga> = tercet_model::optional_json,
        /// The ids of its events that the outbox has, by version.
        pub event_ids: BTreeMap<i64, Uuid> = tercet_model::json,
    }
}

fn read_card_minor(row: &PgRow, _field: &str) -> sqlx::Result<i64> {
    row.try_get("total_minor").map(card_minor)
}

fn read_has_hold(row: &PgRow, field: &str) -> sqlx::Result<bool> {
    Ok(row.try_get("is_customer_present")? && read_card_minor(row, field)? > 0)
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
pub struct LiveSaga {
    pub id: Uuid,
    pub version: i64,
    /// Its participant has said that it is working on the command, and not only before the order's pause.
    pub is_acked: bool,
    /// It has changed a moment ago, so an answer may be on its way.
    pub is_busy: bool,
}

fn after_sale(row: &PgRow, column: &str) -> sqlx::Result<AfterSale> {
    Ok(tercet_model::optional_json(row, column)?.unwrap_or_default())
}

impl Order {
    /// `None` if this version does not know the stored name.
    pub fn state(&self) -> Option<OrderState> {
        OrderState::parse(&self.state).ok()
    }

    /// Whether its saga has not finished.
    pub fn is_live(&self) -> bool {
        self.saga_status.parse().is_ok_and(Status::is_live)
    }

    /// Whether an operator closed its saga, and so took over its payment and its reservation.
    pub fn was_closed(&self) -> bool {
        self.saga_status == Status::Failed.as_str()
    }

    /// Whether its saga waits for a step that the participant has undone.
    pub fn is_stuck_after_restore(&self) -> bool {
        self.stuck_reason.as_deref() == Some(tercet_saga::RESTORED) && !self.is_compensating()
    }

    /// Whether its saga goes forward, and has not reached its pivot.
    pub fn can_turn_back(&self) -> bool {
        let step = StepInfo::find(&self.saga_step);
        self.is_live()
            && !self.is_compensating()
            && step.is_some_and(|step| step.class == Class::Compensatable)
    }

    /// Whether a published event of this order is lost. A later event may have taken its version.
    pub fn lacks_event(&self, version: i64, id: Uuid) -> bool {
        version > self.version
            || self
                .event_ids
                .get(&version)
                .is_some_and(|stored| *stored != id)
    }

    /// Whether its saga goes forward, after the stock was reserved, or is about to take its sale back.
    pub fn relies_on_reservation(&self) -> bool {
        let is_forward = !self.is_compensating() && self.saga_step != RESERVE_STOCK;
        self.is_live() && (is_forward || self.saga_step == SELL_STOCK)
    }

    /// Whether its saga sleeps until the customer has authenticated.
    pub fn waits_for_customer(&self) -> bool {
        self.waiting_reason.as_deref() == Some(CHALLENGE_OPEN)
    }

    /// Whether its saga has sold the stock, and captures the hold.
    pub fn is_capturing(&self) -> bool {
        self.is_live() && self.saga_step == CAPTURE_PAYMENT
    }

    /// Whether its saga goes forward, and does not ask for the hold again.
    pub fn relies_on_hold(&self) -> bool {
        self.waits_for_customer()
            || self.is_capturing()
            || (self.saga_step == SELL_STOCK && !self.is_compensating())
    }

    /// The step that opens its payment.
    pub fn payment_step(&self) -> &'static str {
        if self.has_hold {
            HOLD_PAYMENT
        } else {
            CHARGE_PAYMENT
        }
    }

    /// The step that commits its reservation.
    pub fn commit_step(&self) -> &'static str {
        if self.has_hold {
            SELL_STOCK
        } else {
            COMMIT_STOCK
        }
    }

    /// Whether its saga is at the last undo.
    pub fn is_releasing_stock(&self) -> bool {
        self.is_live() && self.is_compensating() && self.saga_step == RESERVE_STOCK
    }

    /// Whether neither the order nor the position of its saga differs. A retry changes neither.
    pub fn is_where(&self, earlier: &Self) -> bool {
        self.version == earlier.version
            && self.saga_status == earlier.saga_status
            && self.saga_step == earlier.saga_step
    }

    /// Whether its saga undoes its steps.
    pub fn is_compensating(&self) -> bool {
        self.saga_direction == Direction::Backward.as_str()
    }
}

/// These orders, or all.
pub async fn orders(
    connection: &mut PgConnection,
    ids: Option<&[Uuid]>,
) -> sqlx::Result<Vec<Order>> {
    let orders = sqlx::query_as(
        "SELECT o.id, state, o.version, currency, total_minor, payment_method, payment_id, reservation_id,
                saga_id, cancel_saga_id, ARRAY(SELECT id FROM sagas WHERE subject_id = o.id) AS saga_ids,
                ARRAY(SELECT id FROM sagas WHERE subject_id = o.id AND status = 'FAILED') AS closed_saga_ids,
                coalesce((SELECT jsonb_object_agg(line->>'sku', line->'quantity')
                          FROM jsonb_array_elements(lines) AS line), '{}') AS lines,
                coalesce(s.status, '') AS saga_status, coalesce(s.step, '') AS saga_step,
                coalesce(s.direction, '') AS saga_direction, coalesce(s.version, 0) AS saga_version, s.stuck_reason,
                refund_failure IS NOT NULL AS has_refund_failure, payment_version, s.waiting_reason, after_sale,
                (details ? 'customer_present') IS TRUE AS is_customer_present, details->>'reference' AS reference,
                paused.since IS NOT NULL AS is_paused, (details->>'replaces_order_id')::uuid AS replaces_order_id,
                (SELECT coalesce(sum(quantity * unit_price_minor), 0)::bigint
                   FROM jsonb_to_recordset(lines) AS line (quantity bigint, unit_price_minor bigint)) AS price_minor,
                (SELECT jsonb_build_object('id', id, 'version', version,
                            'is_acked', wait IN ('ACKED', 'ASLEEP') AND updated_at > coalesce(paused.since, '-infinity'),
                            'is_busy', updated_at > greatest(paused.since, now() - interval '2 seconds'))
                   FROM sagas WHERE subject_id = o.id AND status || '' IN ('RUNNING', 'COMPENSATING') LIMIT 1) AS live_saga,
                coalesce((SELECT jsonb_object_agg(aggregate_version, event_id) FROM outbox_events
                           WHERE aggregate_type = 'order' AND aggregate_id = o.id::text), '{}') AS event_ids
         FROM orders o LEFT JOIN sagas s ON s.id = coalesce(cancel_saga_id, saga_id)
              LEFT JOIN paused_orders paused ON paused.order_id = o.id
         WHERE $1::uuid[] IS NULL OR o.id IN (SELECT unnest($1))",
    );
    orders.bind(ids).fetch_all(connection).await
}

/// When the oldest order was placed that was still being placed at `since` or later; `since` if none is older.
pub async fn oldest_unfinished(
    connection: &mut PgConnection,
    since: OffsetDateTime,
) -> sqlx::Result<OffsetDateTime> {
    let oldest = sqlx::query_scalar(
        "SELECT least($1, min(started_at)) FROM sagas
         WHERE kind LIKE 'place-%' AND (updated_at >= $1 OR status IN ('RUNNING', 'COMPENSATING'))",
    );
    let oldest = oldest.bind(since);
    oldest.fetch_one(connection).await
}

/// Those of `ids` that name an archived order or its payment.
pub async fn archived(connection: &mut PgConnection, ids: &[Uuid]) -> sqlx::Result<Vec<Uuid>> {
    let archived = sqlx::query_scalar(
        "SELECT id FROM unnest($1::uuid[]) AS id
         WHERE EXISTS (SELECT FROM archived_orders WHERE order_id = id)
            OR EXISTS (SELECT FROM archived_orders WHERE payment_id = id)",
    );
    archived.bind(ids).fetch_all(connection).await
}

/// By aggregate: the version up to which its published events are accounted for.
pub type Recovered = BTreeMap<(Service, Uuid), i64>;

/// All aggregates that were recovered. None in a schema that lacks their table.
pub async fn recovered(connection: &mut PgConnection) -> sqlx::Result<Recovered> {
    recovered_among(connection, None).await
}

/// The same of these aggregates, or of all.
pub async fn recovered_among(
    connection: &mut PgConnection,
    ids: Option<&[Uuid]>,
) -> sqlx::Result<Recovered> {
    if !has_table(connection, "recovered_aggregates").await? {
        return Ok(Recovered::new());
    }
    let rows = sqlx::query_as(
        "SELECT service, aggregate_id, max(version) FROM recovered_aggregates
          WHERE $1::uuid[] IS NULL OR aggregate_id = ANY ($1) GROUP BY service, aggregate_id",
    );
    let rows: Vec<(String, Uuid, i64)> = rows.bind(ids).fetch_all(connection).await?;
    let known =
        |(service, id, version): (String, _, _)| Some(((Service::named(&service)?, id), version));
    Ok(rows.into_iter().filter_map(known).collect())
}

/// Whether an order, a payment or a reservation was recovered.
pub async fn is_recovered(connection: &mut PgConnection, id: Uuid) -> sqlx::Result<bool> {
    sqlx::query_scalar("SELECT EXISTS (SELECT FROM recovered_aggregates WHERE aggregate_id = $1)")
        .bind(id)
        .fetch_one(connection)
        .await
}

/// Adds to [`recovered`].
pub async fn insert_recovered(
    connection: &mut PgConnection,
    aggregates: &Recovered,
) -> sqlx::Result<()> {
    let rows = aggregates.iter();
    let rows = rows.map(|((service, id), version)| (*id, service.facts().name, *version));
    let (ids, services, versions): (Vec<_>, Vec<_>, Vec<_>) = rows.collect();
    let insert = sqlx::query(
        "INSERT INTO recovered_aggregates (aggregate_id, service, version)
         SELECT * FROM unnest($1::uuid[], $2::text[], $3::bigint[]) ON CONFLICT DO NOTHING",
    );
    let insert = insert.bind(ids).bind(services).bind(versions);
    insert.execute(connection).await?;
    Ok(())
}

/// The ids of the lost orders that an operator has kept, and of their payments.
pub async fn kept(connection: &mut PgConnection) -> sqlx::Result<BTreeSet<Uuid>> {
    if !has_table(connection, "kept_orders").await? {
        return Ok(BTreeSet::new());
    }
    let ids = sqlx::query_scalar(
        "SELECT id FROM kept_orders, unnest(ARRAY[order_id, payment_id]) AS id WHERE id IS NOT NULL",
    );
    Ok(ids.fetch_all(connection).await?.into_iter().collect())
}

/// Adds to [`kept`].
pub async fn insert_kept(
    connection: &mut PgConnection,
    order_id: Uuid,
    payment_id: Option<Uuid>,
) -> sqlx::Result<()> {
    let insert = sqlx::query("INSERT INTO kept_orders VALUES ($1, $2) ON CONFLICT DO NOTHING");
    let insert = insert.bind(order_id).bind(payment_id);
    insert.execute(connection).await.map(drop)
}

/// Locks the order, and returns whether its [`AfterSale`] is as it was read. Its payment's sums and its replacements
/// change without a new version.
pub async fn lock_if_unchanged(connection: &mut PgConnection, order: &Order) -> sqlx::Result<bool> {
    let lock = sqlx::query("SELECT after_sale FROM orders WHERE id = $1 FOR UPDATE");
    let row = lock.bind(order.id).fetch_optional(connection).await?;
    row.map_or(Ok(false), |row| {
        Ok(after_sale(&row, "after_sale")? == order.after_sale)
    })
}

/// Makes an order show whether its payment owes a failed refund at `payment_version`. Returns `false`, and changes
/// nothing, if the order has changed since it was read. Otherwise its row stays locked.
pub async fn save_refund_failure(
    connection: &mut PgConnection,
    order: &Order,
    failure: Option<&str>,
    payment_version: i64,
) -> sqlx::Result<bool> {
    let update = sqlx::query(
        "UPDATE orders SET refund_failure = $3, payment_version = $4 WHERE id = $1 AND version = $2",
    );
    let update = update.bind(order.id).bind(order.version);
    let update = update.bind(failure).bind(payment_version);
    Ok(update.execute(connection).await?.rows_affected() > 0)
}

/// Adds an order's id and a detail to the audit log for each step that is not there yet.
pub async fn log_recovery_steps(
    connection: &mut PgConnection,
    actor: &str,
    reason: &str,
    steps: Vec<(Uuid, String)>,
) -> sqlx::Result<()> {
    let (orders, details): (Vec<_>, Vec<_>) = steps.into_iter().unzip();
    let insert = sqlx::query(
        "INSERT INTO audit_entries (actor, reason, action, target, detail)
         SELECT $1, $2, 'RECOVER', id::text, step.detail FROM unnest($3::uuid[], $4::text[]) AS step (id, detail)
         WHERE NOT EXISTS (SELECT FROM audit_entries logged
                           WHERE (action, target, logged.detail, reason) = ('RECOVER', step.id::text, step.detail, $2))",
    );
    let insert = insert.bind(actor).bind(reason).bind(orders).bind(details);
    insert.execute(connection).await?;
    Ok(())
}

/// The endpoints are disabled, because settings that were copied too name the original's receivers. The epoch stands
/// for [`is_detached`](crate::webhooks::EndpointState::is_detached), and enabling an endpoint clears it.
pub const DETACH: Rules = Rules::new(
    "orders",
    &["products", "saga_definitions", "webhook_endpoints"],
    "INSERT INTO order_history_reader DEFAULT VALUES;
     UPDATE webhook_endpoints SET is_disabled = true, throttled_until = 'epoch', since = now()",
);
