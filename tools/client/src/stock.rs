//! Counts of stock. A sale lowers the stock on hand at once, and its units stay on the shelf until they are shipped. So
//! a count may or may not include them.

use std::collections::HashMap;

use clap::{Args, ValueEnum};
use tercet_contracts::{inventory::v1 as pb, order::v1::ListUnshippedUnitsRequest};

use crate::{
    call,
    failure::{Exit, Failure},
    products,
    remote::Remote,
    view::StockView,
};

/// What a count includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Counted {
    /// All that is there, also what is sold and not yet shipped
    Shelf,
    /// Only what is not sold
    ForSale,
}

/// The option of each command that takes a count.
#[derive(Debug, Clone, Copy, Args)]
pub struct CountOptions {
    /// What the count includes; needed if units are sold and not yet shipped
    #[arg(long, value_name = "WHAT")]
    pub counted: Option<Counted>,
}

impl CountOptions {
    /// The stock on hand after this count, which is negative if sold units are missing. `None` if that is ambiguous.
    pub fn on_hand(self, count: i64, unshipped: i64) -> Option<i64> {
        match self.counted {
            Some(Counted::Shelf) => Some(count - unshipped),
            Some(Counted::ForSale) => Some(count),
            None => (unshipped == 0).then_some(count),
        }
    }
}

/// The units that are sold and not yet shipped.
#[derive(Debug, Default)]
pub struct Unshipped {
    units: HashMap<String, i64>,
    is_shipping_reported: bool,
}

impl Unshipped {
    /// Of these SKUs, or of all.
    pub async fn fetch(order_service: &Remote, skus: Vec<String>) -> Result<Self, Failure> {
        let mut request = ListUnshippedUnitsRequest {
            skus,
            ..Default::default()
        };
        let mut all = Self::default();
        loop {
            let page = call!(
                order_service,
                order_report_service.list_unshipped_units,
                request.clone()
            )
            .await?;
            all.units.extend(
                page.units
                    .into_iter()
                    .map(|units| (units.sku, units.quantity)),
            );
            all.is_shipping_reported = page.is_shipping_reported;
            request.from_sku = page.next_sku;
            if request.from_sku.is_empty() {
                return Ok(all);
            }
        }
    }

    pub fn of(&self, sku: &str) -> i64 {
        self.units.get(sku).copied().unwrap_or_default()
    }

    /// What these units are, in words.
    pub fn meaning(&self) -> &'static str {
        if self.is_shipping_reported {
            "sold and not yet shipped"
        } else {
            "sold in the last week, and no parcel was ever reported"
        }
    }

    /// Refuses counts that may include these units, such as `4 × VASE`.
    pub fn ambiguity(&self, units: &str) -> Failure {
        let sold = self.meaning();
        let what =
            format!("nothing was changed, because the count may include {units}: these are {sold}");
        let failure = Failure::new(Exit::Refused, what)
            .advise("if the count has only what is not sold, add --counted for-sale");
        failure
            .advise("if it has all of those units too, add --counted shelf, which subtracts them")
    }
}

/// Adds the unshipped units to each row. After a failure they stay unknown.
pub async fn add_unshipped(order_service: &Remote, rows: &mut [StockView]) -> Result<(), Failure> {
    let is_few = rows.len() <= tercet_contracts::catalogue::BATCH_MAX;
    let skus = rows.iter().filter(|_| is_few).map(|row| row.sku.clone());
    if !rows.is_empty() {
        let unshipped = Unshipped::fetch(order_service, skus.collect()).await?;
        for row in rows {
            row.unshipped = Some(unshipped.of(&row.sku));
        }
    }
    Ok(())
}

/// `None` for a SKU that never had stock.
pub async fn find(inventory: &Remote, sku: &str) -> Result<Option<pb::Stock>, Failure> {
    let sku = sku.to_owned();
    match call!(inventory, stock.get_stock, pb::GetStockRequest { sku }).await {
        Err(failure) if failure.exit == Exit::NotFound => Ok(None),
        answer => Ok(answer?.stock),
    }
}

/// Refuses the first stock of a SKU that no product has: it is mistyped, and nobody could order it.
pub async fn check_has_product(order_service: &Remote, sku: &str) -> Result<(), Failure> {
    match products::get(order_service, sku).await {
        Err(failure) if failure.exit == Exit::NotFound => {
            let what = format!(
                "no product has the SKU {sku}, so it gets no stock: check its spelling and its case, or create the product first"
            );
            Err(Failure::new(Exit::NotFound, what))
        }
        answer => answer.map(drop),
    }
}

/// The count of one SKU, and the stock that it replaces.
#[derive(Debug, Clone)]
pub struct Count {
    sku: String,
    pub before: i64,
    pub after: i64,
    pub unshipped: i64,
    /// So many sold or reserved units are not there.
    pub missing: i64,
}

impl Count {
    /// The stock is read first. So a sale in between is subtracted, and [`write`](Self::write) notices it.
    pub async fn plan(
        (order_service, inventory): (&Remote, &Remote),
        sku: &str,
        count: u32,
        options: CountOptions,
    ) -> Result<Self, Failure> {
        let level = find(inventory, sku).await?;
        if level.is_none() {
            check_has_product(order_service, sku).await?;
        }
        let level = level.unwrap_or_default();
        let all = Unshipped::fetch(order_service, vec![sku.to_owned()]).await?;
        let unshipped = all.of(sku);
        let on_hand = options.on_hand(count.into(), unshipped);
        let on_hand = on_hand.ok_or_else(|| all.ambiguity(&format!("{unshipped} × {sku}")))?;
        Ok(Self {
            sku: sku.to_owned(),
            before: level.on_hand,
            after: on_hand.max(level.reserved),
            unshipped,
            missing: (level.reserved - on_hand).max(0),
        })
    }

    /// If orders cannot be shipped.
    pub fn warning(&self) -> Option<String> {
        let (missing, sku) = (self.missing, &self.sku);
        (missing > 0).then(|| format!("Orders lack {missing} × {sku}. Cancel or return those units as unsellable, or they count as stock again."))
    }

    /// Fails if the stock has changed since the plan.
    pub async fn write(
        &self,
        inventory: &Remote,
        actor: String,
        reason: String,
    ) -> Result<(), Failure> {
        let counts = vec![pb::CountReplacement {
            sku: self.sku.clone(),
            on_hand: self.after,
            expected_on_hand: self.before,
        }];
        let request = pb::ReplaceCountsRequest {
            counts,
            actor,
            reason,
        };
        let results = call!(inventory, stock_counts.replace_counts, request)
            .await?
            .results;
        if results
            .iter()
            .all(|result| result.previous_on_hand == self.before)
        {
            return Ok(());
        }
        Err(Failure::new(
            Exit::Refused,
            "the stock has changed meanwhile, so the count was not written: send it again",
        ))
    }
}
