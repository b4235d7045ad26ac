//! The participant under test, and a saga that calls it.

use std::{collections::BTreeMap, time::Duration};

use serde_json::json;
use sqlx::{PgPool, types::Json};
use tercet_outbox::Wake;
use tercet_participant::{
    Ack, AdmittedCommand, CommandKey, Direction, Endpoint, Error, Event, Handler, Outcome,
    Participant, Transaction,
};
use tercet_testbed::postgres::TestDatabase;
use uuid::Uuid;

pub(crate) const TOPIC: &str = "shipping.events";
pub(crate) const WITHIN: Duration = Duration::from_mins(1);

const SCHEMA: &str = "CREATE TABLE shipments (
    order_id uuid PRIMARY KEY,
    parcels  int  NOT NULL CHECK (parcels >= 0),
    version  bigint NOT NULL DEFAULT 1
)";

pub(crate) fn event(order: Uuid, version: i64, event_type: &str) -> Event {
    let payload = json!({ "orderId": order });
    Event::new("shipment", order, version, event_type, payload)
}

/// Ships this number of parcels. The order has its saga's ID.
pub(crate) struct Ship;

impl Handler for Ship {
    type Command = i32;
    type Error = Error;
    const CRASH_POINT: &str = "shipping.ship";

    async fn execute(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, i32>,
    ) -> Result<Outcome, Error> {
        sqlx::query("INSERT INTO shipments (order_id, parcels) VALUES ($1, $2)")
            .bind(call.key.saga_id)
            .bind(call.command)
            .execute(tx.conn())
            .await?;
        Ok(Outcome::Now(event(call.key.saga_id, 1, "Shipped")))
    }
}

pub(crate) struct Recall;

impl Handler for Recall {
    type Command = ();
    type Error = Error;
    const CRASH_POINT: &str = "shipping.recall";

    fn direction(&self) -> Direction {
        Direction::Backward
    }

    async fn execute(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, ()>,
    ) -> Result<Outcome, Error> {
        let order = call.key.saga_id;
        if call.nothing_to_undo {
            return Ok(Outcome::Now(event(order, 1, "NothingToRecall")));
        }
        let recall = "UPDATE shipments SET parcels = 0, version = version + 1
                       WHERE order_id = $1 RETURNING version";
        let recall = sqlx::query_scalar(recall).bind(order);
        let version = recall.fetch_one(tx.conn()).await?;
        Ok(Outcome::Now(event(order, version, "Recalled")))
    }
}

pub(crate) fn key(saga_id: Uuid, direction: &str, epoch: i64) -> CommandKey {
    CommandKey {
        saga_id,
        step: "ship".to_owned(),
        command_id: format!("{saga_id}:ship:{direction}"),
        epoch,
    }
}

pub(crate) fn forward(saga: Uuid) -> CommandKey {
    key(saga, "forward", 1)
}

/// An event that waits for the relay.
pub(crate) struct Pending {
    pub(crate) id: Uuid,
    pub(crate) name: String,
    pub(crate) payload: serde_json::Value,
    pub(crate) headers: BTreeMap<String, String>,
}

pub(crate) struct Shipping {
    database: TestDatabase,
    pub(crate) participant: Participant,
    pub(crate) ships: Endpoint<Ship>,
    pub(crate) recalls: Endpoint<Recall>,
}

impl Shipping {
    pub(crate) async fn start() -> Self {
        let schemas = [tercet_command_guard::SCHEMA, tercet_outbox::SCHEMA, SCHEMA];
        let database = TestDatabase::from_sql("participant", &schemas).await;
        let participant = Participant::new(database.pool().clone(), Wake::default(), TOPIC);
        Self {
            ships: participant.endpoint(Ship),
            recalls: participant.endpoint(Recall),
            participant,
            database,
        }
    }

    pub(crate) fn pool(&self) -> &PgPool {
        self.database.pool()
    }

    pub(crate) async fn ship(&self, saga: Uuid, parcels: i32) -> Result<Ack, Error> {
        self.ships.submit(forward(saga), parcels).await
    }

    pub(crate) async fn recall(&self, saga: Uuid) -> Result<Ack, Error> {
        self.recalls.submit(key(saga, "backward", 1), ()).await
    }

    pub(crate) async fn parcels(&self, saga: Uuid) -> Option<i32> {
        let parcels = sqlx::query_scalar("SELECT parcels FROM shipments WHERE order_id = $1");
        parcels
            .bind(saga)
            .fetch_optional(self.pool())
            .await
            .unwrap()
    }

    pub(crate) async fn events(&self, saga: Uuid) -> Vec<Pending> {
        let events = sqlx::query_as(
            "SELECT event_id, event_type, payload, headers
               FROM outbox_events e JOIN outbox_pending USING (id)
              WHERE e.aggregate_id = $1::text AND topic = $2 ORDER BY id",
        );
        let events = events.bind(saga).bind(TOPIC).fetch_all(self.pool()).await;
        let pending = |(id, name, payload, Json(headers))| Pending {
            id,
            name,
            payload,
            headers,
        };
        events.unwrap().into_iter().map(pending).collect()
    }

    pub(crate) async fn event_names(&self, saga: Uuid) -> Vec<String> {
        let events = self.events(saga).await;
        events.into_iter().map(|it| it.name).collect()
    }

    /// The number of transactions that wrote the guards.
    pub(crate) async fn transactions(&self) -> i64 {
        let count = sqlx::query_scalar("SELECT count(DISTINCT xmin::text) FROM command_guards");
        count.fetch_one(self.pool()).await.unwrap()
    }

    /// Until it ends, this transaction blocks the shipment of `saga`.
    pub(crate) async fn block(&self, saga: Uuid) -> sqlx::PgTransaction<'static> {
        let mut tx = self.pool().begin().await.unwrap();
        let insert = sqlx::query("INSERT INTO shipments (order_id, parcels) VALUES ($1, 0)");
        insert.bind(saga).execute(&mut *tx).await.unwrap();
        tx
    }
}

pub(crate) fn sagas<const N: usize>() -> [Uuid; N] {
    [(); N].map(|()| Uuid::now_v7())
}
