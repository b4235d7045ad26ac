//! Transactions that only read, and wait for no lock.

use std::time::Duration;

use futures::future::BoxFuture;
use sqlx::{ConnectOptions as _, Connection as _, PgConnection};
use tercet_client::service::Service;
use tokio::{sync::Mutex, time::timeout};

use super::search;
use crate::{
    connect::ANSWER_WITHIN,
    health::database_error,
    models::model,
    records, schema,
    why::{
        facts::{Ids, Missing, Rows},
        id::Id,
    },
};

/// A step has up to 20 round trips.
pub(super) const STEP_WITHIN: Duration = Duration::from_secs(8);
/// One snapshot for each step: over a slow network, an order may finish between two reads. The server measures the
/// timeouts, so the network does not count. They are not options of the session, which a connection pooler drops.
const BEGIN: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY;
    SET LOCAL statement_timeout = '3s'; SET LOCAL lock_timeout = '200ms'";

impl From<sqlx::Error> for Missing {
    fn from(error: sqlx::Error) -> Self {
        Self::NoAnswer(database_error(&error))
    }
}

/// One service's database.
pub(super) struct Database {
    service: Service,
    state: Mutex<State>,
}

enum State {
    Open(Box<PgConnection>),
    /// Nothing more can be read. This is the result.
    Ended(Box<Result<Rows, Missing>>),
}

impl Database {
    pub(super) async fn open(service: Service, url: &str) -> Self {
        let connected = timeout(ANSWER_WITHIN, connect(url)).await;
        let connected = connected.map_err(|_| {
            Missing::NoAnswer(format!("no answer within {} ms", ANSWER_WITHIN.as_millis()))
        });
        let state = match connected.and_then(|connection| Ok(connection?)) {
            Ok(connection) => State::Open(Box::new(connection)),
            Err(missing) => State::Ended(Box::new(Err(missing))),
        };
        Self {
            service,
            state: Mutex::new(state),
        }
    }

    /// The ids that this database has for `id`. `None` also if it was not searched: [`read`](Self::read) says why.
    pub(super) async fn search(&self, id: &Id, text: &str) -> Option<Ids> {
        let (service, id, text) = (self.service, id.clone(), text.to_owned());
        let searched = self.step(move |connection| {
            Box::pin(async move {
                schema::require_support(service, connection).await?;
                // While a whole table is locked, a read would wait for it.
                let locks = model(service).table_locks(connection).await?;
                if !locks.is_empty() {
                    return Ok((None, locks));
                }
                Ok((search::find(service, connection, &id, &text).await?, locks))
            })
        });
        let (found, locks) = searched.await?;
        if !locks.is_empty() {
            let rows = Rows {
                locks,
                ..Rows::default()
            };
            *self.state.lock().await = State::Ended(Box::new(Ok(rows)));
        }
        found
    }

    /// The rows that the service has for the order, or why they are not known.
    pub(super) async fn read(&self, ids: Option<&Ids>) -> Result<Rows, Missing> {
        let service = self.service;
        let mut rows = Ok(Rows::default());
        if let Some(ids) = ids.cloned() {
            let read = self.step(move |it| Box::pin(read_rows(service, it, ids)));
            rows = read.await.flatten().ok_or_else(|| {
                Missing::NotRead(
                    "its id was not found in the order database, or not read".to_owned(),
                )
            });
        }
        match &*self.state.lock().await {
            State::Open(_) => rows,
            State::Ended(result) => (**result).clone(),
        }
    }

    /// Runs statements. `None` if this step or an earlier one failed; the reason becomes the database's result.
    pub(super) async fn step<T>(
        &self,
        work: impl FnOnce(&mut PgConnection) -> BoxFuture<'_, sqlx::Result<T>>,
    ) -> Option<T> {
        let mut state = self.state.lock().await;
        let State::Open(connection) = &mut *state else {
            return None;
        };
        let service = self.service;
        let step = async {
            let mut transaction = connection.begin_with(BEGIN).await?;
            let value = work(&mut transaction).await?;
            transaction.rollback().await.map(|()| value)
        };
        let missing = match timeout(STEP_WITHIN, step).await {
            Ok(Ok(value)) => return Some(value),
            Ok(Err(error @ sqlx::Error::Io(_))) => error.into(),
            Ok(Err(sqlx::Error::Configuration(refusal))) => Missing::NotRead(refusal.to_string()),
            Ok(Err(error)) => Missing::NotRead(format!(
                "the {service} database answers, but a query failed: {}",
                database_error(&error)
            )),
            Err(_) => Missing::NotRead(format!(
                "the {service} database accepted the connection, but its queries took more than {} s",
                STEP_WITHIN.as_secs()
            )),
        };
        *state = State::Ended(Box::new(Err(missing)));
        None
    }
}

async fn connect(url: &str) -> sqlx::Result<PgConnection> {
    let options = crate::connect::database_options(url)?.application_name("tercet why");
    options.connect().await
}

/// `None` if the id under which `service` has its part of the order is not known.
async fn read_rows(
    service: Service,
    connection: &mut PgConnection,
    ids: Ids,
) -> sqlx::Result<Option<Rows>> {
    let Some(key) = ids.of(service) else {
        return Ok(None);
    };
    let mut rows = Rows::read(service, connection, key).await?;
    rows.events = records::of(connection, key).await?;
    super::connector::read(connection, &mut rows).await?;
    let has_guard = service.is_participant();
    if let Some(saga) = ids.saga.filter(|_| has_guard) {
        rows.guards = records::of(connection, saga).await?;
    }
    let locks = model(service).row_locks(connection, has_guard, key, ids.saga, &ids.skus);
    rows.locks = locks.await?;
    Ok(Some(rows))
}
