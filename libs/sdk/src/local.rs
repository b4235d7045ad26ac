//! A step in the saga's own database.

use std::{any::type_name, fmt, sync::Arc};

use futures::future::BoxFuture;
use sqlx::PgConnection;
use tercet_saga_postgres::admin;
use uuid::Uuid;

use crate::{
    command::Results,
    error::Result,
    participant::{Call, Handler},
};

type Run = dyn for<'a> Fn(Call<'a>, &Results) -> BoxFuture<'a, Result> + Send + Sync;

/// A local step: a function that runs in the transaction that saves the saga. Use it as a saga's `type Local`.
///
/// Two local steps are equal if they have the same function, and the arguments given to [`new`](Self::new) have the
/// same `Debug` output.
#[derive(Clone)]
#[non_exhaustive]
pub struct Local {
    name: &'static str,
    /// `None` if the argument is made from results.
    argument: Option<Arc<dyn fmt::Debug + Send + Sync>>,
    pub(crate) run: Arc<Run>,
}

impl Local {
    /// Creates a local step that calls `function` with `argument`.
    ///
    /// `function` is an `async fn(Call<'_>, A) -> Result`, and must change nothing but `call.db`. Its `call.id` is the
    /// saga's id. After an error the transaction is rolled back, and runs again later.
    pub fn new<A: Clone + fmt::Debug + Send + Sync + 'static>(
        function: impl for<'a> Handler<'a, A, ()>,
        argument: A,
    ) -> Self {
        Self {
            argument: Some(Arc::new(argument.clone())),
            ..Self::with_results(function, move |_| Ok(argument.clone()))
        }
    }

    /// Creates a local step as [`new`](Self::new) does, but makes its argument from the results of earlier steps.
    pub fn with_results<A, F: for<'a> Handler<'a, A, ()>>(
        function: F,
        argument: impl Fn(&Results) -> Result<A> + Send + Sync + 'static,
    ) -> Self {
        let run: Arc<Run> = Arc::new(move |call, results| match argument(results) {
            Ok(argument) => Box::pin(function(call, argument)),
            Err(error) => Box::pin(async { Err(error) }),
        });
        Self {
            name: type_name::<F>(),
            argument: None,
            run,
        }
    }

    /// Call it while the transaction still has the libraries' settings.
    pub(crate) async fn read_results(
        &self,
        conn: &mut PgConnection,
        saga_id: Uuid,
    ) -> sqlx::Result<Results> {
        if self.argument.is_some() {
            return Ok(Results::default());
        }
        admin::results(conn, saga_id).await.map(Results)
    }
}

impl PartialEq for Local {
    fn eq(&self, other: &Self) -> bool {
        format!("{self:?}") == format!("{other:?}")
    }
}

impl fmt::Debug for Local {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)?;
        self.argument
            .iter()
            .try_for_each(|it| write!(f, "({it:?})"))
    }
}
