//! List orders, newest first.

use tercet_service_kit::page_token::TimePosition;

use super::{App, Error, Snapshot};
use crate::layers::{domain::CustomerId, store::orders};

#[derive(Clone, Debug)]
pub struct ListOrders {
    /// `None` lists the orders of all customers.
    pub customer_id: Option<CustomerId>,
    pub after: Option<TimePosition>,
    pub page_size: u32,
}

#[derive(Clone, Debug)]
pub struct OrderPage {
    pub orders: Vec<Snapshot>,
    /// Where the next page starts; `None` on the last page.
    pub next: Option<TimePosition>,
}

impl OrderPage {
    /// `orders` has one more than `size` if there is a next page.
    pub(crate) fn of(orders: Vec<orders::TrackedOrder>, size: u32) -> Self {
        let (orders, has_more) = split_page(orders, size);
        let last = orders.last().filter(|_| has_more);
        Self {
            next: last.map(|last| TimePosition {
                at: last.order.created_at,
                id: last.order.id.uuid(),
            }),
            orders: orders.into_iter().map(Snapshot::from).collect(),
        }
    }
}

impl App {
    pub async fn list_orders(&self, request: ListOrders) -> Result<OrderPage, Error> {
        self.list_with_reference(request, String::new()).await
    }

    /// An empty `reference` means any.
    pub(crate) async fn list_with_reference(
        &self,
        request: ListOrders,
        reference: String,
    ) -> Result<OrderPage, Error> {
        self.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let (customer_id, after) = (request.customer_id.as_ref(), request.after);
            // One more than requested shows whether there is a next page.
            let limit = i64::from(request.page_size) + 1;
            let orders = match reference.as_str() {
                "" => orders::list(&mut conn, customer_id, after, limit).await?,
                it => orders::list_by_reference(&mut conn, it, customer_id, after, limit).await?,
            };
            Ok(OrderPage::of(orders, request.page_size))
        })
        .await
    }
}

/// The first `size` rows, and whether there were more.
pub(crate) fn split_page<T>(mut rows: Vec<T>, size: u32) -> (Vec<T>, bool) {
    let size = usize::try_from(size).unwrap_or(usize::MAX);
    let has_more = rows.len() > size;
    rows.truncate(size);
    (rows, has_more)
}
