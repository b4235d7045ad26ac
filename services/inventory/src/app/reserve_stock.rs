//! Reserve a whole basket for an order, or nothing. "Out of stock" is an outcome, not an error.
//!
//! Many orders want the same units at the same time, and a saga repeats its command until it has an outcome. So
//! neither a race nor a repeat may take a unit twice. One transaction runs these steps for a batch of commands:
//!
//! 1. The guard of `tercet-participant` admits each command. A repeat gets its stored outcome and stops there.
//! 2. [`reserve_baskets`] takes the stock and inserts the reservations. A refusal is stored as a reservation too.
//! 3. Each outcome is stored with its guard and appended to the outbox.
//!
//! A crash before the commit leaves nothing, and the saga sends the command again. After the commit, the relay
//! publishes the outcome even if the reply is lost. If the saga never comes back, the reservation expires.
//!
//! The rest of the file after [`reserve_baskets`] is an optimisation for hot SKUs.

use std::time::Duration;

use sqlx::PgConnection;
use tercet_participant::{AdmittedCommand, Handler, Outcome, Transaction};

use super::Error;
use crate::{
    domain::{
        Basket, OrderId, ReservationId, Sku,
        event::{EventKind, ReservationEvent},
        last_units,
    },
    outbox::events,
    store::{
        reservations::{self, ReserveResult, Wanted},
        shards,
    },
};

/// The command to reserve an order's basket.
#[derive(Debug)]
pub(crate) struct ReserveStock {
    /// The saga chooses the reservation's ID.
    pub(crate) id: ReservationId,
    pub(crate) order_id: OrderId,
    pub(crate) basket: Basket,
    /// The stock stays reserved for this long, or for the service's maximum if that is shorter.
    pub(crate) ttl: Duration,
}

pub(crate) struct Reserve {
    ttl_max: Duration,
    scope: ShardScope,
    is_recovery: bool,
}

impl Reserve {
    pub(super) fn new(ttl_max: Duration) -> Self {
        Self {
            ttl_max,
            scope: ShardScope::One,
            is_recovery: false,
        }
    }

    /// For `tercet recover`, which takes lost stock again under the mark.
    pub(super) fn for_recovery(ttl_max: Duration) -> Self {
        Self {
            is_recovery: true,
            ..Self::new(ttl_max)
        }
    }
}

impl Handler for Reserve {
    type Command = ReserveStock;
    type Error = Error;
    const CRASH_POINT: &str = "inventory.reserve";

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, ReserveStock>],
    ) -> Result<Vec<Outcome>, Error> {
        let wanted = calls.iter().map(|call| Wanted {
            id: call.command.id,
            order_id: call.command.order_id,
            saga_id: call.key.saga_id,
            basket: &call.command.basket,
            ttl: call.command.ttl.min(self.ttl_max),
            missing_lines: Vec::new(),
            is_recovery: self.is_recovery,
        });
        let wanted: Vec<Wanted<'_>> = wanted.collect();
        let kinds = match self.scope {
            ShardScope::One => reserve_baskets(tx.conn(), wanted, ShardScope::One).await?,
            ShardScope::All => reserve_from_all_shards(tx.conn(), wanted).await?,
        };
        let mut outcomes = Vec::with_capacity(calls.len());
        for (AdmittedCommand { command, .. }, kind) in calls.iter().zip(kinds) {
            let event = ReservationEvent::first(command.id, command.order_id, kind);
            outcomes.push(Outcome::Now(events::event(&event)?));
        }
        Ok(outcomes)
    }

    /// Tries all shards of a hot SKU. That takes a new transaction, because they must be locked in order.
    fn fallback(&self, error: &Error) -> Option<Self> {
        let scope = ShardScope::All;
        matches!(error, Error::MaybeInAnotherShard).then_some(Self { scope, ..*self })
    }

    fn bytes(&self, command: &ReserveStock) -> usize {
        command.basket.skus().len() * Sku::MAX_LEN
    }
}

/// One conditional update reserves the baskets if there is enough stock for all. If not, the earlier baskets get the
/// last units, and the statement runs again with the others flagged as refused.
async fn reserve_baskets(
    conn: &mut PgConnection,
    mut wanted: Vec<Wanted<'_>>,
    scope: ShardScope,
) -> Result<Vec<EventKind>, Error> {
    let available = match reservations::reserve(conn, &wanted).await? {
        ReserveResult::Written(kinds) => return Ok(kinds),
        ReserveResult::TooFew { available } => available,
    };
    let baskets: Vec<&Basket> = wanted.iter().map(|order| order.basket).collect();
    let missing = last_units(&baskets, available);
    for (order, missing_lines) in wanted.iter_mut().zip(missing) {
        order.missing_lines = missing_lines;
    }
    if scope == ShardScope::One {
        check_no_other_shards(conn, &wanted).await?;
    }
    match reservations::reserve(conn, &wanted).await? {
        ReserveResult::Written(kinds) => Ok(kinds),
        ReserveResult::TooFew { .. } => Err(Error::StockChanged),
    }
}

/// Which [`shards`] of a hot SKU are used. Other SKUs have only one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ShardScope {
    One,
    All,
}

/// A basket must not be refused while another shard may have its stock. The baskets that are not refused must find
/// theirs in the shards that are locked.
async fn check_no_other_shards(
    conn: &mut PgConnection,
    wanted: &[Wanted<'_>],
) -> Result<(), Error> {
    let contested: Vec<&str> = wanted.iter().flat_map(contested_skus).collect();
    if shards::is_any_sharded(conn, &contested).await? {
        return Err(Error::MaybeInAnotherShard);
    }
    Ok(())
}

/// Returns the missing SKUs of a refused basket, and all SKUs of any other.
fn contested_skus<'a>(wanted: &'a Wanted<'_>) -> Vec<&'a str> {
    if wanted.missing_lines.is_empty() {
        return wanted.basket.skus();
    }
    let missing = wanted.missing_lines.iter();
    missing.map(|line| line.sku.as_str()).collect()
}

async fn reserve_from_all_shards(
    conn: &mut PgConnection,
    wanted: Vec<Wanted<'_>>,
) -> Result<Vec<EventKind>, Error> {
    let skus: Vec<&str> = wanted
        .iter()
        .flat_map(|order| order.basket.skus())
        .collect();
    shards::gather(conn, &skus).await?;
    let kinds = reserve_baskets(conn, wanted, ShardScope::All).await?;
    shards::distribute(conn, &skus).await?;
    Ok(kinds)
}
