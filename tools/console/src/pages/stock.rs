//! The stock of all SKUs, or of one.

use serde_json::json;
use tercet_client::{call, failure::Failure, view::StockView};
use tercet_contracts::inventory::v1 as pb;

use super::{optional, views};
use crate::{
    command::Command,
    page::{Answer, Page},
    visit::Visit,
};

pub(crate) async fn list(visit: Visit) -> Answer {
    let request = pb::ListStockRequest {
        page_size: 0,
        page_token: visit.get("page").to_owned(),
    };
    let page = match visit.get("sku") {
        "" => call!(visit.remotes.inventory, stock.list_stock, request).await?,
        sku => pb::ListStockResponse {
            stock: fetch(&visit, sku).await?.into_iter().collect(),
            next_page_token: String::new(),
        },
    };
    let data = json!({
        "stock": views::<StockView, _>(page.stock),
        "next": visit.link_with("page", &page.next_page_token),
    });
    Ok(Page::new("stock.html", data).command(&Command::new("stock list")))
}

/// `None` for a SKU that never had stock.
pub(crate) async fn fetch(visit: &Visit, sku: &str) -> Result<Option<pb::Stock>, Failure> {
    let request = pb::GetStockRequest {
        sku: sku.to_owned(),
    };
    let answer = optional(call!(visit.remotes.inventory, stock.get_stock, request).await)?;
    Ok(answer.and_then(|it| it.stock))
}
