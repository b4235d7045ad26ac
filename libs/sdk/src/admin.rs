//! `SagaAdminService` serves any saga to `tercet saga` and the console.

pub use tercet_saga_postgres::protocol::admin::{
    FilterParser, Intervene, Operation, SagaAdmin, Why, Wish, problem,
};
