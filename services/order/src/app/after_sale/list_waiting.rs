//! The orders that wait for the warehouse: their list, and the metrics of the oldest.

use std::time::Duration;

use tercet_order_model::shipping;
use tercet_service_kit::clock::{Clock as _, SystemClock};
use tercet_service_kit::page_token::TimePosition;
use tercet_service_kit::work::repeat;
use tercet_telemetry::metrics::definitions::{ORDER_UNCLAIMED_OLDEST, ORDER_UNSHIPPED_OLDEST};
use tokio_util::sync::CancellationToken;

use crate::{
    app::{App, OrderPage},
    error::Error,
    store::orders::{self, Waiting},
};

const MEASURE_EVERY: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ListWaiting {
    pub(crate) waiting: Waiting,
    pub(crate) after: Option<TimePosition>,
    pub(crate) page_size: u32,
}

impl App {
    pub(crate) async fn list_waiting(&self, request: ListWaiting) -> Result<OrderPage, Error> {
        self.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let limit = i64::from(request.page_size) + 1;
            let found =
                orders::list_waiting(&mut conn, request.waiting, request.after, limit).await?;
            Ok(OrderPage::of(found, request.page_size))
        })
        .await
    }

    pub(crate) async fn watch_waiting(self, shutdown: CancellationToken) {
        let watch = repeat("waiting-orders", MEASURE_EVERY, || self.measure_waiting());
        shutdown.run_until_cancelled(watch).await;
    }

    async fn measure_waiting(&self) -> Result<(), Error> {
        let is_in_use = shipping::is_in_use(&mut *self.pool.acquire().await?).await?;
        for (is_claimed, gauge) in [
            (false, &ORDER_UNCLAIMED_OLDEST),
            (true, &ORDER_UNSHIPPED_OLDEST),
        ] {
            let seconds = if is_in_use {
                self.oldest_seconds(is_claimed).await?
            } else {
                0.0
            };
            gauge.record(seconds, &[]);
        }
        Ok(())
    }

    async fn oldest_seconds(&self, is_claimed: bool) -> Result<f64, Error> {
        let waiting = Waiting {
            is_claimed,
            includes_old: false,
        };
        let page = self
            .list_waiting(ListWaiting {
                waiting,
                after: None,
                page_size: 1,
            })
            .await?;
        let age = page
            .orders
            .first()
            .map(|oldest| SystemClock.now() - oldest.created_at);
        Ok(age.unwrap_or_default().as_seconds_f64())
    }
}
