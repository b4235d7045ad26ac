//! The saga engine with this service's kinds of sagas.

use sqlx::PgPool;
use tercet_order_model::saga::{OrderSaga, Previous};
use tercet_saga::{Definition, DefinitionError, Saga, Timing};
use tercet_saga_postgres::{Engine, EngineBuilder, EngineOptions, OtherVersion, Participants};

use super::{
    cancel_order::CancelOrder,
    participants::Services,
    place_order::{CHARGE_PAYMENT, PlaceOrder},
    place_with_hold::{HOLD_PAYMENT, PlaceWithHold},
    return_lines::ReturnLines,
    variants::{CancelFree, PlaceFree, PlaceWithReference, ReturnFree},
};
use crate::layers::store::BATCH_CONNECTIONS;

/// `timing` has the step budgets of [`PlaceOrder`]. A hold gets that of the charge.
pub fn engine(
    pool: PgPool,
    mut timing: Timing,
    services: Services,
    options: EngineOptions,
) -> Result<Engine, DefinitionError> {
    // It fails if a budget is for no step.
    Definition::<PlaceOrder>::build(timing.clone())?;
    if let Some(&budget) = timing.budgets.get(CHARGE_PAYMENT) {
        timing = timing.budget(HOLD_PAYMENT, budget);
    }
    let kinds = Kinds { timing, services };
    let builder = Engine::builder(pool, options).batch_connections(BATCH_CONNECTIONS);
    let builder = kinds.register::<PlaceOrder, PlaceOrder>(builder)?;
    let builder = kinds.register::<PlaceWithHold, PlaceWithHold>(builder)?;
    let builder = kinds.register::<PlaceWithReference, PlaceWithHold>(builder)?;
    let builder = kinds.register::<PlaceFree, PlaceWithHold>(builder)?;
    let builder = kinds.register::<CancelOrder, CancelOrder>(builder)?;
    let builder = kinds.register::<CancelFree, CancelOrder>(builder)?;
    let builder = kinds.register::<ReturnLines, ReturnLines>(builder)?;
    let builder = kinds.register::<ReturnFree, ReturnLines>(builder)?;
    Ok(builder.build())
}

struct Kinds {
    timing: Timing,
    services: Services,
}

impl Kinds {
    /// Registers `S` with the participants of `Like`, and its previous version, whose sagas may still be running.
    fn register<S: OrderSaga, Like>(
        &self,
        builder: EngineBuilder,
    ) -> Result<EngineBuilder, DefinitionError>
    where
        Like: Saga<Data = S::Data, Command = S::Command, Local = S::Local, Reply = S::Reply>,
        Services: Participants<Like>,
    {
        let services = || OtherVersion::<Like, _>::new(self.services.clone());
        let builder = builder.saga(self.definition::<S>()?, services());
        if !Previous::<S>::EXISTS {
            return Ok(builder);
        }
        Ok(builder.saga(self.definition::<Previous<S>>()?, services()))
    }

    fn definition<S: Saga>(&self) -> Result<Definition<S>, DefinitionError> {
        let (steps, mut timing) = (S::steps(), self.timing.clone());
        (timing.budgets).retain(|name, _| steps.iter().any(|step| step.name() == name));
        Definition::build(timing)
    }
}
