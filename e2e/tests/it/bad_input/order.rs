//! Invalid requests to `OrderService`.

use serde_json::json;
use tercet_contracts::order::v1::{
    CancelOrderRequest, GetOrderRequest, ListOrdersRequest, ListProductsRequest, OrderLine,
    PlaceOrderRequest, WatchOrderRequest,
};
use tercet_grpc_status::Code;

use super::{
    known::{DEAR, KnownData, SKU, at, forged},
    table::{Due, INVALID, MethodTable, NOT_IDS, Table, UNKNOWN_ID, long},
};
use crate::fixture::canaries::CUSTOMER;

const NOT_FOUND: Due = Due(Code::NotFound, "ORDER_NOT_FOUND");
const LINES_MAX: usize = 50;
const QUANTITY_MAX: i64 = 1_000_000;

pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    vec![
        place_order(known),
        cancel_order(known),
        get_order(known),
        watch_order(known),
        list_orders(known),
        list_products(known),
    ]
}

fn line(sku: &str, quantity: i64) -> OrderLine {
    OrderLine {
        sku: sku.to_owned(),
        quantity,
        ..OrderLine::default()
    }
}

fn place_order(known: &KnownData) -> MethodTable {
    let valid = PlaceOrderRequest {
        customer_id: CUSTOMER.to_owned(),
        currency: "EUR".to_owned(),
        payment_method: "pm_card_visa".to_owned(),
        lines: vec![line(SKU, 1)],
        validate_only: false,
        ..Default::default()
    };
    let names = ["", " ", "ada\0", "ada\n", "\u{7f}", &long(129)];
    let cards = ["", "4242 4242 4242 4242", "pm\0", "pm_é", &long(129)];
    let saved_cards = ["cus_1:", "pm_1:cus_1", "cus_1:pm_1:pm_2"];
    let currencies = ["", "eur", "EURO", "XYZ", "€", "EUR\0"];
    let skus = ["", "NO-SUCH-THING", "BAD\0", "BAD INPUT", "É", &long(41)];
    let quantities = [0, -1, i64::MIN, QUANTITY_MAX + 1, i64::MAX];
    Table::new("tercet.order.v1.OrderService/PlaceOrder", valid)
        .none_of("customer_id", names, |it, bad| it.customer_id = bad.into())
        .none_of("currency", currencies, |it, bad| it.currency = bad.into())
        .none_of("payment_method", saved_cards, |it, bad| {
            it.payment_method = bad.into();
        })
        .none_of("payment_method", cards, |it, bad| {
            it.payment_method = bad.into();
        })
        .none_of("lines[0].sku", skus, |it, bad| it.lines[0].sku = bad.into())
        .none_of("lines[0].quantity", quantities, |it, bad| {
            it.lines[0].quantity = bad;
        })
        .bad("not the product's currency", ["lines[0].sku"], |it| {
            it.currency = "USD".into();
        })
        .bad("an empty basket", ["lines"], |it| it.lines.clear())
        .bad("a line too many", ["lines"], |it| {
            it.lines = vec![line(SKU, 1); LINES_MAX + 1];
        })
        .bad("too much together", ["lines[1].quantity"], |it| {
            it.lines = vec![line(SKU, QUANTITY_MAX), line(SKU, 1)];
        })
        .bad("a total past i64 by one line", ["lines"], |it| {
            it.lines = vec![line(DEAR, 2)];
        })
        .bad("a total past i64 by their sum", ["lines"], |it| {
            it.lines = vec![line(DEAR, 1), line(SKU, 1), line(DEAR, 1)];
        })
        .bad(
            "all fields together",
            ["customer_id", "currency", "payment_method", "lines"],
            |it| {
                *it = PlaceOrderRequest::default();
            },
        )
        .many_bad_lines()
        .under_keys("no key", &[])
        .under_keys("an empty key", &[b""])
        .under_keys("a key with a space", &[b"a b"])
        .under_keys("a key that is no text", &[b"\xff\xfe"])
        .under_keys("a key that is too long", &[&[b'k'; 256]])
        .under_keys("two keys", &[b"one", b"two"])
        .under_used_key(
            &known.key,
            Due(Code::InvalidArgument, "IDEMPOTENCY_KEY_REUSED"),
        )
        .done()
}

impl Table<PlaceOrderRequest> {
    /// The longest possible list of bad fields still fits into a response's headers.
    fn many_bad_lines(self) -> Self {
        let fields: Vec<String> = (0..LINES_MAX)
            .flat_map(|at| [format!("lines[{at}].sku"), format!("lines[{at}].quantity")])
            .collect();
        let fields: Vec<&str> = fields.iter().map(String::as_str).collect();
        self.refused("every line wrong", INVALID, &fields, |it| {
            it.lines = vec![line("BAD INPUT", QUANTITY_MAX + 1); LINES_MAX];
        })
    }
}

fn cancel_order(known: &KnownData) -> MethodTable {
    let valid = CancelOrderRequest {
        order_id: known.order.order_id.clone(),
    };
    Table::new("tercet.order.v1.OrderService/CancelOrder", valid)
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .refused("an order that is not there", NOT_FOUND, &[], |it| {
            it.order_id = UNKNOWN_ID.into();
        })
        .under_keys("no key", &[])
        .under_keys("two keys", &[b"one", b"two"])
        .done()
}

fn get_order(known: &KnownData) -> MethodTable {
    let valid = GetOrderRequest {
        order_id: known.order.order_id.clone(),
        ..Default::default()
    };
    Table::new("tercet.order.v1.OrderService/GetOrder", valid)
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .refused("an order that is not there", NOT_FOUND, &[], |it| {
            it.order_id = UNKNOWN_ID.into();
        })
        .done()
}

fn watch_order(known: &KnownData) -> MethodTable {
    let valid = WatchOrderRequest {
        order_id: known.order.order_id.clone(),
    };
    Table::new("tercet.order.v1.OrderService/WatchOrder", valid)
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .refused("an order that is not there", NOT_FOUND, &[], |it| {
            it.order_id = UNKNOWN_ID.into();
        })
        .done()
}

fn list_orders(known: &KnownData) -> MethodTable {
    let pages = &known.pages;
    let tokens = [
        &pages.products,
        &pages.sagas,
        &pages.orders_of_ada,
        &forged(&pages.orders, at(i64::MAX)),
        &forged(&pages.orders, at(i64::MIN)),
        &forged(&pages.orders, at(-300_000_000_000_000_000)),
    ];
    Table::new(
        "tercet.order.v1.OrderService/ListOrders",
        ListOrdersRequest::default(),
    )
    .pages(tokens, |it| &mut it.page_size, |it| &mut it.page_token)
    .none_of("customer_id", [" ", "ada\0", &long(129)], |it, bad| {
        it.customer_id = bad.into();
    })
    .bad(
        "all fields together",
        ["customer_id", "page_size", "page_token"],
        |it| {
            *it = ListOrdersRequest {
                page_size: -1,
                page_token: "?".to_owned(),
                customer_id: "\0".to_owned(),
                ..Default::default()
            };
        },
    )
    .done()
}

fn list_products(known: &KnownData) -> MethodTable {
    let pages = &known.pages;
    let tokens = [
        &pages.orders,
        &pages.sagas,
        &forged(&pages.products, json!("\0")),
        &forged(&pages.products, json!(long(500))),
    ];
    Table::new(
        "tercet.order.v1.OrderService/ListProducts",
        ListProductsRequest::default(),
    )
    .pages(tokens, |it| &mut it.page_size, |it| &mut it.page_token)
    .bad("all fields together", ["page_size", "page_token"], |it| {
        *it = ListProductsRequest {
            page_size: i32::MIN,
            page_token: "?".to_owned(),
        };
    })
    .done()
}
