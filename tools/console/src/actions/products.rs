//! Create a product, change its name or price, retire it, and bring it back.

use tercet_client::{amount, call, failure::Failure, products, view::money};
use tercet_contracts::catalogue::v1 as pb;

use super::{Form, Plan, plan::Target};
use crate::{command::Command, pages::optional, visit::encode};

pub(super) async fn create<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, name) = (&form.visit.remotes.order, form.visit.get("name").trim());
    let price = amount::parse(form.value, form.visit.get("currency"))?;
    let exists = optional(products::get(remote, form.id).await)?.is_some();
    let message = pb::CreateProductRequest {
        product: Some(pb::Product {
            sku: form.id.to_owned(),
            name: name.to_owned(),
            currency: price.currency.to_string(),
            unit_price_minor: price.minor,
            retired: None,
        }),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call = async move { call!(remote, catalogue.create_product, message).await };
    let command = Command::new("product create")
        .argument(form.id)
        .option("name", name)
        .option("price", &price.decimal())
        .option("currency", price.currency.code());
    Ok(Plan {
        effect: "Adds the product. It can be ordered as soon as it has stock.".into(),
        facts: vec![
            ("SKU", form.id.to_owned()),
            ("Name", name.to_owned()),
            ("Price", price.to_string()),
        ],
        refusal: exists.then_some("A product has this SKU already."),
        ..Plan::new("Create the product", command, back(form), call)
    })
}

pub(super) async fn rename<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let product = products::get(&form.visit.remotes.order, form.id).await?;
    let change = pb::UpdateProductRequest {
        name: Some(form.value.to_owned()),
        ..Default::default()
    };
    let command = Command::new("product update")
        .argument(form.id)
        .option("name", form.value);
    Ok(Plan {
        effect: "Changes the name that customers see.".into(),
        facts: vec![
            ("SKU", product.sku),
            ("Name", format!("{} → {}", product.name, form.value)),
        ],
        refusal: (product.name == form.value).then_some("It has this name already."),
        ..Plan::new("Change the name", command, back(form), update(form, change))
    })
}

pub(super) async fn reprice<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let product = products::get(&form.visit.remotes.order, form.id).await?;
    let (before, price) = (
        price_of(&product),
        amount::parse(form.value, &product.currency)?,
    );
    let change = pb::UpdateProductRequest {
        unit_price_minor: Some(price.minor),
        currency: product.currency,
        ..Default::default()
    };
    let command = Command::new("product update")
        .argument(form.id)
        .option("price", &price.decimal());
    Ok(Plan {
        effect: "Changes the price for new orders. Existing orders keep theirs.".into(),
        facts: vec![
            ("SKU", product.sku),
            ("Name", product.name),
            ("Price", format!("{before} → {price}")),
        ],
        refusal: (product.unit_price_minor == price.minor).then_some("It has this price already."),
        ..Plan::new(
            "Change the price",
            command,
            back(form),
            update(form, change),
        )
    })
}

async fn update(
    form: &Form<'_>,
    change: pb::UpdateProductRequest,
) -> Result<pb::UpdateProductResponse, Failure> {
    let message = pb::UpdateProductRequest {
        sku: form.id.to_owned(),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
        ..change
    };
    call!(form.visit.remotes.order, catalogue.update_product, message).await
}

pub(super) async fn retire<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let remote = &form.visit.remotes.order;
    let product = products::get(remote, form.id).await?;
    let (sku, actor, reason) = (form.id.to_owned(), form.actor.clone(), form.reason.clone());
    let message = pb::RetireProductRequest { sku, actor, reason };
    let call = async move { call!(remote, catalogue.retire_product, message).await };
    let command = Command::new("product retire").argument(form.id);
    Ok(Plan {
        effect: "It can no longer be ordered. Its orders continue and can be cancelled, and its stock stays.".into(),
        refusal: product.retired().then_some("It is retired already."),
        facts: facts(product),
        ..Plan::new("Retire the product", command, back(form), call)
    })
}

pub(super) async fn restore<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let remote = &form.visit.remotes.order;
    let product = products::get(remote, form.id).await?;
    let (sku, actor, reason) = (form.id.to_owned(), form.actor.clone(), form.reason.clone());
    let message = pb::RestoreProductRequest { sku, actor, reason };
    let call = async move { call!(remote, catalogue.restore_product, message).await };
    let command = Command::new("product restore").argument(form.id);
    Ok(Plan {
        effect: "It can be ordered again, at this price.".into(),
        refusal: (!product.retired()).then_some("It is not retired."),
        facts: facts(product),
        ..Plan::new("Restore the product", command, back(form), call)
    })
}

fn facts(product: pb::Product) -> Vec<(&'static str, String)> {
    let price = price_of(&product);
    vec![
        ("SKU", product.sku),
        ("Name", product.name),
        ("Price", price),
    ]
}

fn price_of(product: &pb::Product) -> String {
    money(product.unit_price_minor, &product.currency)
}

fn back<'a>(form: &'a Form<'a>) -> (Target<'a>, String) {
    let target = Target::Logged(&form.visit.remotes.order, form.id.to_owned());
    (target, format!("/products?sku={}", encode(form.id)))
}
