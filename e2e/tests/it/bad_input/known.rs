//! Data that exists before the bad input: a paid order, and the pages of every list.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use serde_json::{Value, json};
use tercet_contracts::{
    inventory::v1::{AdjustStockRequest, ListStockRequest},
    order::v1::{ListOrdersRequest, ListProductsRequest, Order},
    payment::v1::ListPaymentsRequest,
    saga::v1::ListSagasRequest,
};
use tercet_harness::stack::Part;
use uuid::Uuid;

use super::table::UNKNOWN_ID;
use crate::fixture::{Basket, Fixture, canaries::CUSTOMER};

/// Enough for every order of these tests.
pub(super) const SKU: &str = "BAD-INPUT";
/// So expensive that the total of two does not fit into an i64.
pub(super) const DEAR: &str = "BAD-INPUT-DEAR";
const ON_HAND: i64 = 900_000_000;
const CARD: &str = "pm_card_visa";

/// See the module.
pub(super) struct KnownData {
    /// CONFIRMED.
    pub(super) order: Order,
    /// The idempotency key of the first order.
    pub(super) key: String,
    /// Also CONFIRMED.
    pub(super) other_order: Order,
    /// The adjustment that added stock.
    pub(super) adjustment_id: String,
    pub(super) pages: Pages,
}

/// The token of each list's second page.
pub(super) struct Pages {
    pub(super) orders: String,
    /// For the list of one customer's orders.
    pub(super) orders_of_ada: String,
    pub(super) products: String,
    pub(super) sagas: String,
    pub(super) payments: String,
    pub(super) stock: String,
}

impl KnownData {
    pub(super) async fn make(fixture: &Fixture) -> Self {
        fixture.api.offer(SKU, ON_HAND).await;
        sqlx::query("INSERT INTO products VALUES ($1, $1, 'EUR', $2)")
            .bind(DEAR)
            .bind(i64::MAX / 2 + 1)
            .execute(&fixture.pools.order)
            .await
            .unwrap();
        let key = Uuid::now_v7().to_string();
        let basket = Basket::new(CARD, &[(SKU, 3)]);
        let (first, _) = fixture.api.place_under(&key, &basket).await.unwrap();
        let second = fixture.api.place(CARD, &[(SKU, 2)]).await;
        Self {
            order: fixture.api.ended(&first.order_id).await,
            key,
            other_order: fixture.api.ended(&second.order_id).await,
            adjustment_id: adjust(fixture).await,
            pages: Pages::of(fixture).await,
        }
    }
}

impl KnownData {
    /// IDs, SKUs and tokens that requests may use.
    pub(super) fn words(&self) -> Vec<String> {
        let Pages {
            orders,
            orders_of_ada,
            products,
            sagas,
            payments,
            stock,
        } = &self.pages;
        let pages = [orders, orders_of_ada, products, sagas, payments, stock];
        let ids = [&self.order, &self.other_order]
            .into_iter()
            .flat_map(|order| {
                [
                    &order.order_id,
                    &order.saga_id,
                    &order.payment_id,
                    &order.reservation_id,
                ]
            });
        let others = [SKU, DEAR, "EUR", CUSTOMER].map(str::to_owned);
        ids.chain(pages).cloned().chain(others).collect()
    }
}

async fn adjust(fixture: &Fixture) -> String {
    let inventory_service = fixture.stack.remote(Part::Inventory).unwrap();
    let adjustment_id = Uuid::now_v7().to_string();
    let request = inventory_service.request(AdjustStockRequest {
        sku: SKU.to_owned(),
        on_hand_delta: 5,
        reason: "found behind the shelf".to_owned(),
        adjustment_id: adjustment_id.clone(),
    });
    inventory_service
        .stock()
        .adjust_stock(request)
        .await
        .unwrap();
    adjustment_id
}

impl Pages {
    async fn of(fixture: &Fixture) -> Self {
        let office = fixture.stack.remote(Part::Order(0)).unwrap();
        let orders = async |customer: &str| {
            let request = office.request(ListOrdersRequest {
                page_size: 1,
                customer_id: customer.to_owned(),
                ..ListOrdersRequest::default()
            });
            let page = office.order_service().list_orders(request).await.unwrap();
            second(page.into_inner().next_page_token)
        };
        let products = office.request(ListProductsRequest {
            page_size: 1,
            ..ListProductsRequest::default()
        });
        let products = office
            .order_service()
            .list_products(products)
            .await
            .unwrap();
        let sagas = office.request(ListSagasRequest {
            page_size: 1,
            ..ListSagasRequest::default()
        });
        let sagas = office.saga_admin_service().list_sagas(sagas).await.unwrap();
        let payment_service = fixture.stack.remote(Part::Payment).unwrap();
        let payments = payment_service.request(ListPaymentsRequest {
            page_size: 1,
            ..ListPaymentsRequest::default()
        });
        let payments = payment_service
            .payment_service()
            .list_payments(payments)
            .await
            .unwrap();
        let inventory_service = fixture.stack.remote(Part::Inventory).unwrap();
        let stock = inventory_service.request(ListStockRequest {
            page_size: 1,
            ..ListStockRequest::default()
        });
        let stock = inventory_service.stock().list_stock(stock).await.unwrap();
        Self {
            orders: orders("").await,
            orders_of_ada: orders(CUSTOMER).await,
            products: second(products.into_inner().next_page_token),
            sagas: second(sagas.into_inner().next_page_token),
            payments: second(payments.into_inner().next_page_token),
            stock: second(stock.into_inner().next_page_token),
        }
    }
}

fn second(token: String) -> String {
    assert_ne!(token, "", "there is a second page");
    token
}

/// A position in a list sorted by time, in microseconds.
pub(super) fn at(micros: i64) -> Value {
    json!({"at": micros, "id": UNKNOWN_ID})
}

/// A token as the method would create it, for a position that no row can have.
pub(super) fn forged(token: &str, position: Value) -> String {
    let json = URL_SAFE_NO_PAD.decode(token).unwrap();
    let mut json: Value = serde_json::from_slice(&json).unwrap();
    json["p"] = position;
    URL_SAFE_NO_PAD.encode(json.to_string())
}
