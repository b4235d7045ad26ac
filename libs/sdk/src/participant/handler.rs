//! The author's functions.

use std::{
    any::type_name,
    marker::PhantomData,
    panic::{AssertUnwindSafe, RefUnwindSafe, UnwindSafe},
    sync::Arc,
};

use futures::{FutureExt as _, future::BoxFuture};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use sqlx::PgConnection;
use tercet_participant::Direction;
use tercet_saga_postgres::SagaRef;
use tercet_statements::solo::Interrupted;
use tercet_work::sqlstate;
use tonic::Extensions;
use uuid::Uuid;

use super::{outside::Outside, request::Request};
use crate::{
    action::{Outcome, Undo, typed},
    command::Reply,
    error::{Error, Result},
};

/// The context that a handler or a local step gets with its argument: its transaction and the ids of its step.
#[derive(Debug)]
#[non_exhaustive]
pub struct Call<'a> {
    /// The transaction that also stores the reply. A handler must have no effect outside it, because after an error the
    /// transaction is rolled back and the undo does not run. A call to another system needs an
    /// [`Outside`](crate::Outside) handler.
    pub db: &'a mut PgConnection,
    /// The id of this step of this saga. The step's undo gets the same id, so use it as the key of what the step
    /// creates. A local step gets the saga's id.
    pub id: String,
    /// The id of the saga's subject: the thing that the saga is about, such as an order.
    pub subject_id: Uuid,
    result: Option<Value>,
    state: State,
}

impl<'a> Call<'a> {
    pub(crate) fn local(db: &'a mut PgConnection, saga: &SagaRef, state: &State) -> Self {
        Self {
            db,
            id: saga.saga_id.to_string(),
            subject_id: saga.subject_id,
            result: None,
            state: state.clone(),
        }
    }

    /// Returns to an undo the result of its step, even if the saga never got the reply. Returns `None` if the step has
    /// no result.
    ///
    /// # Errors
    /// Fails if an earlier release has stored a result that cannot be read as an `R`.
    pub fn result_for<A, R: DeserializeOwned>(
        &self,
        _action: impl Into<Undo<A, R>>,
    ) -> Result<Option<R>> {
        typed(self.result.as_ref())
    }

    /// Returns a clone of the value of type `T` that was given to [`Service::state`](crate::Service::state).
    ///
    /// # Errors
    /// Fails if the service has no value of that type.
    pub fn state<T: Clone + Send + Sync + 'static>(&self) -> Result<T> {
        self.state.get()
    }
}

/// The context that the handler of an [`Outside`](crate::Outside) call gets with its argument. It has no transaction.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OutsideCall {
    /// The id of this step of this saga. Each attempt and the undo get the same id, so send it as the idempotency key.
    pub id: String,
    /// The id of the saga's subject: the thing that the saga is about, such as an order.
    pub subject_id: Uuid,
    pub(crate) result: Option<Value>,
    pub(crate) state: State,
}

impl OutsideCall {
    pub(super) fn new(request: &Request, state: &State, result: Option<Value>) -> Self {
        Self {
            id: format!("{}:{}", request.key.saga_id, request.key.step),
            subject_id: request.subject_id,
            result,
            state: state.clone(),
        }
    }

    /// Returns to an undo the result of its step, or `None` if no attempt has returned one. An attempt may still have
    /// taken effect, so the undo must then find that effect by [`id`](Self::id).
    ///
    /// # Errors
    /// Fails if an earlier release has stored a result that cannot be read as an `R`.
    pub fn result_for<A, R: DeserializeOwned>(
        &self,
        _action: impl Into<Undo<A, R>>,
    ) -> Result<Option<R>> {
        typed(self.result.as_ref())
    }

    /// Returns a clone of the value of type `T` that was given to [`Service::state`](crate::Service::state).
    ///
    /// # Errors
    /// Fails if the service has no value of that type.
    pub fn state<T: Clone + Send + Sync + 'static>(&self) -> Result<T> {
        self.state.get()
    }
}

/// The application's values, by their types. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct State(Arc<Extensions>);

// Handlers get only clones, so no panic leaves a value in here half changed.
impl UnwindSafe for State {}
impl RefUnwindSafe for State {}

impl State {
    pub(crate) fn insert<T: Clone + Send + Sync + 'static>(&mut self, value: T) {
        Arc::make_mut(&mut self.0).insert(value);
    }

    /// These values, and those of `outer` that have other types.
    pub(crate) fn within(&self, outer: &Self) -> Self {
        let mut all = Extensions::clone(&outer.0);
        all.extend(Extensions::clone(&self.0));
        Self(Arc::new(all))
    }

    fn get<T: Clone + Send + Sync + 'static>(&self) -> Result<T> {
        let missing = || {
            format!(
                "there is no state of the type {}: add it with Service::state",
                type_name::<T>()
            )
        };
        Ok(self.0.get().cloned().ok_or_else(missing)?)
    }
}

/// A function that can be a handler or a local step. Every `async fn(Call<'_>, A) -> Result<T>` implements this trait.
pub trait Handler<'a, A, T>: Fn(Call<'a>, A) -> Self::Future + Send + Sync + 'static {
    /// The future that the function returns.
    type Future: Future<Output = Result<T>> + Send + 'a;
}

impl<'a, A, T, H, F> Handler<'a, A, T> for H
where
    H: Fn(Call<'a>, A) -> F + Send + Sync + 'static,
    F: Future<Output = Result<T>> + Send + 'a,
{
    type Future = F;
}

/// One named command.
#[derive(Clone)]
pub(crate) struct Named {
    pub(crate) name: &'static str,
    pub(crate) direction: Direction,
    pub(crate) handler: Arc<dyn AnyHandler>,
    /// The system that the handler calls, if it runs outside the transaction.
    pub(crate) outside: Option<Outside>,
    pub(crate) shares_transactions: bool,
    /// The participant that its declaration names.
    pub(crate) declared_for: &'static str,
}

impl Named {
    /// Returns whether concurrent commands share a transaction.
    pub(crate) fn is_batched(&self) -> bool {
        self.shares_transactions || self.outside.is_some()
    }

    pub(super) async fn call(
        &self,
        db: Option<&mut PgConnection>,
        call: OutsideCall,
        payload: &str,
    ) -> Result<Reply> {
        contained(self.handler.run(db, call, payload)).await
    }
}

/// Runs the author's code. Its error or its panic becomes a text, so that it cannot pass for an outage of this service.
pub(crate) async fn contained<T>(code: impl Future<Output = Result<T>>) -> Result<T> {
    match AssertUnwindSafe(code).catch_unwind().await {
        Ok(result) => result.map_err(|error| of_author(&error)),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or(panic.downcast_ref::<&str>().copied());
            Err(format!("it panicked: {}", text.unwrap_or("no message")).into())
        }
    }
}

pub(super) fn of_author(error: &Error) -> Error {
    if let Some(pause) = error.pause() {
        return Error::retry_after(pause);
    }
    match sqlstate(error.get_ref()).as_deref() {
        Some("40001" | "40P01") => Interrupted::Conflict(error.to_string()).into(),
        None if error.is_conflict() => Interrupted::Blocked.into(),
        _ => error.to_string().into(),
    }
}

/// A handler of either kind, without its types.
pub(crate) trait AnyHandler: Send + Sync {
    /// Whether the handler can read this payload.
    fn check(&self, payload: &str) -> serde_json::Result<()>;

    /// `db` is the transaction, unless it is the handler of an outside call.
    fn run<'a>(
        &'a self,
        db: Option<&'a mut PgConnection>,
        call: OutsideCall,
        payload: &'a str,
    ) -> BoxFuture<'a, Result<Reply>>;
}

/// A handler that gets a [`Call`].
pub(crate) struct InTransaction<H, A, T>(pub(crate) H, pub(crate) PhantomData<fn(A) -> T>);

/// A handler that gets an [`OutsideCall`].
pub(crate) struct WithoutTransaction<H, A>(pub(crate) H, pub(crate) PhantomData<fn(A)>);

/// What a handler returns: a command its reply, and an undo nothing.
pub(crate) trait Returned: 'static {
    fn into_reply(self) -> Result<Reply>;
}

impl Returned for () {
    fn into_reply(self) -> Result<Reply> {
        Ok(Reply::done())
    }
}

impl<R: Serialize + 'static> Returned for Outcome<R> {
    fn into_reply(self) -> Result<Reply> {
        Outcome::into_reply(self)
    }
}

impl<H, A, T> AnyHandler for InTransaction<H, A, T>
where
    H: for<'a> Handler<'a, A, T>,
    A: DeserializeOwned + Send,
    T: Returned,
{
    fn check(&self, payload: &str) -> serde_json::Result<()> {
        serde_json::from_str::<A>(payload).map(drop)
    }

    fn run<'a>(
        &'a self,
        db: Option<&'a mut PgConnection>,
        call: OutsideCall,
        payload: &'a str,
    ) -> BoxFuture<'a, Result<Reply>> {
        Box::pin(async move {
            let call = Call {
                db: db.ok_or("the handler needs a transaction")?,
                id: call.id,
                subject_id: call.subject_id,
                result: call.result,
                state: call.state,
            };
            let argument = serde_json::from_str(payload)?;
            (self.0)(call, argument).await?.into_reply()?.storable()
        })
    }
}

impl<H, A, F, T> AnyHandler for WithoutTransaction<H, A>
where
    H: Fn(OutsideCall, A) -> F + Send + Sync,
    A: DeserializeOwned + Send,
    F: Future<Output = Result<T>> + Send,
    T: Returned,
{
    fn check(&self, payload: &str) -> serde_json::Result<()> {
        serde_json::from_str::<A>(payload).map(drop)
    }

    fn run<'a>(
        &'a self,
        _db: Option<&'a mut PgConnection>,
        call: OutsideCall,
        payload: &'a str,
    ) -> BoxFuture<'a, Result<Reply>> {
        Box::pin(async move {
            let argument = serde_json::from_str(payload)?;
            (self.0)(call, argument).await?.into_reply()?.storable()
        })
    }
}
