//! Changes of locked reservations, as a part of the transaction's last statement.
//!
//! Many orders wait for the same stock rows, and a lock lasts until the commit. So the stock is changed last, for all
//! reservations of a batch together. One statement changes their states, locks the stock rows in their fixed order,
//! moves the units and writes the journal. If a reservation or a stock row is not as expected, the statement fails and
//! the transaction is rolled back, so the stock never differs from its journal.

use tercet_statements::Statement;

use super::{LOCKED_STATE_CHANGED, column};
use crate::domain::{Movement, Reservation, ReservationId, State};

const CHANGE: &str = "change AS MATERIALIZED (
    SELECT * FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::bigint[], $6::bigint[])
             AS change (id, old_state, new_state, movement, on_hand_sign, reserved_sign)
), reservation AS (
    UPDATE reservations r SET state = new_state, version = version + 1, updated_at = now()
      FROM change WHERE r.id = change.id AND r.state = old_state
    RETURNING r.id
), line AS MATERIALIZED (
    SELECT l.sku, l.shard, movement, on_hand_sign * quantity AS on_hand,
           reserved_sign * quantity AS reserved, l.reservation_id
      FROM change JOIN reservation_lines l ON l.reservation_id = change.id
     WHERE movement IS NOT NULL
), total AS MATERIALIZED (
    SELECT sku, shard, sum(on_hand)::bigint AS on_hand, sum(reserved)::bigint AS reserved
      FROM line GROUP BY sku, shard
), locked AS MATERIALIZED (
    SELECT s.sku, s.shard, s.on_hand + t.on_hand AS on_hand, s.reserved + t.reserved AS reserved
      FROM total t JOIN stock s ON s.sku = t.sku AND s.shard = t.shard
     ORDER BY s.shard, s.sku FOR UPDATE OF s
), moved AS (
    UPDATE stock s SET on_hand = l.on_hand, reserved = l.reserved
      FROM locked l WHERE s.sku = l.sku AND s.shard = l.shard
    RETURNING s.sku
), journal AS (
    INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, reservation_id)
    SELECT sku, movement, on_hand, reserved, reservation_id FROM line
)";

/// A change of a reservation that the caller has locked.
#[derive(Debug)]
pub(crate) struct Change {
    id: ReservationId,
    old_state: State,
    new_state: State,
    movement: Option<Movement>,
}

impl Change {
    /// Without a `movement`, its stock stays as it is.
    pub(crate) fn new(reservation: &Reservation, state: State, movement: Option<Movement>) -> Self {
        Self {
            id: reservation.id,
            old_state: reservation.state,
            new_state: state,
            movement,
        }
    }
}

/// Changes the states of reservations, raises their versions by one, and moves their stock.
pub(crate) fn change(statement: &mut Statement, changes: &[Change]) {
    if changes.is_empty() {
        return;
    }
    let sign =
        |sign: fn(Movement) -> i64| column(changes, |change| change.movement.map_or(0, sign));
    let part = statement.with(CHANGE);
    part.bind(column(changes, |change| change.id.uuid()))
        .bind(column(changes, |change| change.old_state.as_str()))
        .bind(column(changes, |change| change.new_state.as_str()))
        .bind(column(changes, |change| {
            change.movement.map(Movement::as_str)
        }))
        .bind(sign(Movement::on_hand_sign))
        .bind(sign(Movement::reserved_sign));
    statement.require(
        "(SELECT count(*) FROM reservation) = (SELECT count(*) FROM change)",
        LOCKED_STATE_CHANGED,
    );
    statement.require(
        "(SELECT count(*) FROM moved) = (SELECT count(*) FROM total)",
        "stock rows are missing for some lines of a reservation",
    );
}
