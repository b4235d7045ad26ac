//! The gRPC service `SagaAdminService`, through which `tercet saga` and the console inspect and operate any saga.

pub use tercet_saga_postgres::protocol::admin::{
    FilterParser, Intervene, Operation, SagaAdmin, Why, Wish, problem,
};
