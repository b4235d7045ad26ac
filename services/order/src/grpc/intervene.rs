//! Interventions in sagas: protobuf → app request, or all field violations.

use tercet_contracts::saga::v1::{Wish, close_saga_request::OrderEnd as PbOrderEnd};
use tercet_service_kit::access;
use tonic::Status;
use uuid::Uuid;

use super::{convert::take, status};
use crate::{
    app::{Intervene, Operation, OrderEnd},
    domain::{Remark, Violation},
};

pub(super) fn retry(saga_id: &str, wish: Option<Wish>) -> Result<Intervene, Status> {
    parse(saga_id, wish, Ok(Operation::Retry))
}

pub(super) fn turn_back(saga_id: &str, wish: Option<Wish>) -> Result<Intervene, Status> {
    parse(saga_id, wish, Ok(Operation::TurnBack))
}

pub(super) fn close(
    saga_id: &str,
    wish: Option<Wish>,
    order_end: i32,
) -> Result<Intervene, Status> {
    let end = match PbOrderEnd::try_from(order_end) {
        Ok(PbOrderEnd::Confirmed) => Ok(OrderEnd::Confirmed),
        Ok(PbOrderEnd::Cancelled) => Ok(OrderEnd::Cancelled),
        Ok(PbOrderEnd::Unspecified) | Err(_) => Err("must be CONFIRMED or CANCELLED"),
    };
    parse(saga_id, wish, end.map(Operation::Close))
}

fn parse(
    saga_id: &str,
    wish: Option<Wish>,
    operation: Result<Operation, &'static str>,
) -> Result<Intervene, Status> {
    let wish = wish.unwrap_or_default();
    let mut violations: Vec<Violation> = Vec::new();
    let saga_id = Uuid::try_parse(saga_id).map_err(|_| "must be the UUID of a saga");
    let saga_id = take(&mut violations, "saga_id", saga_id);
    let actor = Remark::parse(&access::actor(&wish.actor));
    let actor = take(&mut violations, "wish.actor", actor);
    let reason = Remark::parse(&wish.reason);
    let reason = take(&mut violations, "wish.reason", reason);
    let version = match wish.expected_version {
        version @ 1.. => Ok(version),
        _ => Err("must be the current version of the saga, 1 or more"),
    };
    let version = take(&mut violations, "wish.expected_version", version);
    let operation = take(&mut violations, "order_end", operation);
    match (saga_id, actor, reason, version, operation) {
        (Some(saga_id), Some(actor), Some(reason), Some(expected_version), Some(operation)) => {
            Ok(Intervene {
                saga_id,
                operation,
                actor,
                reason,
                expected_version,
            })
        }
        _ => Err(status::invalid(violations)),
    }
}
