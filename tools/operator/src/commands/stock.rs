//! `tercet stock`: list, get, adjust, count, shard.

use clap::{Args, Subcommand};
use tercet_client::{
    admin::AcceptRestored,
    call,
    failure::{Exit, Failure},
    ids,
    remote::{Remote, required, with_operator},
    screen::{Screen, table},
    send,
    settings::parse_name,
    settings::{Global, user_name},
    stock::{self, CountOptions},
    view::StockView,
};
use tercet_contracts::inventory::v1 as pb;
use uuid::Uuid;

use crate::{
    catalogue::nearest_sku,
    commands::{
        pages::{self, Limit},
        payment::OperatorAction,
    },
};

#[derive(Debug, Subcommand)]
pub enum Stock {
    /// List the stock, by SKU
    List {
        #[command(flatten)]
        limit: Limit,
    },
    /// Show the stock of one SKU
    #[command(alias = "show")]
    Get {
        /// The stock keeping unit
        #[arg(value_parser = parse_name)]
        sku: String,
    },
    /// Add to or subtract from the stock on hand; refused below what is reserved
    #[command(after_help = "\
Example:
  tercet stock adjust MUG-STONE -2 --reason \"two broken on the shelf\"")]
    Adjust(Adjust),
    /// Set the stock to what you have counted
    #[command(after_help = "\
Example:
  tercet stock count MUG-STONE 37 --counted shelf --reason stocktake")]
    Count(Count),
    /// Distribute the stock of a hot SKU over shards, so that its orders do not wait for each other
    #[command(after_help = "\
Example:
  tercet stock shard MUG-STONE 16     # while it is being sold
  tercet stock shard MUG-STONE 1      # and back")]
    Shard {
        /// The stock keeping unit
        #[arg(value_parser = parse_name)]
        sku: String,
        /// How many, 1 to 64
        shards: i32,
        /// Why, for the audit log
        #[arg(long)]
        reason: Option<String>,
        /// Who you are
        #[arg(long, env = "USER", default_value_t = user_name())]
        actor: String,
    },
}

#[derive(Debug, Args)]
pub struct Adjust {
    /// The stock keeping unit
    #[arg(value_parser = parse_name)]
    sku: String,
    /// Added to the stock on hand; may be negative
    #[arg(allow_negative_numbers = true)]
    delta: i64,
    /// Why, for the journal
    #[arg(long)]
    reason: String,
    /// Who you are
    #[arg(long, env = "USER", default_value_t = user_name())]
    actor: String,
    /// The adjustment's id; sent again, it has no second effect. Created and printed if not given
    #[arg(long, value_name = "UUID")]
    id: Option<Uuid>,
    #[command(flatten)]
    restored: AcceptRestored,
}

#[derive(Debug, Args)]
pub struct Count {
    /// The stock keeping unit
    #[arg(value_parser = parse_name)]
    sku: String,
    /// How many you have counted
    units: u32,
    #[command(flatten)]
    options: CountOptions,
    #[command(flatten)]
    action: OperatorAction,
    #[command(flatten)]
    restored: AcceptRestored,
}

impl Stock {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::inventory(global)?;
        let order_service = Remote::order(global)?;
        let is_get = matches!(self, Self::Get { .. });
        let stock = match self {
            Self::List { limit } => return list(&order_service, &remote, screen, limit).await,
            Self::Get { sku } => {
                call!(remote, stock.get_stock, pb::GetStockRequest { sku })
                    .await?
                    .stock
            }
            Self::Adjust(args) => args.run(&order_service, &remote, screen).await?,
            Self::Count(args) => args.run(&order_service, &remote, screen).await?,
            Self::Shard {
                sku,
                shards,
                reason,
                actor,
            } => {
                let request = remote.request(pb::ShardStockRequest { sku, shards });
                let request = with_operator(request, &actor, &reason.unwrap_or_default());
                send!(remote, stock.shard_stock, request).await?.stock
            }
        };
        let mut rows = [StockView::from(required(stock, "stock")?)];
        add_unshipped(&order_service, &mut rows, screen).await;
        if is_get {
            screen.one(&rows[0], |_, style| table(&rows, style));
        } else {
            screen.list(&rows);
        }
        Ok(())
    }
}

impl Count {
    async fn run(
        self,
        order_service: &Remote,
        remote: &Remote,
        screen: &Screen,
    ) -> Result<Option<pb::Stock>, Failure> {
        let (remote, sku) = (&self.restored.apply(remote), self.sku.as_str());
        let count = match stock::Count::plan((order_service, remote), sku, self.units, self.options)
            .await
        {
            Ok(count) => count,
            Err(failure) => return Err(suggest_sku(order_service, sku, failure).await),
        };
        count
            .write(remote, self.action.actor, self.action.reason)
            .await?;
        if let Some(warning) = count.warning() {
            screen.message(&screen.message_style().warn(&warning));
        }
        let sku = sku.to_owned();
        let level = stock::find(remote, &sku).await?;
        Ok(level.or(Some(pb::Stock {
            sku,
            ..Default::default()
        })))
    }
}

impl Adjust {
    async fn run(
        self,
        order_service: &Remote,
        remote: &Remote,
        screen: &Screen,
    ) -> Result<Option<pb::Stock>, Failure> {
        let remote = &self.restored.apply(remote);
        let sku = self.sku.as_str();
        // inventory-service also works without order-service, so only a definite answer stops the first stock.
        if matches!(stock::find(remote, sku).await, Ok(None))
            && let Err(failure) = stock::check_has_product(order_service, sku).await
            && failure.exit == Exit::NotFound
        {
            return Err(suggest_sku(order_service, sku, failure).await);
        }
        let id = self.id.unwrap_or_else(ids::fresh);
        screen.note(&format!("adjustment: {id}"));
        let message = pb::AdjustStockRequest {
            sku: sku.to_owned(),
            on_hand_delta: self.delta,
            reason: self.reason,
            adjustment_id: id.to_string(),
        };
        let request = with_operator(remote.request(message), &self.actor, "");
        let answer = send!(remote, stock.adjust_stock, request).await;
        let answer = answer.map_err(|failure| failure.advise_retry(&format!("--id {id}")))?;
        Ok(answer.stock)
    }
}

async fn suggest_sku(order_service: &Remote, sku: &str, failure: Failure) -> Failure {
    if failure.exit != Exit::NotFound {
        return failure;
    }
    match nearest_sku(order_service, sku).await {
        Ok(Some(near)) => failure.advise(format!("did you mean {near}?")),
        _ => {
            failure.advise("tercet product list shows the SKUs, and tercet product create adds one")
        }
    }
}

async fn add_unshipped(order_service: &Remote, rows: &mut [StockView], screen: &Screen) {
    if let Err(failure) = stock::add_unshipped(order_service, rows).await {
        screen.note(&format!(
            "the unshipped units are unknown: {}",
            failure.what
        ));
    }
}

async fn list(
    order_service: &Remote,
    remote: &Remote,
    screen: &Screen,
    limit: Limit,
) -> Result<(), Failure> {
    let mut stock = pages::collect::<_, StockView>(limit, async |page_size, page_token| {
        let message = pb::ListStockRequest {
            page_size,
            page_token,
        };
        let page = call!(remote, stock.list_stock, message).await?;
        Ok((page.stock, page.next_page_token))
    })
    .await?;
    add_unshipped(order_service, &mut stock.rows, screen).await;
    stock.print(screen);
    Ok(())
}
