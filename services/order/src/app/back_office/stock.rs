//! What inventory-service has available, for a shop's pages. It is only a hint, because a reservation decides.

use std::{collections::HashMap, time::Duration};

use tercet_contracts::inventory::v1::{
    BatchGetStockRequest, stock_batch_service_client::StockBatchServiceClient,
};

use super::optional_read::{DEADLINE, read_within};
use crate::{
    app::App,
    domain::{MissingLine, Order, Sku},
};

const METHOD: &str = "tercet.inventory.v1.StockBatchService/BatchGetStock";
/// A page is shown without the hint after this time.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The available units by SKU.
pub(crate) struct Available(HashMap<String, i64>);

impl Available {
    pub(crate) fn of(&self, sku: &Sku) -> i64 {
        self.0.get(sku.as_str()).copied().unwrap_or_default()
    }
}

impl App {
    /// `None` if inventory-service does not answer in time.
    pub(crate) async fn available(&self, skus: Vec<String>) -> Option<Available> {
        let peer = self.inventory.as_ref().filter(|_| !skus.is_empty())?;
        let read = |channel| async {
            let request = BatchGetStockRequest { skus: skus.clone() };
            StockBatchServiceClient::new(channel)
                .batch_get_stock(peer.request(request, DEADLINE))
                .await
        };
        let span = tracing::info_span!("stock", otel.kind = "client");
        let read = read_within(WAIT_MAX, peer, span, METHOD, read);
        let stock = read.await?.stock;
        let units = stock.into_iter().map(|stock| (stock.sku, stock.available));
        Some(Available(units.collect()))
    }

    /// The lines of a quote that could not be reserved now.
    pub(crate) async fn missing_lines(&self, order: &Order) -> Option<Vec<MissingLine>> {
        let available = self.available(order.units().into_keys().collect()).await?;
        let lines = order.lines.iter().map(|line| MissingLine {
            sku: line.sku.clone(),
            requested: line.quantity,
            available: available.of(&line.sku),
        });
        let missing = lines.filter(|line| line.available < line.requested);
        Some(missing.collect())
    }
}
