//! The saga engine with this service's kinds of sagas.

use sqlx::PgPool;
use tercet_order_model::saga::{OrderSaga, Previous};
use tercet_saga::{Definition, DefinitionError, Saga as _, Timing};
use tercet_saga_postgres::{Engine, EngineBuilder, EngineOptions, OtherVersion, Participants};

use super::{cancel_order::CancelOrder, participants::Services, place_order::PlaceOrder};
use crate::store::BATCH_CONNECTIONS;

/// `timing` has the step budgets of [`PlaceOrder`]; [`CancelOrder`] has none.
pub fn engine(
    pool: PgPool,
    timing: Timing,
    services: Services,
    options: EngineOptions,
) -> Result<Engine, DefinitionError> {
    let without_budgets = Timing {
        budgets: Timing::default().budgets,
        ..timing.clone()
    };
    let builder = Engine::builder(pool, options).batch_connections(BATCH_CONNECTIONS);
    let builder = register::<PlaceOrder, _>(builder, timing, services.clone())?;
    let builder = register::<CancelOrder, _>(builder, without_budgets, services)?;
    Ok(builder.build())
}

/// Registers a saga and its previous version, whose sagas may still be running.
fn register<S: OrderSaga, P: Participants<S> + Clone>(
    builder: EngineBuilder,
    mut timing: Timing,
    services: P,
) -> Result<EngineBuilder, DefinitionError> {
    let builder = builder.saga(Definition::<S>::build(timing.clone())?, services.clone());
    if !Previous::<S>::EXISTS {
        return Ok(builder);
    }
    // A budget for a step that a definition does not have is an error.
    let steps = Previous::<S>::steps();
    (timing.budgets).retain(|name, _| steps.iter().any(|step| step.name() == name));
    let previous = Definition::<Previous<S>>::build(timing)?;
    Ok(builder.saga(previous, OtherVersion::<S, P>::new(services)))
}
