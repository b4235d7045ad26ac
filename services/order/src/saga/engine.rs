//! The saga engine with this service's kinds of sagas.

use sqlx::{PgConnection, PgPool};
use tercet_order_model::saga::{
    StepInfo, is_placing, is_returning, kinds,
    steps::{CHARGE_PAYMENT, HOLD_PAYMENT},
};
use tercet_saga::{Definition, DefinitionError, Saga, Timing};
use tercet_saga_postgres::{Engine, EngineBuilder, EngineOptions, Participants, SagaRef, admin};
use tercet_telemetry::{propagation, spans};
use tracing::Span;
use uuid::Uuid;

use super::{
    after_sale::returns::ReturnLines, cancel::CancelOrder, participants::Services,
    place::PlaceOrder,
};
use crate::{
    domain::{Order, OrderId},
    error::Error,
    store::BATCH_CONNECTIONS,
};

/// `timing` has the budgets of the steps of an order that is charged at once. A hold gets that of the charge.
pub(crate) fn engine_builder(
    pool: PgPool,
    mut timing: Timing,
    services: &Services,
    options: EngineOptions,
) -> Result<EngineBuilder, DefinitionError> {
    // It fails if a budget is for no step.
    Definition::<PlaceOrder>::build(timing.clone())?;
    if let Some(&budget) = timing.budgets.get(CHARGE_PAYMENT) {
        timing = timing.budget(HOLD_PAYMENT, budget);
    }
    let mut builder = Engine::builder(pool, options).batch_connections(BATCH_CONNECTIONS);
    for kind in kinds() {
        builder = if is_placing(kind) {
            register::<PlaceOrder>(builder, kind, &timing, services)?
        } else if is_returning(kind) {
            register::<ReturnLines>(builder, kind, &timing, services)?
        } else {
            register::<CancelOrder>(builder, kind, &timing, services)?
        };
    }
    Ok(builder)
}

/// Registers the newest version, which starts new sagas, and the one before, whose sagas may still be running.
fn register<S: Saga>(
    mut builder: EngineBuilder,
    kind: &'static str,
    timing: &Timing,
    services: &Services,
) -> Result<EngineBuilder, DefinitionError>
where
    Services: Participants<S>,
{
    for version in (1..=S::VERSION).rev().take(2) {
        let mut timing = timing.clone();
        let has_step = |name: &str| StepInfo::of_saga(kind, version).any(|step| step.name == name);
        timing.budgets.retain(|name, _| has_step(name));
        let definition = Definition::<S>::of_kind(kind, version, timing)?;
        builder = builder.saga(definition, services.clone());
    }
    Ok(builder)
}

/// A new saga about this order. Its commands continue the current trace.
pub(crate) fn in_current_trace(saga_id: Uuid, order_id: OrderId) -> SagaRef {
    SagaRef {
        saga_id,
        subject_id: order_id.uuid(),
        traceparent: propagation::current_stored(),
    }
}

/// Links the current trace, that of a cancel or a return, to the one in which the order was placed.
pub(crate) async fn link_to_placing(conn: &mut PgConnection, order: &Order) -> Result<(), Error> {
    // The caller holds the order's lock, which the query would prolong.
    if !spans::is_exported(&Span::current()) {
        return Ok(());
    }
    let placing = admin::find(conn, order.saga_id.uuid()).await?;
    if let Some(traceparent) = placing.and_then(|saga| saga.traceparent) {
        let headers = propagation::stored_headers(&traceparent);
        propagation::add_link(&Span::current(), &headers);
    }
    Ok(())
}
