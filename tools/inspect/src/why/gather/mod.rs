//! Reads the [`Facts`]: the services' databases, Kafka, the card processor's port and the services' `/readyz`,
//! concurrently. A part that does not answer in time is a fact as well.

mod charges;
mod connector;
mod database;
mod gateway;
mod search;

use std::time::Duration;

pub(super) use charges::extra_charges;
use database::{Database, STEP_WITHIN};
use futures::future::join_all;
use tercet_client::service::{PerService, Service};
use tercet_order_model::archive::{self, Tombstone};
use tercet_order_model::saga::StepInfo;
use tercet_postgres_check::{Fault, stalls};

use super::{
    Cause,
    facts::{Facts, Ids, Missing, Rows},
    id::{self, Id},
};
use crate::{connect::ANSWER_WITHIN, endpoints::Endpoints, health::Parts, models::model};

/// The order's tombstone, or its parcels and returns.
type Beside = (Option<Tombstone>, Option<tercet_order_model::rows::Sold>);

/// Nothing is waited for beyond this: the card processor's answer, a connection, and three steps.
pub(crate) const READ_WITHIN: Duration =
    Duration::from_secs(2 * ANSWER_WITHIN.as_secs() + 3 * STEP_WITHIN.as_secs());

/// Reads everything about the id that `text` is.
pub async fn gather(endpoints: &Endpoints, text: &str) -> Facts {
    gather_with_archive(endpoints, text).await.0
}

/// Also returns what [`Facts`] cannot have.
pub(super) async fn gather_with_archive(endpoints: &Endpoints, text: &str) -> (Facts, Beside) {
    let (id, key) = id::parse(text);
    let resolved = match &id {
        Id::Gateway(path) => gateway::resolve(endpoints, path).await,
        _ => Ok(id.clone()),
    };
    let named = resolved.as_ref().unwrap_or(&id);
    let ((found, mut databases, beside), mut parts) = tokio::join!(
        read(endpoints.databases.urls(), named, key),
        Parts::query(endpoints, ANSWER_WITHIN)
    );
    parts.gateway = parts.gateway.and(resolved.map(drop));
    let stopped = databases.as_mut().into_iter();
    let stopped = stopped.filter_map(|(_, rows)| rows.as_mut().ok()?.connector.as_mut());
    join_all(stopped.map(|it| connector::add_failure(it, endpoints.connect_url.as_ref()))).await;
    let returns = beside.1.iter().flat_map(|sold| &sold.after_sale.returns);
    let completed = returns.filter(|taken| taken.is_completed());
    let facts = Facts {
        asked: text.trim().to_owned(),
        returned_minor: completed.map(|taken| taken.amount_minor).sum(),
        found,
        databases,
        parts,
    };
    (facts, beside)
}

/// No step of a saga writes these tables.
const BESIDE_A_LIVE_SAGA: [&str; 4] = [
    "products",
    "bulk_jobs",
    "archived_orders",
    "idempotency_keys",
];

/// Returns the first database that withholds progress, and the cause that this is. A lock counts only if
/// `is_unexplained`, because it may be brief, and only where the saga's step writes.
pub(super) async fn stall(
    endpoints: &Endpoints,
    facts: &Facts,
    is_unexplained: bool,
) -> Option<(Service, Cause, Fault)> {
    let live = facts.saga().filter(|saga| saga.is_live());
    let step = live.and_then(|saga| StepInfo::find(&saga.step));
    let ask = async |service: Service| {
        facts.no_answer(service).is_none().then_some(())?;
        let database = Database::open(service, endpoints.databases.urls()[service]).await;
        let standby = database.step(|connection| Box::pin(stalls::missing_standby(connection)));
        if let Some(fault) = standby.await? {
            return Some((service, Cause::DatabaseDown, fault));
        }
        let is_needed = step.is_none_or(|step| [Service::Order, step.service].contains(&service));
        (is_unexplained && is_needed).then_some(())?;
        let mut tables = model(service).locked_tables();
        tables.retain(|table| live.is_none() || !BESIDE_A_LIVE_SAGA.contains(table));
        let locks = match step {
            Some(step) if step.service != service => stalls::Locks::OfTables,
            _ => stalls::Locks::OfTablesAndRows,
        };
        let lock = database.step(move |connection| {
            Box::pin(async move { stalls::blocking_lock(connection, &tables, locks).await })
        });
        Some((service, Cause::LockHeld, lock.await??))
    };
    join_all(Service::ALL.map(ask))
        .await
        .into_iter()
        .flatten()
        .next()
}

fn of_outbox(error: tercet_outbox::Error) -> sqlx::Error {
    match error {
        tercet_outbox::Error::Database(error) => error,
        other => sqlx::Error::Decode(other.into()),
    }
}

/// Searches all databases for the id, asks the order database for the order's other ids, and reads the rows.
async fn read(
    urls: PerService<&str>,
    id: &Id,
    text: &str,
) -> (Option<Ids>, PerService<Result<Rows, Missing>>, Beside) {
    let databases = PerService::join(|service| Database::open(service, urls[service])).await;
    let searches = Service::ALL.map(|service| databases[service].search(id, text));
    let found = join_all(searches).await.into_iter().flatten().next();
    let (found, beside) = complete(&databases.order, found, id).await;
    let rows = PerService::join(|service| databases[service].read(found.as_ref())).await;
    (found, rows, beside)
}

/// Only the order database has all ids of an order, or else its tombstone.
async fn complete(orders: &Database, found: Option<Ids>, id: &Id) -> (Option<Ids>, Beside) {
    let archived_by = match (&found, id) {
        (Some(ids), _) => ids.order,
        (None, Id::Uuid(id, _) | Id::Command(id)) => *id,
        (None, Id::Gateway(_) | Id::Key) => return (None, (None, None)),
    };
    let partial = found.clone();
    let read = orders.step(move |connection| {
        Box::pin(async move {
            if let Some(ids) = &partial
                && let Some(all) = search::all_ids(connection, ids).await?
            {
                let sold = crate::records::of(connection, ids.order).await?.pop();
                return Ok((Some(all), (None, sold)));
            }
            Ok((
                partial,
                (archive::find(connection, archived_by).await?, None),
            ))
        })
    });
    read.await.unwrap_or((found, (None, None)))
}
