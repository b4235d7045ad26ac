//! `CatalogueService`.

use tercet_admin::{OperatorAction, parse_batch};
use tercet_contracts::catalogue::{
    parse_name,
    v1::{self as pb, catalogue_service_server::CatalogueService},
};
use tercet_grpc_status::{Code, FieldViolations, Reason};
use tercet_money::card;
use tonic::{Request, Response, Status};

use crate::{
    app::{App, ListProducts},
    domain::{
        Currency, Money, Product, Sku,
        back_office::catalogue::{Edit, Edited, Entry, Refusal},
    },
    grpc::{
        convert::{next_page_token, page_of},
        status::{complete, problem},
    },
};

const PRODUCT_NOT_FOUND: Reason = Reason::new("PRODUCT_NOT_FOUND");
const PRODUCT_EXISTS: Reason = Reason::new("PRODUCT_EXISTS");

const PAGE_FILTER: &str = "catalogue";
/// A change may have two names, and those of a whole batch must fit into one message.
const CHANGE_CHARS_MAX: usize = 400;

#[derive(Clone, Debug)]
pub(crate) struct Catalogue(pub(crate) App);

#[tonic::async_trait]
impl CatalogueService for Catalogue {
    async fn get_product(
        &self,
        request: Request<pb::GetProductRequest>,
    ) -> Result<Response<pb::GetProductResponse>, Status> {
        let mut violations = FieldViolations::default();
        let sku = violations.take("sku", Sku::parse(&request.get_ref().sku));
        let sku = complete(sku, violations)?;
        let found = self.0.get_product(sku.clone()).await?;
        let product = Some(message(found.ok_or(Refusal::NotFound(sku))?));
        Ok(Response::new(pb::GetProductResponse { product }))
    }

    async fn list_catalogue(
        &self,
        request: Request<pb::ListCatalogueRequest>,
    ) -> Result<Response<pb::ListCatalogueResponse>, Status> {
        let request = request.get_ref();
        let mut violations = FieldViolations::default();
        let page = page_of(
            &mut violations,
            PAGE_FILTER,
            request.page_size,
            &request.page_token,
        );
        let (page_size, after) = complete(page, violations)?;
        let list = ListProducts { after, page_size };
        let (entries, has_more) = self.0.list_catalogue(list).await?;
        let last = entries.last().filter(|_| has_more);
        Ok(Response::new(pb::ListCatalogueResponse {
            next_page_token: next_page_token(PAGE_FILTER, last.map(|entry| &entry.product.sku)),
            products: entries.into_iter().map(message).collect(),
        }))
    }

    async fn create_product(
        &self,
        request: Request<pb::CreateProductRequest>,
    ) -> Result<Response<pb::CreateProductResponse>, Status> {
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let new = request.product.unwrap_or_default();
        let edit = product(&mut violations, "product", &new).map(|product| {
            Edit::Create(Entry {
                product,
                is_retired: new.retired(),
            })
        });
        let product = self
            .edit(edit, violations, &request.actor, &request.reason)
            .await?;
        Ok(Response::new(pb::CreateProductResponse { product }))
    }

    async fn update_product(
        &self,
        request: Request<pb::UpdateProductRequest>,
    ) -> Result<Response<pb::UpdateProductResponse>, Status> {
        let request = request.get_ref();
        let mut violations = FieldViolations::default();
        let edit = update(&mut violations, request);
        let product = self
            .edit(edit, violations, &request.actor, &request.reason)
            .await?;
        Ok(Response::new(pb::UpdateProductResponse { product }))
    }

    async fn retire_product(
        &self,
        request: Request<pb::RetireProductRequest>,
    ) -> Result<Response<pb::RetireProductResponse>, Status> {
        let request = request.get_ref();
        let mut violations = FieldViolations::default();
        let edit = violations.take("sku", Sku::parse(&request.sku).map(Edit::Retire));
        let product = self
            .edit(edit, violations, &request.actor, &request.reason)
            .await?;
        Ok(Response::new(pb::RetireProductResponse { product }))
    }

    async fn restore_product(
        &self,
        request: Request<pb::RestoreProductRequest>,
    ) -> Result<Response<pb::RestoreProductResponse>, Status> {
        let request = request.get_ref();
        let mut violations = FieldViolations::default();
        let edit = violations.take("sku", Sku::parse(&request.sku).map(Edit::Restore));
        let product = self
            .edit(edit, violations, &request.actor, &request.reason)
            .await?;
        Ok(Response::new(pb::RestoreProductResponse { product }))
    }

    async fn import_products(
        &self,
        request: Request<pb::ImportProductsRequest>,
    ) -> Result<Response<pb::ImportProductsResponse>, Status> {
        let request = request.get_ref();
        let mut violations = FieldViolations::default();
        let edits = parse_batch(
            &mut violations,
            "products",
            &request.products,
            |product| &product.sku,
            import,
        );
        let by = OperatorAction::parse(&mut violations, &request.actor, &request.reason);
        let edits = complete(Some(edits), violations)?;
        let results = if request.validate_only {
            self.0.preview_edits(edits).await??
        } else {
            self.0.edit_catalogue(edits, by).await??
        };
        let results = results.iter().map(imported).collect();
        Ok(Response::new(pb::ImportProductsResponse { results }))
    }
}

impl Catalogue {
    /// Returns the product after the edit.
    async fn edit(
        &self,
        edit: Option<Edit>,
        mut violations: FieldViolations,
        actor: &str,
        reason: &str,
    ) -> Result<Option<pb::Product>, Status> {
        let by = OperatorAction::parse(&mut violations, actor, reason);
        let edit = complete(edit, violations)?;
        let mut results = self.0.edit_catalogue(vec![edit], by).await??;
        Ok(results.pop().map(|edited| message(edited.after)))
    }
}

fn product(violations: &mut FieldViolations, path: &str, given: &pb::Product) -> Option<Product> {
    let sku = violations.take(format!("{path}.sku"), Sku::parse(&given.sku));
    let name = violations.take(format!("{path}.name"), parse_name(&given.name));
    let prefix = format!("{path}.");
    let unit_price = price(violations, &prefix, &given.currency, given.unit_price_minor);
    Some(Product {
        sku: sku?,
        name: name?.to_owned(),
        unit_price: unit_price?,
    })
}

fn import(violations: &mut FieldViolations, path: &str, given: &pb::Product) -> Option<Edit> {
    Some(Edit::Import {
        product: product(violations, path, given)?,
        is_retired: given.retired,
    })
}

fn update(violations: &mut FieldViolations, request: &pb::UpdateProductRequest) -> Option<Edit> {
    let sku = violations.take("sku", Sku::parse(&request.sku));
    let name = request.name.as_deref().map(parse_name);
    let name = name.and_then(|name| violations.take("name", name));
    if request.unit_price_minor.is_none() {
        let needed = "must be set, unless unit_price_minor is";
        violations.check(request.name.is_some(), "name", needed);
        violations.check(
            request.currency.is_empty(),
            "currency",
            "needs unit_price_minor",
        );
    }
    let unit_price = request
        .unit_price_minor
        .and_then(|minor| price(violations, "", &request.currency, minor));
    Some(Edit::Update {
        sku: sku?,
        name: name.map(str::to_owned),
        unit_price,
    })
}

fn price(violations: &mut FieldViolations, prefix: &str, code: &str, minor: i64) -> Option<Money> {
    let field = format!("{prefix}currency");
    let currency = violations.take(&field, Currency::parse(code));
    // No order of such a product could be paid.
    let currency = currency.filter(|currency| {
        violations
            .take(field, card::check_currency(*currency))
            .is_some()
    });
    let field = format!("{prefix}unit_price_minor");
    let is_positive = violations.check(minor > 0, field, "must be more than 0");
    let currency = currency.filter(|_| is_positive)?;
    Some(Money { minor, currency })
}

fn message(
    Entry {
        product,
        is_retired,
    }: Entry,
) -> pb::Product {
    pb::Product {
        sku: product.sku.to_string(),
        name: product.name,
        currency: product.unit_price.currency.to_string(),
        unit_price_minor: product.unit_price.minor,
        retired: Some(is_retired),
    }
}

fn imported(edited: &Edited) -> pb::ImportedProduct {
    pb::ImportedProduct {
        sku: edited.after.product.sku.to_string(),
        created: edited.before.is_none(),
        change: edited.describe().chars().take(CHANGE_CHARS_MAX).collect(),
    }
}

impl From<Refusal> for Status {
    fn from(refusal: Refusal) -> Self {
        let (code, reason, sku) = match &refusal {
            Refusal::NotFound(sku) => (Code::NotFound, PRODUCT_NOT_FOUND, sku),
            Refusal::Exists(sku) => (Code::AlreadyExists, PRODUCT_EXISTS, sku),
        };
        problem(code, reason, refusal.to_string())
            .with("sku", sku.as_str())
            .resource("Product", sku.as_str())
            .into_status()
    }
}

#[cfg(test)]
mod tests {
    use tercet_contracts::catalogue::is_sku;

    use super::*;

    #[test]
    fn clients_check_skus_by_the_rule_of_the_service() {
        let characters = ('\0'..='ÿ').map(String::from);
        for text in characters.chain((0..=50).map(|length| "A".repeat(length))) {
            assert_eq!(is_sku(&text), Sku::parse(&text).is_ok(), "{text:?}");
        }
    }
}
