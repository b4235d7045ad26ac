//! The stock of all SKUs, or of one.

use serde_json::json;
use tercet_client::{call, stock, view::StockView};
use tercet_contracts::inventory::v1 as pb;

use super::views;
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
            stock: stock::find(&visit.remotes.inventory, sku.trim())
                .await?
                .into_iter()
                .collect(),
            next_page_token: String::new(),
        },
    };
    let mut rows = views::<StockView, _>(page.stock);
    let failure = stock::add_unshipped(&visit.remotes.order, &mut rows)
        .await
        .err();
    let data = json!({
        "stock": rows,
        "next": visit.link_with("page", &page.next_page_token),
    });
    Ok(Page::new("stock.html", data)
        .command(&Command::new("stock list"))
        .failures(failure))
}
