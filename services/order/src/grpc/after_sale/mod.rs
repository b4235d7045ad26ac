//! Parcels and returns: protobuf → app request, and back.

use std::collections::BTreeMap;

use tercet_admin::OperatorAction;
use tercet_contracts::order::v1 as pb;
use tercet_grpc_status::FieldViolations;
use tercet_service_kit::access;
use tonic::{Request, Status, metadata::MetadataMap};

use super::{
    convert::{idempotency_key, page_of},
    status::complete,
};
use crate::{
    app::ListWaiting,
    domain::{
        LINES_MAX, Link, LinkRequest, Order, OrderId, OrderState, QUANTITY_MAX, Report, Return,
        ReturnRequest, SagaId, Shipment, ShipmentState, Sku, Units, is_same_tracking_number,
    },
    store::orders::Waiting,
};

pub(super) fn list_waiting(
    request: &pb::ListWaitingOrdersRequest,
    filter: &str,
) -> Result<ListWaiting, Status> {
    let mut violations = FieldViolations::default();
    let page = page_of(
        &mut violations,
        filter,
        request.page_size,
        &request.page_token,
    );
    let (page_size, after) = complete(page, violations)?;
    Ok(ListWaiting {
        waiting: Waiting {
            is_claimed: request.claimed,
            includes_old: request.include_old,
        },
        after,
        page_size,
    })
}

/// Who packs: the caller's name, or without a credential the operator's, and the name that the request gives.
pub(super) fn packer(metadata: &MetadataMap, given: &str) -> Result<String, Status> {
    let given = given.trim();
    let mut violations = FieldViolations::default();
    let checked = violations.take("packer", tercet_money::card::check_reference(given));
    complete(checked, violations)?;
    let operator = OperatorAction::from_metadata(metadata)?.unwrap_or_default();
    let caller = access::actor(&operator.actor);
    let mut names = vec![caller.as_str(), given];
    names.retain(|name| !name.is_empty());
    names.dedup();
    Ok(names.join("/"))
}

pub(super) fn report(
    call: &Request<pb::ReportShipmentRequest>,
) -> Result<(OrderId, Report), Status> {
    use pb::shipment::State;
    let request = call.get_ref();
    let mut violations = FieldViolations::default();
    let id = violations.take("order_id", OrderId::parse(&request.order_id));
    let tracking_number = request.tracking_number.trim().to_owned();
    violations.take(
        "tracking_number",
        tercet_money::card::check_reference(&tracking_number),
    );
    let state = match violations.take("state", State::try_from(request.state)) {
        Some(State::Delivered) => ShipmentState::Delivered,
        Some(State::Undeliverable) => ShipmentState::Undeliverable,
        _ => ShipmentState::InTransit,
    };
    let lines = units(&request.lines, &mut violations);
    let replaces_tracking_number = request.replaces_tracking_number.trim().to_owned();
    violations.take(
        "replaces_tracking_number",
        tercet_money::card::check_reference(&replaces_tracking_number),
    );
    let is_extra = request.extra || !replaces_tracking_number.is_empty();
    if is_extra {
        violations.check(
            request.lines.is_empty(),
            "lines",
            "must be empty for an extra parcel",
        );
        if tracking_number.is_empty() {
            violations.add("tracking_number", "must not be empty for an extra parcel");
        } else if is_same_tracking_number(&tracking_number, &replaces_tracking_number) {
            violations.add("replaces_tracking_number", "must be that of another parcel");
        }
    }
    Ok((
        complete(id, violations)?,
        Report {
            tracking_number,
            lines,
            state,
            is_extra,
            replaces_tracking_number,
            packer: packer(call.metadata(), "")?,
        },
    ))
}

pub(super) fn return_lines(
    call: &Request<pb::ReturnLinesRequest>,
) -> Result<(OrderId, ReturnRequest), Status> {
    let request = call.get_ref();
    let mut violations = FieldViolations::default();
    let id = violations.take("order_id", OrderId::parse(&request.order_id));
    let key = (!request.validate_only).then(|| idempotency_key(call.metadata()));
    let key = key.and_then(|key| {
        key.map_err(|invalid| violations.add(invalid.field, invalid.description))
            .ok()
    });
    violations.check(
        request.refund_shipping || !request.lines.is_empty(),
        "lines",
        "must not be empty without refund_shipping",
    );
    violations.check(
        request.amount_minor.is_none_or(|minor| minor >= 0),
        "amount_minor",
        "must not be negative",
    );
    let mut replacement = None;
    if !request.replacement_order_id.is_empty() {
        replacement = violations.take(
            "replacement_order_id",
            OrderId::parse(&request.replacement_order_id),
        );
        violations.check(
            request.amount_minor.is_some(),
            "amount_minor",
            "must be stated for an exchange: 0, or the difference",
        );
    }
    let request = ReturnRequest {
        key: key.map(|key| key.as_str().to_owned()),
        lines: units(&request.lines, &mut violations),
        is_unsellable: request.unsellable,
        refunds_shipping: request.refund_shipping,
        only_unshipped: request.unshipped,
        amount_minor: request.amount_minor,
        replacement_id: replacement.map(OrderId::uuid),
    };
    Ok((complete(id, violations)?, request))
}

pub(super) fn link(request: &pb::LinkReturnRequest) -> Result<(OrderId, LinkRequest), Status> {
    let mut violations = FieldViolations::default();
    let id = violations.take("order_id", OrderId::parse(&request.order_id));
    let return_id = violations.take("return_id", SagaId::parse(&request.return_id));
    let paid = request.replacements.iter().filter_map(|paid| {
        let id = OrderId::parse(&paid.order_id).ok()?;
        (paid.amount_minor.unwrap_or(0) >= 0).then_some((id.uuid(), paid.amount_minor))
    });
    let paid_minor: BTreeMap<_, _> = paid.collect();
    violations.check(
        paid_minor.len() == request.replacements.len(),
        "replacements",
        "must be different order ids, without a negative amount",
    );
    let (id, return_id) = complete(id.zip(return_id), violations)?;
    let request = LinkRequest {
        return_id: return_id.uuid(),
        paid_minor,
        is_rest_refunded: request.rest_refunded,
    };
    Ok((id, request))
}

/// Lines of the same SKU are summed.
fn units(lines: &[pb::Units], violations: &mut FieldViolations) -> Units {
    let mut units = Units::new();
    if lines.len() > LINES_MAX {
        violations.add("lines", format!("must be at most {LINES_MAX}"));
        return units;
    }
    for (at, line) in lines.iter().enumerate() {
        violations.take(format!("lines[{at}].sku"), Sku::parse(&line.sku));
        if (1..=QUANTITY_MAX).contains(&line.quantity) {
            *units.entry(line.sku.clone()).or_default() += line.quantity;
        } else {
            violations.add(
                format!("lines[{at}].quantity"),
                format!("must be from 1 to {QUANTITY_MAX}"),
            );
        }
    }
    units
}

pub(super) fn add_to(view: &mut pb::Order, order: &Order) {
    let after = &order.after_sale;
    let mut open = Units::new();
    match order.state {
        // The stored response of `PlaceOrder` stays as it was.
        OrderState::Pending => return,
        OrderState::Confirmed => {
            let ordered = order.units();
            open = after.open(&ordered);
            let mut phrases = [vec![view.stage.clone()], after.phrases(&ordered)].concat();
            if order.original.is_some() && order.withdrawn_minor() > 0 {
                phrases.push("money is withdrawn from its original".to_owned());
            }
            view.stage = phrases.join("; ");
        }
        OrderState::Cancelling | OrderState::Cancelled => {}
    }
    for line in &mut view.lines {
        line.shipped_quantity = after.shipped(&line.sku);
        line.returned_quantity = after.returned(&line.sku);
        line.open_quantity = open.remove(&line.sku).unwrap_or_default();
    }
    let refunds = order.refunds();
    view.refunded_minor = refunds.paid_back_minor;
    view.owed_minor = refunds.owed_minor;
    view.withdrawn_minor = order.withdrawn_minor();
    view.claimed = after.is_claimed;
    view.shipments = after.shipments.iter().map(shipment).collect();
    view.returns = after.returns.iter().map(order_return).collect();
    view.replacement_order_ids = after.replacements.keys().map(ToString::to_string).collect();
}

fn shipment(parcel: &Shipment) -> pb::Shipment {
    let state = pb::shipment::State::from_str_name(&format!("STATE_{}", parcel.state.as_str()));
    pb::Shipment {
        tracking_number: parcel.tracking_number.clone(),
        lines: lines(&parcel.lines),
        state: state.unwrap_or_default().into(),
        extra: parcel.is_extra,
        replaces_tracking_number: parcel.replaces_tracking_number.clone(),
    }
}

/// One that was only validated has neither id nor state.
pub(super) fn order_return(taken: &Return) -> pb::OrderReturn {
    use pb::order_return::State;
    let (return_id, state) = match (taken.refunded_minor, &taken.refusal) {
        _ if taken.key.is_empty() => (String::new(), State::Unspecified),
        (None, None) => (taken.id.to_string(), State::Pending),
        (Some(_), _) => (taken.id.to_string(), State::Completed),
        (None, Some(_)) => (taken.id.to_string(), State::Refused),
    };
    pb::OrderReturn {
        return_id,
        lines: lines(&taken.lines),
        state: state.into(),
        unsellable: taken.is_unsellable,
        refund_shipping: taken.refunds_shipping,
        amount_minor: taken.amount_minor,
        share_minor: taken.share_minor(),
        owed_minor: taken.owed_minor,
        link: taken.link.as_ref().map(return_link),
        refunded_minor: taken.refunded_minor.unwrap_or_default(),
        reason: taken.refusal.clone().unwrap_or_default(),
    }
}

fn return_link(link: &Link) -> pb::ReturnLink {
    let paid = link
        .paid_minor
        .iter()
        .map(|(id, &minor)| pb::PaidReplacement {
            order_id: id.to_string(),
            amount_minor: Some(minor),
        });
    pb::ReturnLink {
        replacements: paid.collect(),
        rest_refunded: link.is_rest_refunded,
    }
}

fn lines(units: &Units) -> Vec<pb::Units> {
    units
        .iter()
        .map(|(sku, &quantity)| pb::Units {
            sku: sku.clone(),
            quantity,
        })
        .collect()
}
