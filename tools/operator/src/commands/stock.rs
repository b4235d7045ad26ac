//! `tercet stock`: list, get, adjust, shard.

use clap::{Args, Subcommand};
use tercet_client::{
    admin::AcceptRestored,
    call,
    failure::{Exit, Failure},
    ids, products,
    remote::{Remote, required, with_operator},
    screen::{Screen, table},
    send,
    settings::{Global, user_name},
    view::StockView,
};
use tercet_contracts::inventory::v1 as pb;
use uuid::Uuid;

use crate::{
    catalogue::nearest_sku,
    commands::pages::{self, Limit},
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
        sku: String,
    },
    /// Add to or subtract from the stock on hand; refused below what is reserved
    #[command(after_help = "\
Example:
  tercet stock adjust MUG-STONE -2 --reason \"two broken on the shelf\"")]
    Adjust(Adjust),
    /// Distribute the stock of a hot SKU over shards, so that its orders do not wait for each other
    #[command(after_help = "\
Example:
  tercet stock shard MUG-STONE 16     # while it is being sold
  tercet stock shard MUG-STONE 1      # and back")]
    Shard {
        /// The stock keeping unit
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

impl Stock {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::inventory(global)?;
        let is_get = matches!(self, Self::Get { .. });
        let stock = match self {
            Self::List { limit } => return list(&remote, screen, limit).await,
            Self::Get { sku } => {
                call!(remote, stock.get_stock, pb::GetStockRequest { sku })
                    .await?
                    .stock
            }
            Self::Adjust(args) => args.run(global, &remote, screen).await?,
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
        let stock = StockView::from(required(stock, "stock")?);
        if is_get {
            screen.one(&stock, |it, style| table(std::slice::from_ref(it), style));
        } else {
            screen.list(&[stock]);
        }
        Ok(())
    }
}

impl Adjust {
    async fn run(
        self,
        global: &Global,
        remote: &Remote,
        screen: &Screen,
    ) -> Result<Option<pb::Stock>, Failure> {
        let remote = &self.restored.apply(remote);
        let sku = self.sku.clone();
        let before = call!(remote, stock.get_stock, pb::GetStockRequest { sku }).await;
        let is_new = before.is_err_and(|failure| failure.exit == Exit::NotFound);
        let id = self.id.unwrap_or_else(ids::fresh);
        screen.note(&format!("adjustment: {id}"));
        let message = pb::AdjustStockRequest {
            sku: self.sku.clone(),
            on_hand_delta: self.delta,
            reason: self.reason,
            adjustment_id: id.to_string(),
        };
        let request = with_operator(remote.request(message), &self.actor, "");
        let answer = send!(remote, stock.adjust_stock, request).await;
        let answer = answer.map_err(|failure| failure.advise_retry(&format!("--id {id}")))?;
        if is_new {
            screen.message(&format!(
                "{} had no stock before: the SKU was created",
                self.sku
            ));
        }
        // The stock has changed in any case, also if order-service is down.
        if self.delta > 0
            && let Ok(Some(warning)) = unknown_product(global, &self.sku, self.delta).await
        {
            screen.message(&screen.message_style().warn(&warning));
        }
        Ok(answer.stock)
    }
}

/// A warning if no product has this SKU.
async fn unknown_product(
    global: &Global,
    sku: &str,
    delta: i64,
) -> Result<Option<String>, Failure> {
    let order_service = Remote::order(global)?;
    let found = products::get(&order_service, sku).await;
    if !found.is_err_and(|failure| failure.exit == Exit::NotFound) {
        return Ok(None);
    }
    let advice = match nearest_sku(&order_service, sku).await? {
        Some(near) => format!(
            "Did you mean {near}? To undo this: tercet stock adjust {sku} -{delta} --reason typo"
        ),
        None => "tercet product create adds the product".to_owned(),
    };
    Ok(Some(format!(
        "no product has the SKU {sku}, so it cannot be ordered. {advice}"
    )))
}

async fn list(remote: &Remote, screen: &Screen, limit: Limit) -> Result<(), Failure> {
    let stock = pages::collect::<_, StockView>(limit, async |page_size, page_token| {
        let message = pb::ListStockRequest {
            page_size,
            page_token,
        };
        let page = call!(remote, stock.list_stock, message).await?;
        Ok((page.stock, page.next_page_token))
    })
    .await?;
    stock.print(screen);
    Ok(())
}
