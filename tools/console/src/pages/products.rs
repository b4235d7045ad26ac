//! The catalogue, or one product with the forms that change it.

use serde_json::json;
use tercet_client::{call, products, view::CatalogueView};
use tercet_contracts::catalogue::v1 as pb;

use super::{optional, views};
use crate::{
    command::Command,
    page::{Answer, Page},
    visit::Visit,
};

pub(crate) async fn list(visit: Visit) -> Answer {
    let sku = visit.get("sku").trim();
    if !sku.is_empty() {
        return show(&visit, sku).await;
    }
    let request = pb::ListCatalogueRequest {
        page_size: 0,
        page_token: visit.get("page").to_owned(),
    };
    let page = call!(visit.remotes.order, catalogue.list_catalogue, request).await?;
    let data = json!({
        "products": views::<CatalogueView, _>(page.products),
        "next": visit.link_with("page", &page.next_page_token),
    });
    Ok(Page::new("products.html", data).command(&Command::new("product list").flag("all")))
}

async fn show(visit: &Visit, sku: &str) -> Answer {
    let Some(product) = optional(products::get(&visit.remotes.order, sku).await)? else {
        let data = json!({ "products": [], "next": null });
        return Ok(Page::new("products.html", data));
    };
    // The product can be changed while inventory-service is down.
    let available = match tercet_client::stock::find(&visit.remotes.inventory, sku).await {
        Ok(stock) => stock.map_or(0, |it| it.available).to_string(),
        Err(_) => "unknown".to_owned(),
    };
    let data = json!({ "product": CatalogueView::from(product), "available": available });
    Ok(Page::new("product.html", data).command(&Command::new("product get").argument(sku)))
}
