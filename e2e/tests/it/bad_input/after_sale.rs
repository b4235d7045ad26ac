//! Invalid requests about parcels, returns and webhooks.

use tercet_contracts::{
    inventory::v1::{RestockLinesRequest, StockLine},
    order::v1 as pb,
    payment::v1::RefundReturnRequest,
    saga::v1::Direction::Forward,
};
use tercet_grpc_status::Code;
use uuid::Uuid;

use super::{
    command::context,
    known::{KnownData, SKU},
    table::{Due, MethodTable, NOT_IDS, Table, UNKNOWN_ID, long},
};
use crate::fixture::after_sale::units_back;

const NOT_FOUND: Due = Due(Code::NotFound, "ORDER_NOT_FOUND");
const TOO_MANY: Due = Due(Code::FailedPrecondition, "NOT_ENOUGH_LEFT");

macro_rules! about_an_order {
    ($method:literal, $valid:expr) => {
        Table::new(concat!("tercet.order.v1.OrderService/", $method), $valid)
            .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
            .refused("no order", NOT_FOUND, &[], |it| {
                it.order_id = UNKNOWN_ID.into()
            })
    };
}

#[expect(clippy::too_many_lines, reason = "a table")]
pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    let (id, back) = (|| known.order.order_id.clone(), units_back(&known.order, 1));
    let parcel = pb::ReportShipmentRequest {
        order_id: id(),
        lines: back.lines.clone(),
        ..Default::default()
    };

    vec![
        about_an_order!(
            "ClaimOrder",
            pb::ClaimOrderRequest {
                order_id: id(),
                packer: "ann".into(),
                ..Default::default()
            }
        )
        .none_of("packer", ["a\0", &long(65)], |request, bad| {
            request.packer = bad.into();
        })
        .done(),
        about_an_order!(
            "ReleaseClaim",
            pb::ReleaseClaimRequest {
                order_id: id(),
                packer: "ann".into()
            }
        )
        .none_of("packer", ["a\0", &long(65)], |request, bad| {
            request.packer = bad.into();
        })
        .done(),
        about_an_order!("ReportShipment", parcel)
            .none_of("tracking_number", ["a\0", &long(65)], |it, bad| {
                it.tracking_number = bad.into();
            })
            .none_of("state", [-1, 4], |it, bad| it.state = bad)
            .bad("an extra parcel with lines", ["lines"], |it| {
                it.tracking_number = "JD1".into();
                it.extra = true;
            })
            .bad(
                "an extra parcel without a number",
                ["tracking_number"],
                |it| {
                    it.lines.clear();
                    it.extra = true;
                },
            )
            .none_of("replaces_tracking_number", ["a\0", "JD1"], |it, bad| {
                it.lines.clear();
                it.tracking_number = "JD1".into();
                it.replaces_tracking_number = bad.into();
            })
            .refused("too many", TOO_MANY, &[], |it| it.lines[0].quantity = 4)
            .done(),
        about_an_order!(
            "LinkReturn",
            pb::LinkReturnRequest {
                order_id: id(),
                return_id: UNKNOWN_ID.into(),
                ..Default::default()
            }
        )
        .none_of("return_id", ["", "a\0", UNKNOWN_ID], |it, bad| {
            it.return_id = bad.into();
        })
        .none_of(
            "replacements",
            [("", 1, 1), (UNKNOWN_ID, -1, 1), (UNKNOWN_ID, 1, 2)],
            |it, (id, minor, times)| {
                let paid = pb::PaidReplacement {
                    order_id: id.into(),
                    amount_minor: Some(minor),
                };
                it.replacements = vec![paid; times];
            },
        )
        .done(),
        about_an_order!("ReturnLines", back)
            .under_keys("no key", &[])
            .none_of("lines", [0, 51], |it, bad| {
                it.lines = vec![it.lines[0].clone(); bad];
            })
            .none_of("lines[0].quantity", [0, -1, i64::MAX], |it, bad| {
                it.lines[0].quantity = bad;
            })
            .none_of("lines[0].sku", ["", "a\0"], |it, bad| {
                it.lines[0].sku = bad.into();
            })
            .none_of("amount_minor", [-1, i64::MAX], |it, bad| {
                it.amount_minor = Some(bad);
            })
            .none_of("replacement_order_id", ["a\0", UNKNOWN_ID], |it, bad| {
                (it.amount_minor, it.replacement_order_id) = (Some(0), bad.into());
            })
            .bad("an exchange without an amount", ["amount_minor"], |it| {
                it.replacement_order_id = UNKNOWN_ID.into();
            })
            .refused("too many together", TOO_MANY, &[], |it| {
                it.lines = vec![it.lines[0].clone(); 4];
            })
            .refused("not ordered", TOO_MANY, &[], |it| {
                it.lines[0].sku = "OTHER".into();
            })
            .done(),
        Table::new(
            "tercet.order.v1.OrderService/ListWaitingOrders",
            pb::ListWaitingOrdersRequest::default(),
        )
        .pages(
            [&known.pages.orders],
            |it| &mut it.page_size,
            |it| &mut it.page_token,
        )
        .done(),
    ]
}

pub(super) fn replacement_tables(known: &KnownData) -> Vec<MethodTable> {
    let line = pb::OrderLine {
        sku: SKU.into(),
        quantity: 1,
        ..Default::default()
    };
    let valid = pb::PlaceOrderRequest {
        replaces_order_id: known.order.order_id.clone(),
        customer_id: known.order.customer_id.clone(),
        currency: "EUR".into(),
        payment_method: "pm_card_visa".into(),
        lines: vec![line],
        ..Default::default()
    };
    let shipping = pb::Adjustment {
        kind: pb::adjustment::Kind::Shipping.into(),
        name: "Express".into(),
        amount_minor: 490,
        ..Default::default()
    };
    let originals = ["7", "\0", UNKNOWN_ID];
    vec![
        Table::new("tercet.order.v1.OrderService/PlaceOrder", valid)
            .none_of("replaces_order_id", originals, |request, bad| {
                request.replaces_order_id = bad.into();
            })
            .bad("another customer's order", ["customer_id"], |request| {
                request.customer_id = "another".into();
            })
            .bad("an adjusted replacement", ["adjustments"], |request| {
                request.adjustments = vec![shipping];
            })
            .done(),
    ]
}

pub(super) fn webhook_tables(known: &KnownData) -> Vec<MethodTable> {
    let resend = pb::ResendDeliveriesRequest {
        endpoint: "shop".into(),
        actor: "ann".into(),
        reason: "mended".into(),
        ..Default::default()
    };
    let discard = pb::DiscardDeliveriesRequest {
        actor: "ann".into(),
        reason: "not needed".into(),
        ..Default::default()
    };
    vec![
        Table::new(
            "tercet.order.v1.WebhookService/ListFailedDeliveries",
            pb::ListFailedDeliveriesRequest::default(),
        )
        .pages(
            [&known.pages.orders],
            |it| &mut it.page_size,
            |it| &mut it.page_token,
        )
        .done(),
        Table::new("tercet.order.v1.WebhookService/ResendDeliveries", resend)
            .bad("an unknown endpoint", ["endpoint", "order_id"], |it| {
                it.order_id = "7".into();
            })
            .bad("no name", ["endpoint", "from_endpoint"], |request| {
                request.from_endpoint = "a\0b".into();
            })
            .done(),
        Table::new("tercet.order.v1.WebhookService/DiscardDeliveries", discard)
            .none_of("endpoint", ["", "nobody", "a\0b"], |request, bad| {
                request.endpoint = bad.into();
            })
            .done(),
    ]
}

/// The valid ones name no row: the audit would report a return that the order lacks.
pub(super) fn command_tables(known: &KnownData) -> Vec<MethodTable> {
    let refund = RefundReturnRequest {
        context: Some(context(Uuid::now_v7(), "refund-return", Forward)),
        payment_id: UNKNOWN_ID.into(),
        order_id: UNKNOWN_ID.into(),
        amount_minor: 1,
        currency: "EUR".into(),
    };
    let restock = RestockLinesRequest {
        context: Some(context(Uuid::now_v7(), "restock-lines", Forward)),
        reservation_id: UNKNOWN_ID.into(),
        order_id: UNKNOWN_ID.into(),
        lines: vec![StockLine {
            sku: SKU.into(),
            quantity: 4,
        }],
        unsellable: false,
    };
    vec![
        Table::new("tercet.payment.v1.PaymentService/RefundReturn", refund)
            .command(|it| &mut it.context)
            .none_of("amount_minor", [0, -1], |it, bad| it.amount_minor = bad)
            .refused(
                "the payment of another order",
                Due(Code::NotFound, "PAYMENT_NOT_FOUND"),
                &[],
                |it| it.payment_id.clone_from(&known.order.payment_id),
            )
            .done(),
        Table::new("tercet.inventory.v1.RestockService/RestockLines", restock)
            .command(|it| &mut it.context)
            .none_of("lines[0].quantity", [0, -1], |it, bad| {
                it.lines[0].quantity = bad;
            })
            .refused(
                "more than was sold",
                Due(Code::FailedPrecondition, "RESERVATION_STATE"),
                &[],
                |it| {
                    it.reservation_id.clone_from(&known.order.reservation_id);
                    it.order_id.clone_from(&known.order.order_id);
                },
            )
            .done(),
    ]
}
