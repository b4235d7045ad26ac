//! Converts requests to domain types, and domain types to responses. A request with invalid fields is
//! rejected with all of them in one status.

use std::time::Duration;

use tercet_contracts::{
    inventory::v1 as pb,
    saga::v1::{CommandContext, Direction},
};
use tercet_grpc_status::FieldViolations;
use tercet_participant::protocol::{command_key, complete};
use tercet_participant::{self as participant, CommandKey};
use tercet_service_kit::page_token;
use tonic::{Request, Status};
use uuid::Uuid;

use crate::{
    app::{ReleaseReservation, ReserveStock, RestockLines, ReturnStock},
    domain::{
        Adjustment, Basket, Delta, Line, OrderId, Quantity, Reservation, ReservationId, ShardCount,
        Sku, State, StockLevel,
    },
};

/// The `nanos` of a valid `google.protobuf.Duration` are less than this.
const NANOS_PER_SECOND: i32 = 1_000_000_000;
const TTL_MIN: Duration = Duration::from_secs(1);
const TTL_MAX: Duration = Duration::from_hours(7 * 24);
const REASON_CHARS_MAX: usize = 200;
const PAGE_DEFAULT: u32 = 50;
const PAGE_MAX: u32 = 200;
const LIST_STOCK: &str = "stock";

fn reservation_id(text: &str, violations: &mut FieldViolations) -> Option<ReservationId> {
    violations.take("reservation_id", ReservationId::parse(text))
}

fn order_id(text: &str, violations: &mut FieldViolations) -> Option<OrderId> {
    violations.take("order_id", OrderId::parse(text))
}

pub(super) fn reserve_stock(
    call: Request<pb::ReserveStockRequest>,
) -> Result<(CommandKey, ReserveStock), Status> {
    let mut violations = FieldViolations::default();
    let context = call.get_ref().context.as_ref();
    let key = command_key(&call, context, Direction::Forward, &mut violations);
    let request = call.into_inner();
    let id = reservation_id(&request.reservation_id, &mut violations);
    let order_id = order_id(&request.order_id, &mut violations);
    let basket = basket(request.lines, &mut violations);
    let ttl = request
        .hold_ttl
        .filter(|ttl| ttl.nanos < NANOS_PER_SECOND)
        .and_then(|ttl| Duration::try_from(ttl).ok())
        .filter(|ttl| (TTL_MIN..=TTL_MAX).contains(ttl))
        .ok_or("must be one second to seven days");
    let ttl = violations.take("hold_ttl", ttl);
    let command = (|| {
        Some(ReserveStock {
            id: id?,
            order_id: order_id?,
            basket: basket?,
            ttl: ttl?,
        })
    })();
    complete(key.zip(command), violations)
}

fn basket(lines: Vec<pb::StockLine>, violations: &mut FieldViolations) -> Option<Basket> {
    let count = lines.len();
    let lines: Vec<Line> = lines
        .into_iter()
        .take(Basket::LINES_MAX + 1)
        .enumerate()
        .filter_map(|(at, line)| {
            let sku = violations.take(format!("lines[{at}].sku"), Sku::parse(&line.sku));
            let quantity = Quantity::parse(line.quantity);
            let quantity = violations.take(format!("lines[{at}].quantity"), quantity);
            Some(Line {
                sku: sku?,
                quantity: quantity?,
            })
        })
        .collect();
    if lines.len() == count || count == 0 || count > Basket::LINES_MAX {
        violations.take("lines", Basket::from_lines(lines))
    } else {
        None
    }
}

pub(crate) fn commit_reservation(
    call: &Request<pb::CommitReservationRequest>,
) -> Result<(CommandKey, ReservationId), Status> {
    let request = call.get_ref();
    let mut violations = FieldViolations::default();
    let context = request.context.as_ref();
    let key = command_key(call, context, Direction::Forward, &mut violations);
    let id = reservation_id(&request.reservation_id, &mut violations);
    complete(key.zip(id), violations)
}

pub(super) fn release_reservation(
    call: &Request<pb::ReleaseReservationRequest>,
) -> Result<(CommandKey, ReleaseReservation), Status> {
    let request = call.get_ref();
    let mut violations = FieldViolations::default();
    let context = request.context.as_ref();
    let key = command_key(call, context, Direction::Backward, &mut violations);
    let id = reservation_id(&request.reservation_id, &mut violations);
    let order_id = order_id(&request.order_id, &mut violations);
    let command = id
        .zip(order_id)
        .map(|(id, order_id)| ReleaseReservation { id, order_id });
    complete(key.zip(command), violations)
}

/// This RPC is a step of one saga and an undo in another, so the caller chooses its direction.
pub(super) fn return_stock(
    call: &Request<pb::ReturnStockRequest>,
) -> Result<(CommandKey, ReturnStock), Status> {
    let request = call.get_ref();
    let mut violations = FieldViolations::default();
    let context = request.context.as_ref();
    let (expected, direction) = match context.map(CommandContext::direction) {
        Some(Direction::Backward) => (Direction::Backward, participant::Direction::Backward),
        _ => (Direction::Forward, participant::Direction::Forward),
    };
    let key = command_key(call, context, expected, &mut violations);
    let id = reservation_id(&request.reservation_id, &mut violations);
    let order_id = order_id(&request.order_id, &mut violations);
    let command = id.zip(order_id).map(|(id, order_id)| ReturnStock {
        id,
        order_id,
        direction,
    });
    complete(key.zip(command), violations)
}

pub(super) fn restock_lines(
    call: Request<pb::RestockLinesRequest>,
) -> Result<(CommandKey, RestockLines), Status> {
    let mut violations = FieldViolations::default();
    let context = call.get_ref().context.as_ref();
    let key = command_key(&call, context, Direction::Forward, &mut violations);
    let request = call.into_inner();
    let id = reservation_id(&request.reservation_id, &mut violations);
    let order_id = order_id(&request.order_id, &mut violations);
    let is_sellable = !request.unsellable;
    let basket = if request.lines.is_empty() {
        None
    } else {
        basket(request.lines, &mut violations)
    };
    let command = id.zip(order_id).map(|(id, order_id)| RestockLines {
        id,
        order_id,
        lines: basket.iter().flat_map(Basket::lines).collect(),
        is_sellable,
    });
    complete(key.zip(command), violations)
}

pub(crate) fn get_reservation(
    request: &pb::GetReservationRequest,
) -> Result<ReservationId, Status> {
    let mut violations = FieldViolations::default();
    let id = reservation_id(&request.reservation_id, &mut violations);
    complete(id, violations)
}

pub(crate) fn get_stock(request: &pb::GetStockRequest) -> Result<Sku, Status> {
    let mut violations = FieldViolations::default();
    let sku = violations.take("sku", Sku::parse(&request.sku));
    complete(sku, violations)
}

/// The last SKU of the previous page, and the page size.
pub(crate) fn list_stock(request: &pb::ListStockRequest) -> Result<(Option<Sku>, u32), Status> {
    let mut violations = FieldViolations::default();
    let size = page_token::size(request.page_size, PAGE_DEFAULT, PAGE_MAX);
    let size = violations.take("page_size", size);
    let after = page_token::decode(LIST_STOCK, &request.page_token);
    let after = violations.take("page_token", after);
    complete(after.zip(size), violations)
}

pub(crate) fn adjust_stock(request: &pb::AdjustStockRequest) -> Result<Adjustment, Status> {
    let mut violations = FieldViolations::default();
    let sku = violations.take("sku", Sku::parse(&request.sku));
    let delta = violations.take("on_hand_delta", Delta::parse(request.on_hand_delta));
    let id = Uuid::try_parse(&request.adjustment_id).map_err(|_| "must be a UUID");
    let id = violations.take("adjustment_id", id);
    let reason = request.reason.trim();
    let length = (1..=REASON_CHARS_MAX).contains(&reason.chars().count());
    violations.check(length, "reason", "must have 1 to 200 characters");
    let printable = !reason.chars().any(char::is_control);
    violations.check(printable, "reason", "must not have control characters");
    let parsed = (|| {
        Some(Adjustment {
            id: id?.into(),
            sku: sku?,
            delta: delta?,
            reason: reason.to_owned(),
        })
    })();
    complete(parsed, violations)
}

pub(crate) fn shard_stock(request: &pb::ShardStockRequest) -> Result<(Sku, ShardCount), Status> {
    let mut violations = FieldViolations::default();
    let sku = violations.take("sku", Sku::parse(&request.sku));
    let shards = violations.take("shards", ShardCount::parse(request.shards));
    complete(sku.zip(shards), violations)
}

pub(crate) fn reservation(reservation: Reservation) -> pb::Reservation {
    pb::Reservation {
        reservation_id: reservation.id.to_string(),
        order_id: reservation.order_id.to_string(),
        state: state(reservation.state).into(),
        lines: reservation
            .lines
            .into_iter()
            .map(|line| pb::StockLine {
                sku: line.sku.to_string(),
                quantity: line.quantity.get(),
            })
            .collect(),
        expire_time: reservation.expires_at.map(Into::into),
        create_time: Some(reservation.created_at.into()),
        update_time: Some(reservation.updated_at.into()),
        version: reservation.version,
    }
}

fn state(state: State) -> pb::reservation::State {
    match state {
        State::Pending => pb::reservation::State::Pending,
        State::Committed => pb::reservation::State::Committed,
        State::Released => pb::reservation::State::Released,
        State::Expired => pb::reservation::State::Expired,
        State::Refused => pb::reservation::State::Refused,
        State::Returned => pb::reservation::State::Returned,
    }
}

pub(crate) fn stock(level: &StockLevel) -> pb::Stock {
    pb::Stock {
        sku: level.sku.to_string(),
        on_hand: level.on_hand,
        reserved: level.reserved,
        available: level.available(),
        shards: i32::try_from(level.shards)
            .ok()
            .filter(|shards| *shards > 1)
            .unwrap_or_default(),
    }
}

pub(crate) fn stock_page(levels: &[StockLevel], more: bool) -> pb::ListStockResponse {
    let last = levels.last().filter(|_| more);
    pb::ListStockResponse {
        stock: levels.iter().map(stock).collect(),
        next_page_token: last
            .map(|level| page_token::encode(LIST_STOCK, &level.sku))
            .unwrap_or_default(),
    }
}
