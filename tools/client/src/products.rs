//! Single products of the catalogue.

use tercet_contracts::catalogue::v1 as pb;

use crate::{
    call,
    failure::Failure,
    remote::{Remote, required},
};

/// The product with this SKU, also a retired one.
pub async fn get(order_service: &Remote, sku: &str) -> Result<pb::Product, Failure> {
    let sku = sku.to_owned();
    let answer = call!(
        order_service,
        catalogue.get_product,
        pb::GetProductRequest { sku }
    )
    .await?;
    required(answer.product, "product")
}
