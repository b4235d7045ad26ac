//! The author's functions.

use std::marker::PhantomData;

use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::{command::Reply, error::Result};

/// What a handler gets beside its argument.
#[derive(Debug)]
#[non_exhaustive]
pub struct Call<'a> {
    /// The transaction that also stores the reply. A handler must have no effect outside it, because it runs again
    /// after a rollback.
    pub db: &'a mut PgConnection,
    /// Names this step of this saga, and is the same for its undo: use it as the key of what the step creates.
    pub id: String,
    /// What the saga is about.
    pub subject_id: Uuid,
}

/// Any `async fn(Call<'_>, A) -> Result<T>`.
pub trait Handler<'a, A, T>: Fn(Call<'a>, A) -> Self::Future + Send + Sync + 'static {
    /// The future of that function.
    type Future: Future<Output = Result<T>> + Send + 'a;
}

impl<'a, A, T, H, F> Handler<'a, A, T> for H
where
    H: Fn(Call<'a>, A) -> F + Send + Sync + 'static,
    F: Future<Output = Result<T>> + Send + 'a,
{
    type Future = F;
}

/// A handler without its types.
pub(crate) trait AnyHandler: Send + Sync {
    /// Whether the handler can read this payload.
    fn check(&self, payload: &str) -> serde_json::Result<()>;
    fn run<'a>(&'a self, call: Call<'a>, payload: &'a str) -> BoxFuture<'a, Result<Reply>>;
}

pub(crate) struct Typed<H, A, T> {
    pub(crate) handler: H,
    pub(crate) reply: fn(T) -> Reply,
    pub(crate) argument: PhantomData<fn(A)>,
}

impl<H: for<'a> Handler<'a, A, T>, A: DeserializeOwned + Send, T> AnyHandler for Typed<H, A, T> {
    fn check(&self, payload: &str) -> serde_json::Result<()> {
        serde_json::from_str::<A>(payload).map(drop)
    }

    fn run<'a>(&'a self, call: Call<'a>, payload: &'a str) -> BoxFuture<'a, Result<Reply>> {
        Box::pin(async move {
            let argument = serde_json::from_str(payload)?;
            (self.handler)(call, argument).await.map(self.reply)
        })
    }
}
