//! Invalid requests to `OrderHistoryService` and `OrderReportService`.

use tercet_contracts::{
    order::v1::{
        GetOrderHistoryRequest, ListActivityRequest, ListUnshippedUnitsRequest,
        RebuildOrderHistoryRequest, SearchOrdersRequest, order::State,
    },
    wkt::Timestamp,
};
use tercet_grpc_status::Code;

use super::{
    known::KnownData,
    table::{Due, MethodTable, NOT_IDS, Table, UNKNOWN_ID},
};

pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    let get = GetOrderHistoryRequest {
        order_id: known.order.order_id.clone(),
    };
    let rebuild = RebuildOrderHistoryRequest {
        actor: "ann".to_owned(),
        reason: "a gap".to_owned(),
    };
    let search = SearchOrdersRequest {
        state: State::Confirmed.into(),
        ..Default::default()
    };
    vec![
        Table::new("tercet.order.v1.OrderReportService/GetLastHour", ()).done(),
        Table::new(
            "tercet.order.v1.OrderReportService/ListUnshippedUnits",
            ListUnshippedUnitsRequest::default(),
        )
        .none_of("skus", ["", "a b", "a\0"], |it, bad| {
            it.skus = vec![bad.into()];
        })
        .bad("too many", ["skus"], |it| it.skus = vec!["A".into(); 501])
        .done(),
        Table::new("tercet.order.v1.OrderReportService/SearchOrders", search)
            .none_of("state", [0, 99], |it, bad| it.state = bad)
            .bad("a control character", ["customer_id"], |it| {
                it.customer_id = "a\0".into();
            })
            .none_of("query", [" ", "a\0"], |it, bad| it.query = bad.into())
            .bad("too long", ["query"], |it| it.query = "a".repeat(501))
            .none_of("order_ids", NOT_IDS, |it, bad| {
                it.order_ids = vec![bad.into()];
            })
            .bad("too many", ["order_ids"], |it| {
                it.order_ids = vec![UNKNOWN_ID.into(); 201];
            })
            .bad("ids and a query", ["order_ids"], |it| {
                (it.order_ids, it.query) = (vec![UNKNOWN_ID.into()], "ada".into());
            })
            .bad("a negative size", ["page_size"], |it| it.page_size = -1)
            .bad("no token", ["page_token"], |it| it.page_token = "7".into())
            .done(),
        Table::new("tercet.order.v1.OrderHistoryService/GetOrderHistory", get)
            .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
            .refused(
                "an unknown order",
                Due(Code::NotFound, "ORDER_NOT_FOUND"),
                &[],
                |it| it.order_id = UNKNOWN_ID.into(),
            )
            .done(),
        Table::new(
            "tercet.order.v1.OrderHistoryService/RebuildOrderHistory",
            rebuild,
        )
        .bad("all fields together", ["actor", "reason"], |it| {
            *it = RebuildOrderHistoryRequest::default();
        })
        .done(),
        Table::new(
            "tercet.order.v1.OrderHistoryService/ListActivity",
            ListActivityRequest::default(),
        )
        .bad("no id", ["order_id"], |it| it.order_id = "7".into())
        .none_of("cursor_time", [-1, i64::MAX], |it, seconds| {
            it.cursor_time = Some(Timestamp { seconds, nanos: 0 });
        })
        .done(),
    ]
}
