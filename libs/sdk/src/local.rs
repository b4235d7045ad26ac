//! A step in the saga's own database.

use std::{any::type_name, fmt, sync::Arc};

use futures::future::BoxFuture;
use serde_json::{Value, json};
use sqlx::{
    PgConnection,
    types::{Json, JsonRawValue},
};
use tercet_saga_postgres::admin;
use uuid::Uuid;

use crate::{
    command::{Results, Sql},
    error::Result,
    participant::{Call, Handler},
};

type Run = dyn for<'a> Fn(Call<'a>, Inputs) -> BoxFuture<'a, Result> + Send + Sync;

/// A local step: a function that runs in the transaction that saves the saga. Use it as a saga's `type Local`.
///
/// Two local steps are equal if they have the same function, and the arguments given to [`new`](Self::new) have the
/// same `Debug` output.
#[derive(Clone)]
#[non_exhaustive]
pub struct Local {
    name: &'static str,
    argument: Option<Arc<dyn fmt::Debug + Send + Sync>>,
    needs: Needs,
    pub(crate) run: Arc<Run>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Needs {
    Data,
    Results,
    Failure,
}

/// What is read for a step while the transaction still has the libraries' settings.
pub(crate) struct Inputs {
    data: Box<JsonRawValue>,
    results: Results,
    failure: Option<Value>,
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
            needs: Needs::Data,
            argument: Some(Arc::new(argument.clone())),
            ..Self::with_results(function, move |_| Ok(argument.clone()))
        }
    }

    /// Creates a local step as [`new`](Self::new) does, but makes its argument from the results of earlier steps.
    pub fn with_results<A, F: for<'a> Handler<'a, A, ()>>(
        function: F,
        argument: impl Fn(&Results) -> Result<A> + Send + Sync + 'static,
    ) -> Self {
        let run: Arc<Run> = Arc::new(move |call, inputs| match argument(&inputs.results) {
            Ok(argument) => Box::pin(function(call, argument)),
            Err(error) => Box::pin(async { Err(error) }),
        });
        Self {
            name: type_name::<F>(),
            argument: None,
            needs: Needs::Results,
            run,
        }
    }

    pub(crate) async fn read_inputs(
        &self,
        conn: &mut PgConnection,
        saga_id: Uuid,
        data: Box<JsonRawValue>,
    ) -> sqlx::Result<Inputs> {
        let (results, failure) = match self.needs {
            Needs::Data => Default::default(),
            Needs::Results => (admin::results(conn, saga_id).await?, None),
            Needs::Failure => {
                let details = admin::details(conn, saga_id).await?;
                let failure = details.failure.map(|it| {
                    json!({ "reason": it.reason, "message": it.message, "detail": it.detail, "errors": details.last_errors })
                });
                (details.results, failure)
            }
        };
        Ok(Inputs {
            data,
            results: Results(results),
            failure,
        })
    }
}

impl From<Sql> for Local {
    fn from(Sql(sql): Sql) -> Self {
        let needs = match (sql.contains("$3"), sql.contains("$4")) {
            (_, true) => Needs::Failure,
            (true, false) => Needs::Results,
            (false, false) => Needs::Data,
        };
        let run: Arc<Run> = Arc::new(move |call, inputs| {
            let statement = sqlx::query(sql)
                .bind(call.subject_id)
                .bind(Json(inputs.data))
                .bind(Json(inputs.results.0))
                .bind(inputs.failure);
            Box::pin(async { Ok(statement.execute(call.db).await.map(drop)?) })
        });
        Self {
            name: sql,
            argument: None,
            needs,
            run,
        }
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
