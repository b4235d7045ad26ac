//! Problems of the saga of an order whose charge is held back: its row cannot be read or saved, or
//! an operator intervenes.

use tercet_contracts::{
    order::v1::Order,
    saga::v1::{RetrySagaRequest, Wish},
};
use tercet_testbed::eventually;

use super::{change, delayed, released};
use crate::fixture::{FINISHES_WITHIN, System};

/// Sagas listed here cannot be saved.
const UNSAVABLE: &str = "
    CREATE TABLE unsavable (saga_id uuid PRIMARY KEY);
    CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
    BEGIN
        IF EXISTS (SELECT FROM public.unsavable WHERE saga_id = NEW.id) THEN
            RAISE 'not now';
        END IF;
        RETURN NEW;
    END $$;
    CREATE TRIGGER refuse BEFORE UPDATE ON sagas FOR EACH ROW
        WHEN (NEW.version <> OLD.version) EXECUTE FUNCTION refuse();";

pub(super) async fn prepare(system: &System) {
    let refuse = sqlx::raw_sql(UNSAVABLE).execute(&system.pools.order);
    refuse.await.unwrap();
}

pub(super) async fn unreadable(system: &System) -> Vec<String> {
    let order = delayed(system).await;
    let pool = &system.pools.order;
    let spoil = "UPDATE sagas SET data = jsonb_build_object('was', data), next_action_at = now()
                  WHERE subject_id = $1::uuid";
    change(pool, spoil, &order.order_id).await;
    put_off(system, &order).await;
    let repair = "UPDATE sagas SET data = data -> 'was', next_action_at = now()
                   WHERE subject_id = $1::uuid";
    change(pool, repair, &order.order_id).await;
    released(system, &order).await
}

pub(super) async fn unsavable(system: &System) -> Vec<String> {
    let order = delayed(system).await;
    let pool = &system.pools.order;
    let forbid = "INSERT INTO unsavable SELECT id FROM sagas WHERE subject_id = $1::uuid";
    change(pool, forbid, &order.order_id).await;
    let hurry = "UPDATE sagas SET next_action_at = now() WHERE subject_id = $1::uuid";
    change(pool, hurry, &order.order_id).await;
    put_off(system, &order).await;
    let allow = "DELETE FROM unsavable WHERE saga_id =
                     (SELECT id FROM sagas WHERE subject_id = $1::uuid)";
    change(pool, allow, &order.order_id).await;
    change(pool, hurry, &order.order_id).await;
    let has_fired = "SELECT next_action_at > now() FROM sagas WHERE subject_id = $1::uuid";
    holds(system, &order, has_fired).await;
    released(system, &order).await
}

pub(super) async fn intervention(system: &System) -> Vec<String> {
    let order = delayed(system).await;
    eventually("the saga is retried", FINISHES_WITHIN, async || {
        let version = "SELECT version FROM sagas WHERE id = $1::uuid";
        let version = sqlx::query_scalar(version).bind(&order.saga_id);
        let order_service = system.api.order_service();
        let request = order_service.request(RetrySagaRequest {
            saga_id: order.saga_id.clone(),
            wish: Some(Wish {
                actor: "e2e".to_owned(),
                reason: "to see".to_owned(),
                expected_version: version.fetch_one(&system.pools.order).await.ok()?,
            }),
        });
        order_service
            .saga_admin_service()
            .retry_saga(request)
            .await
            .ok()
    })
    .await;
    released(system, &order).await
}

/// Waits until the order's saga has been idle for longer than any of its timers.
async fn put_off(system: &System, order: &Order) {
    let is_put_off = "SELECT next_action_at > now() + interval '2 seconds' FROM sagas
                       WHERE subject_id = $1::uuid";
    holds(system, order, is_put_off).await;
}

/// Waits until the query returns true for the order's saga.
async fn holds(system: &System, order: &Order, question: &'static str) {
    eventually(question, FINISHES_WITHIN, async || {
        let answer = sqlx::query_scalar::<_, bool>(question).bind(&order.order_id);
        let holds = answer.fetch_one(&system.pools.order).await.ok()?;
        holds.then_some(())
    })
    .await;
}
