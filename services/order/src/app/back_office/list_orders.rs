//! List orders, newest first.

use tercet_service_kit::page_token::TimePosition;

use crate::{
    app::App,
    domain::{CustomerId, Order},
    error::Error,
    store::orders::{self, Filter},
};

#[derive(Clone, Debug)]
pub(crate) struct ListOrders {
    pub(crate) filter: Filter,
    /// `None` lists the orders of all customers.
    pub(crate) customer_id: Option<CustomerId>,
    pub(crate) after: Option<TimePosition>,
    pub(crate) page_size: u32,
}

#[derive(Clone, Debug)]
pub(crate) struct OrderPage {
    pub(crate) orders: Vec<Order>,
    /// Where the next page starts; `None` on the last page.
    pub(crate) next: Option<TimePosition>,
}

impl OrderPage {
    /// `orders` has one more than `size` if there is a next page.
    pub(in crate::app) fn of(orders: Vec<Order>, size: u32) -> Self {
        let (orders, has_more) = split_page(orders, size);
        let last = orders.last().filter(|_| has_more);
        let next = last.map(|last| TimePosition {
            at: last.created_at,
            id: last.id.uuid(),
        });
        Self { orders, next }
    }
}

impl App {
    pub(crate) async fn list_orders(&self, request: ListOrders) -> Result<OrderPage, Error> {
        self.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let customer_id = request.customer_id.as_ref();
            // One more than requested shows whether there is a next page.
            let limit = i64::from(request.page_size) + 1;
            let orders = orders::list(
                &mut conn,
                &request.filter,
                customer_id,
                request.after,
                limit,
            );
            Ok(OrderPage::of(orders.await?, request.page_size))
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
