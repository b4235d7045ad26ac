//! `tercet product`: list, get, create, update, retire, restore. Files are in `product_files`.

use clap::{ArgGroup, Args, Subcommand};
use tercet_client::{
    amount, call,
    failure::Failure,
    products,
    remote::{Remote, required},
    screen::Screen,
    settings::Global,
    settings::parse_name,
    view::{CatalogueView, ProductView},
};
use tercet_contracts::{catalogue::v1 as pb, order::v1::ListProductsRequest};

use super::{
    pages::{self, Limit},
    payment::OperatorAction,
    product_files::{Export, Import},
};
use crate::catalogue::nearest_sku;

#[derive(Debug, Subcommand)]
pub enum Product {
    /// List what can be ordered, by SKU
    List {
        /// Also list retired products
        #[arg(long)]
        all: bool,
        #[command(flatten)]
        limit: Limit,
    },
    #[command(flatten)]
    One(One),
    /// Create and update products, and count their stock, from a CSV file
    Import(Import),
    /// Write all products with their stock to a CSV file that imports again
    Export(Export),
}

#[derive(Debug, Subcommand)]
pub enum One {
    /// Show a product, also a retired one
    #[command(alias = "show")]
    Get {
        /// The stock keeping unit
        #[arg(value_parser = parse_name)]
        sku: String,
    },
    /// Add a product; it can be ordered as soon as it has stock
    #[command(after_help = "\
Example:
  tercet product create CUP-BLUE --name \"Blue cup\" --price 12.50 --currency EUR --reason \"new range\"
  tercet stock adjust CUP-BLUE 40 --reason delivery")]
    Create(Create),
    /// Change a product's name or price; orders keep the price that they were placed with
    Update(Update),
    /// Stop selling a product; its orders continue and can be cancelled
    Retire(Target),
    /// Sell a retired product again
    Restore(Target),
}

#[derive(Debug, Args)]
pub struct Target {
    /// The stock keeping unit: 1 to 40 letters, digits, '-', '_' and '.'
    #[arg(value_parser = parse_name)]
    sku: String,
    #[command(flatten)]
    by: OperatorAction,
}

#[derive(Debug, Args)]
pub struct Create {
    /// What customers see
    #[arg(long)]
    name: String,
    /// Of one unit, such as 12.50
    #[arg(long, value_name = "AMOUNT")]
    price: String,
    /// Of the price, such as EUR
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("change").args(["name", "price"]).required(true).multiple(true)))]
pub struct Update {
    /// The new name
    #[arg(long)]
    name: Option<String>,
    /// The new price of one unit, such as 12.50
    #[arg(long, value_name = "AMOUNT")]
    price: Option<String>,
    /// Of the new price [default: the product's]
    #[arg(long, value_name = "CODE", requires = "price")]
    currency: Option<String>,
    #[command(flatten)]
    target: Target,
}

impl Product {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::order(global)?;
        match self {
            Self::List { all: false, limit } => list(&remote, screen, limit).await,
            Self::List { all: true, limit } => list_all(&remote, screen, limit).await,
            Self::One(command) => command.run(&remote, screen).await,
            Self::Import(import) => import.run(global, screen).await,
            Self::Export(export) => export.run(global, screen).await,
        }
    }
}

impl One {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let (sku, is_new) = (self.sku().to_owned(), matches!(self, Self::Create(_)));
        let product = match self.call(remote).await {
            Err(failure) if failure.has_reason("PRODUCT_NOT_FOUND") => {
                return Err(with_suggestion(remote, &sku, failure).await);
            }
            answer => required(answer?, "product")?,
        };
        screen.list(&[CatalogueView::from(product)]);
        if is_new {
            screen.suggest(&format!("tercet stock adjust {sku} 10 --reason delivery"));
        }
        Ok(())
    }

    fn sku(&self) -> &str {
        match self {
            Self::Get { sku } => sku,
            Self::Create(Create { target, .. })
            | Self::Update(Update { target, .. })
            | Self::Retire(target)
            | Self::Restore(target) => &target.sku,
        }
    }

    /// Returns the product as it is afterwards.
    async fn call(self, remote: &Remote) -> Result<Option<pb::Product>, Failure> {
        Ok(match self {
            Self::Get { sku } => Some(products::get(remote, &sku).await?),
            Self::Create(create) => {
                let message = create.into_request()?;
                call!(remote, catalogue.create_product, message)
                    .await?
                    .product
            }
            Self::Update(update) => {
                let message = update.into_request(remote).await?;
                call!(remote, catalogue.update_product, message)
                    .await?
                    .product
            }
            Self::Retire(Target { sku, by }) => {
                let OperatorAction { actor, reason } = by;
                let message = pb::RetireProductRequest { sku, actor, reason };
                call!(remote, catalogue.retire_product, message)
                    .await?
                    .product
            }
            Self::Restore(Target { sku, by }) => {
                let OperatorAction { actor, reason } = by;
                let message = pb::RestoreProductRequest { sku, actor, reason };
                call!(remote, catalogue.restore_product, message)
                    .await?
                    .product
            }
        })
    }
}

impl Create {
    fn into_request(self) -> Result<pb::CreateProductRequest, Failure> {
        let (Target { sku, by }, price) =
            (self.target, amount::parse(&self.price, &self.currency)?);
        Ok(pb::CreateProductRequest {
            product: Some(pb::Product {
                sku,
                name: self.name,
                currency: price.currency.to_string(),
                unit_price_minor: price.minor,
                retired: None,
            }),
            actor: by.actor,
            reason: by.reason,
        })
    }
}

impl Update {
    async fn into_request(self, remote: &Remote) -> Result<pb::UpdateProductRequest, Failure> {
        let Target { sku, by } = self.target;
        let price = match (self.price, self.currency) {
            (None, _) => None,
            (Some(price), Some(currency)) => Some(amount::parse(&price, &currency)?),
            (Some(price), None) => Some(amount::parse(
                &price,
                &products::get(remote, &sku).await?.currency,
            )?),
        };
        Ok(pb::UpdateProductRequest {
            sku,
            name: self.name,
            unit_price_minor: price.map(|it| it.minor),
            currency: price.map(|it| it.currency.to_string()).unwrap_or_default(),
            actor: by.actor,
            reason: by.reason,
        })
    }
}

async fn with_suggestion(remote: &Remote, sku: &str, mut failure: Failure) -> Failure {
    let advice = match nearest_sku(remote, sku).await {
        Ok(Some(near)) => format!("did you mean {near}?"),
        _ => "tercet product list --all shows the SKUs".to_owned(),
    };
    failure.advice.insert(0, advice);
    failure
}

async fn list(remote: &Remote, screen: &Screen, limit: Limit) -> Result<(), Failure> {
    let products = pages::collect::<_, ProductView>(limit, async |page_size, page_token| {
        let message = ListProductsRequest {
            page_size,
            page_token,
        };
        let page = call!(remote, order_service.list_products, message).await?;
        Ok((page.products, page.next_page_token))
    })
    .await?;
    products.print(screen);
    if let Some(product) = products.rows.first() {
        let sku = &product.sku;
        screen.suggest(&format!("tercet order place --customer ada {sku}=1"));
    }
    Ok(())
}

async fn list_all(remote: &Remote, screen: &Screen, limit: Limit) -> Result<(), Failure> {
    let products = pages::collect::<_, CatalogueView>(limit, async |page_size, page_token| {
        let message = pb::ListCatalogueRequest {
            page_size,
            page_token,
        };
        let page = call!(remote, catalogue.list_catalogue, message).await?;
        Ok((page.products, page.next_page_token))
    })
    .await?;
    products.print(screen);
    Ok(())
}
