//! Invalid requests to `InventoryService`.

use pbjson_types::Duration;
use serde_json::json;
use tercet_contracts::{
    inventory::v1::{
        AdjustStockRequest, CommitReservationRequest, GetReservationRequest, GetStockRequest,
        ListStockRequest, ReleaseReservationRequest, ReserveStockRequest, ReturnStockRequest,
        ShardStockRequest, StockLine,
    },
    saga::v1::Direction,
};
use tercet_grpc_status::Code;
use uuid::Uuid;

use super::{
    command::context,
    known::{KnownData, SKU, forged},
    table::{Due, MethodTable, NOT_IDS, Table, UNKNOWN_ID, long},
};

const RESERVE: &str = "reserve-stock";
const EXISTS: Due = Due(Code::AlreadyExists, "RESERVATION_EXISTS");
const NOT_FOUND: Due = Due(Code::NotFound, "RESERVATION_NOT_FOUND");
const NO_STOCK: Due = Due(Code::NotFound, "STOCK_NOT_FOUND");
const LINES_MAX: usize = 50;
const QUANTITY_MAX: i64 = 1_000_000;
const WEEK_SECONDS: i64 = 7 * 24 * 3600;

pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    vec![
        reserve_stock(known),
        commit_reservation(known),
        release_reservation(known),
        return_stock(known),
        get_reservation(known),
        get_stock(),
        list_stock(known),
        adjust_stock(known),
        shard_stock(),
    ]
}

fn line(sku: &str, quantity: i64) -> StockLine {
    StockLine {
        sku: sku.to_owned(),
        quantity,
    }
}

fn skus() -> [String; 6] {
    ["", "BAD\0", "BAD\n", "BAD INPUT", "É", &long(65)].map(str::to_owned)
}

fn reserve_stock(known: &KnownData) -> MethodTable {
    let valid = ReserveStockRequest {
        context: Some(context(Uuid::now_v7(), RESERVE, Direction::Forward)),
        reservation_id: Uuid::now_v7().to_string(),
        order_id: Uuid::now_v7().to_string(),
        lines: vec![line(SKU, 1)],
        hold_ttl: Some(Duration {
            seconds: 60,
            nanos: 0,
        }),
    };
    let ttls = [
        (0, 0),
        (-1, 0),
        (i64::MIN, 0),
        (WEEK_SECONDS + 1, 0),
        (5, -1),
        (5, i32::MAX),
    ];
    let ttls = ttls.map(|(seconds, nanos)| Some(Duration { seconds, nanos }));
    let quantities = [0, -1, i64::MIN, QUANTITY_MAX + 1, i64::MAX];
    let all = ["context", "reservation_id", "order_id", "lines", "hold_ttl"];
    Table::new("tercet.inventory.v1.InventoryService/ReserveStock", valid)
        .command(|it| &mut it.context)
        .none_of("reservation_id", NOT_IDS, |it, bad| {
            it.reservation_id = bad.into();
        })
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .none_of("lines[0].sku", skus(), |it, bad| it.lines[0].sku = bad)
        .none_of("lines[0].quantity", quantities, |it, bad| {
            it.lines[0].quantity = bad;
        })
        .none_of("hold_ttl", ttls, |it, bad| it.hold_ttl = bad)
        .bad("no TTL", ["hold_ttl"], |it| it.hold_ttl = None)
        .bad("an empty basket", ["lines"], |it| it.lines.clear())
        .bad("a line too many", ["lines"], |it| {
            it.lines = vec![line(SKU, 1); LINES_MAX + 1];
        })
        .bad("lines that are too much together", ["lines"], |it| {
            it.lines = vec![line(SKU, QUANTITY_MAX), line(SKU, 1)];
        })
        .bad("all fields together", all, |it| {
            *it = ReserveStockRequest::default();
        })
        .refused("the reservation of another saga", EXISTS, &[], |it| {
            it.reservation_id.clone_from(&known.order.reservation_id);
        })
        .done()
}

fn commit_reservation(known: &KnownData) -> MethodTable {
    let valid = CommitReservationRequest {
        context: Some(context(
            known.order.saga_id.parse().unwrap(),
            "sell-again",
            Direction::Forward,
        )),
        reservation_id: known.order.reservation_id.clone(),
    };
    let sold = Due(Code::FailedPrecondition, "RESERVATION_STATE");
    Table::new(
        "tercet.inventory.v1.InventoryService/CommitReservation",
        valid,
    )
    .command(|it| &mut it.context)
    .none_of("reservation_id", NOT_IDS, |it, bad| {
        it.reservation_id = bad.into();
    })
    .bad("all fields together", ["context", "reservation_id"], |it| {
        *it = CommitReservationRequest::default();
    })
    .refused("no reservation", NOT_FOUND, &[], |it| {
        it.reservation_id = UNKNOWN_ID.into();
    })
    .refused("one that was sold", sold, &[], |_| {})
    .refused("the reservation of another saga", EXISTS, &[], |it| {
        let saga = known.other_order.saga_id.parse().unwrap();
        it.context = Some(context(saga, "sell-again", Direction::Forward));
    })
    .done()
}

fn release_reservation(known: &KnownData) -> MethodTable {
    let valid = ReleaseReservationRequest {
        context: Some(context(Uuid::now_v7(), RESERVE, Direction::Backward)),
        reservation_id: Uuid::now_v7().to_string(),
        order_id: Uuid::now_v7().to_string(),
    };
    Table::new(
        "tercet.inventory.v1.InventoryService/ReleaseReservation",
        valid,
    )
    .command(|it| &mut it.context)
    .none_of("reservation_id", NOT_IDS, |it, bad| {
        it.reservation_id = bad.into();
    })
    .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
    .bad(
        "all fields together",
        ["context", "reservation_id", "order_id"],
        |it| {
            *it = ReleaseReservationRequest::default();
        },
    )
    .refused("the reservation of another saga", EXISTS, &[], |it| {
        it.reservation_id.clone_from(&known.order.reservation_id);
    })
    .refused("the same, by one that has reserved", EXISTS, &[], |it| {
        let saga = known.other_order.saga_id.parse().unwrap();
        it.context = Some(context(saga, RESERVE, Direction::Backward));
        it.order_id.clone_from(&known.other_order.order_id);
        it.reservation_id.clone_from(&known.order.reservation_id);
    })
    .done()
}

fn return_stock(known: &KnownData) -> MethodTable {
    let valid = ReturnStockRequest {
        context: Some(context(Uuid::now_v7(), "return-stock", Direction::Forward)),
        // A saga that does not exist: the audit would report stock returned for an order that was
        // not cancelled.
        reservation_id: Uuid::now_v7().to_string(),
        order_id: known.order.order_id.clone(),
    };
    let all = ["context", "reservation_id", "order_id"];
    Table::new("tercet.inventory.v1.InventoryService/ReturnStock", valid)
        .command(|it| &mut it.context)
        .none_of("reservation_id", NOT_IDS, |it, bad| {
            it.reservation_id = bad.into();
        })
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .bad("all fields together", all, |it| {
            *it = ReturnStockRequest::default();
        })
        .refused("no reservation", NOT_FOUND, &[], |_| {})
        .refused("the reservation of another order", NOT_FOUND, &[], |it| {
            it.reservation_id
                .clone_from(&known.other_order.reservation_id);
        })
        .done()
}

fn get_reservation(known: &KnownData) -> MethodTable {
    let valid = GetReservationRequest {
        reservation_id: known.order.reservation_id.clone(),
    };
    Table::new("tercet.inventory.v1.InventoryService/GetReservation", valid)
        .none_of("reservation_id", NOT_IDS, |it, bad| {
            it.reservation_id = bad.into();
        })
        .refused("no reservation", NOT_FOUND, &[], |it| {
            it.reservation_id = UNKNOWN_ID.into();
        })
        .done()
}

fn get_stock() -> MethodTable {
    let valid = GetStockRequest {
        sku: SKU.to_owned(),
    };
    Table::new("tercet.inventory.v1.InventoryService/GetStock", valid)
        .none_of("sku", skus(), |it, bad| it.sku = bad)
        .refused("no such thing", NO_STOCK, &[], |it| {
            it.sku = "NO-SUCH-THING".into();
        })
        .done()
}

fn list_stock(known: &KnownData) -> MethodTable {
    let pages = &known.pages;
    let tokens = [
        &pages.payments,
        &pages.products,
        &forged(&pages.stock, json!("\0")),
        &forged(&pages.stock, json!(long(500))),
    ];
    Table::new(
        "tercet.inventory.v1.InventoryService/ListStock",
        ListStockRequest::default(),
    )
    .pages(tokens, |it| &mut it.page_size, |it| &mut it.page_token)
    .bad("all fields together", ["page_size", "page_token"], |it| {
        *it = ListStockRequest {
            page_size: -1,
            page_token: "?".to_owned(),
        };
    })
    .done()
}

fn adjust_stock(known: &KnownData) -> MethodTable {
    let valid = AdjustStockRequest {
        sku: SKU.to_owned(),
        on_hand_delta: 1,
        reason: "a delivery".to_owned(),
        adjustment_id: Uuid::now_v7().to_string(),
    };
    let deltas = [0, i64::MIN, i64::MAX, 1_000_000_001, -1_000_000_001];
    let reasons = ["", " ", "a\0", "a\nb", &long(201)];
    let below = Due(Code::FailedPrecondition, "STOCK_BELOW_RESERVED");
    let reused = Due(Code::InvalidArgument, "ADJUSTMENT_ID_REUSED");
    Table::new("tercet.inventory.v1.InventoryService/AdjustStock", valid)
        .none_of("sku", skus(), |it, bad| it.sku = bad)
        .none_of("on_hand_delta", deltas, |it, bad| it.on_hand_delta = bad)
        .none_of("reason", reasons, |it, bad| it.reason = bad.into())
        .none_of("adjustment_id", NOT_IDS, |it, bad| {
            it.adjustment_id = bad.into();
        })
        .bad(
            "all fields together",
            ["sku", "on_hand_delta", "adjustment_id", "reason"],
            |it| {
                *it = AdjustStockRequest::default();
            },
        )
        .refused("less than nothing", below, &[], |it| {
            it.on_hand_delta = -1_000_000_000;
        })
        .refused("less of no such thing", NO_STOCK, &[], |it| {
            it.sku = "NO-SUCH-THING".into();
            it.on_hand_delta = -1;
        })
        .refused(
            "the id of another adjustment",
            reused,
            &["adjustment_id"],
            |it| {
                it.adjustment_id.clone_from(&known.adjustment_id);
            },
        )
        .done()
}

fn shard_stock() -> MethodTable {
    let valid = ShardStockRequest {
        sku: SKU.to_owned(),
        shards: 1,
    };
    let counts = [0, -1, 65, i32::MIN, i32::MAX];
    Table::new("tercet.inventory.v1.InventoryService/ShardStock", valid)
        .none_of("sku", skus(), |it, bad| it.sku = bad)
        .none_of("shards", counts, |it, bad| it.shards = bad)
        .bad("all fields together", ["sku", "shards"], |it| {
            *it = ShardStockRequest::default();
        })
        .refused("no such thing", NO_STOCK, &[], |it| {
            it.sku = "NO-SUCH-THING".into();
        })
        .done()
}
