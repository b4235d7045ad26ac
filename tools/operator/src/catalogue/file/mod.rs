//! Reads a file of products: a plain list, or the export of Shopify or WooCommerce.
//!
//! The `header` decides the format. Each `row` becomes a `listing` by the rules of that format (`plain`, `shopify`,
//! `woocommerce`). Listings are sorted by SKU on disk, which finds duplicates with flat memory. Their values are
//! parsed afterwards, when all prices have decided the decimal separator.

mod columns;
mod findings;
mod header;
mod listing;
mod locations;
mod plain;
mod row;
mod shop;
mod shopify;
#[cfg(test)]
mod tests;
mod woocommerce;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    io::Read,
};

use clap::Args;
use tercet_contracts::catalogue::v1::Product;
use tercet_money::Currency;
use tercet_spreadsheet::{Cell, Decimal, Encoding, Numbers, Problem, Record};

pub(crate) use columns::{EXPORTED, UNSHIPPED};
pub(crate) use findings::{Problems, Remarks};
pub(crate) use header::Format;
pub(crate) use listing::Item;

use columns::{Column, Mapping};
use findings::Remark;
use header::Header;
use listing::{Listing, Parser};
use row::Row;
use tercet_reconcile::sorter::Sorter;

/// For what a file does not state itself.
#[derive(Debug, Default, Clone, Args)]
pub(crate) struct Options {
    /// The currency of rows that have none, such as EUR
    #[arg(long, value_name = "CODE", value_parser = currency)]
    currency: Option<Currency>,
    /// The decimal separator [default: decided from all prices]
    #[arg(long, value_name = "SEPARATOR")]
    decimal: Option<Decimal>,
    /// The encoding of a CSV file that is not Unicode, such as windows-1252
    #[arg(long, value_name = "NAME")]
    encoding: Option<Encoding>,
    /// Ignore the file's stock, for example because orders were placed since it was counted
    #[arg(long)]
    no_stock: bool,
    /// Read the column NAME as ROLE, such as sku='Product Code'. Repeat it for each column
    #[arg(long = "column", value_name = "ROLE=NAME", value_parser = Mapping::parse)]
    columns: Vec<Mapping>,
    /// Count only the stock of this location; may be repeated [default: the sum of all]
    #[arg(long = "location", value_name = "NAME")]
    locations: Vec<String>,
    /// Round prices that have more decimals than their currency, a half upwards
    #[arg(long)]
    round: bool,
}

const LOCATIONS_NAMED_MAX: usize = 20;

fn currency(code: &str) -> Result<Currency, String> {
    Cell::new(1, "", code).currency().map_err(|it| it.remedy)
}

#[derive(Debug)]
struct Unpublished {
    row: usize,
    /// Of a SKU that was only derived. Another product may have that by chance, so the name must agree too.
    name: Option<String>,
}

#[derive(Debug)]
pub(crate) struct ProductFile {
    pub(crate) count: usize,
    pub(crate) remarks: Remarks,
    /// About the file as a whole.
    pub(crate) notes: Vec<String>,
    /// If there are any, the file must not be imported.
    pub(crate) problems: Problems,
    /// The SKUs that the shop does not sell. After the check, those of the products to retire.
    unpublished: BTreeMap<String, Unpublished>,
    /// Whether a row lacks the name or the price, so that it can only change a product.
    pub(crate) is_partial: bool,
    parser: Parser,
    listings: Sorter<Listing>,
    /// What partial and unpublished rows leave as it is, by SKU.
    products: HashMap<String, Product>,
    /// The first ones.
    locations: BTreeSet<String>,
    /// Of the plain list's product whose variants are being read.
    plain_parent: plain::Parent,
    /// Of the Shopify product whose variants are being read.
    parent: shopify::Parent,
    parents: woocommerce::Parents,
}

impl ProductFile {
    /// Fails if the file as a whole cannot be read. `progress` gets the number of each row. [`Self::check`] must follow.
    pub(crate) fn read(
        file: impl Read,
        options: &Options,
        progress: impl Fn(usize),
    ) -> anyhow::Result<Self> {
        let parse = |record: &Record<'_>| Header::parse(record, &options.columns);
        let (header, mut records) =
            tercet_spreadsheet::open_as(file, options.encoding, parse, Header::missing())?;
        let is_whole = header.has(Column::Name) && header.has(Column::Price);
        if is_whole && options.currency.is_none() && !header.has(Column::Currency) {
            let remedy = "add --currency with the code of its prices, such as --currency EUR";
            return Err(Problem::new("it has no column for the currency", remedy).into());
        }
        let delimiter = records.delimiter();
        let mut file = Self {
            count: 0,
            remarks: Remarks::default(),
            notes: Vec::new(),
            problems: Problems::default(),
            unpublished: BTreeMap::new(),
            is_partial: false,
            parser: Parser {
                header,
                numbers: Numbers::new(options.decimal, delimiter),
                options: options.clone(),
            },
            listings: Sorter::new(),
            products: HashMap::new(),
            locations: BTreeSet::new(),
            plain_parent: plain::Parent::default(),
            parent: shopify::Parent::default(),
            parents: woocommerce::Parents::default(),
        };
        let mut unseen = options.locations.clone();
        while let Some(record) = records.read()? {
            progress(record.number);
            match file.listings_of(&record, delimiter) {
                Ok(listings) => {
                    unseen.retain(|name| {
                        !listings
                            .iter()
                            .any(|it| it.location.eq_ignore_ascii_case(name))
                    });
                    listings.into_iter().try_for_each(|it| file.push(it))?;
                }
                Err(problem) => file.problems.add(record.number, problem),
            }
        }
        if let Some(name) = unseen.first() {
            let remedy = format!("correct --location; the file has {:?}", file.locations);
            return Err(Problem::new(format!("it has no location {name:?}"), remedy).into());
        }
        file.notes = records.notes();
        file.combine_rows()?;
        Ok(file)
    }

    pub(crate) fn format(&self) -> Format {
        self.parser.header.format
    }

    /// The names of a plain list's other columns: one of them may be misspelt.
    pub(crate) fn ignored_columns(&self) -> &[String] {
        &self.parser.header.ignored
    }

    /// The options that would read some of them.
    pub(crate) fn suggestion(&self) -> &str {
        &self.parser.header.suggestion
    }

    /// Whether [`Self::check`] needs any of the present products.
    pub(crate) fn needs_products(&self) -> bool {
        self.is_partial || !self.unpublished.is_empty()
    }

    /// Whether the product with this SKU is one to retire. Before the check, whether it may be.
    pub(crate) fn retires(&self, sku: &str) -> bool {
        self.unpublished.contains_key(sku)
    }

    /// Parses the values, with the present `products` that it [needs](Self::needs_products).
    pub(crate) fn check(&mut self, products: HashMap<String, Product>) -> anyhow::Result<()> {
        self.products = products;
        let is_counting = !self.parser.options.no_stock
            && (!self.is_partial || self.parser.header.has(Column::Stock));
        let mut first: Option<Listing> = None;
        for listing in self.listings.sorted() {
            let mut listing = listing?;
            // An archived product may have passed its SKU on to its successor.
            self.unpublished.remove(&listing.sku);
            match self.parser.parse(&listing, &self.products) {
                Ok(Some(item)) => {
                    self.count += 1;
                    listing
                        .remarks
                        .extend(item.is_rounded.then_some(Remark::Rounded));
                    listing
                        .remarks
                        .extend((is_counting && item.on_hand.is_none()).then_some(Remark::NoStock));
                }
                Ok(None) => listing.remarks = vec![Remark::UnknownSku],
                Err(problems) => problems
                    .into_iter()
                    .for_each(|it| self.problems.add(listing.row, it)),
            }
            for remark in &listing.remarks {
                self.remarks.add(listing.row, *remark);
            }
            match &first {
                Some(first) if first.sku == listing.sku && !listing.sku.is_empty() => {
                    let problem = self.parser.duplicate(&listing, first.row);
                    self.problems.add(listing.row, problem);
                }
                _ => first = Some(listing),
            }
        }
        self.unpublished.retain(|sku, found| {
            let is_meant =
                |product: &Product| found.name.as_ref().is_none_or(|name| *name == product.name);
            self.products.get(sku).is_some_and(is_meant)
        });
        self.count += self.unpublished.len();
        Ok(())
    }

    /// Takes what has changed since the check, so that it is not written back. The items stay the same ones.
    pub(crate) fn refresh(&mut self, mut products: HashMap<String, Product>) {
        products.retain(|sku, _| self.products.contains_key(sku));
        self.products.extend(products);
    }

    /// The published ones by SKU, then those to retire.
    pub(crate) fn items(&self) -> impl Iterator<Item = anyhow::Result<Item>> {
        let mut parser = self.parser.clone();
        let parse = move |listing: anyhow::Result<Listing>| {
            let item = parser.parse(&listing?, &self.products);
            item.map_err(|problems| anyhow::anyhow!("a row is invalid: {problems:?}"))
        };
        let retired = |(sku, found): (&String, &Unpublished)| {
            Some(Ok(Item::retiring(self.products.get(sku)?, found.row)))
        };
        let published = self.listings.sorted().map(parse);
        published
            .filter_map(Result::transpose)
            .chain(self.unpublished.iter().filter_map(retired))
    }

    /// None if the record is not a product.
    fn listings_of(&mut self, record: &Record<'_>, delimiter: u8) -> Result<Vec<Listing>, Problem> {
        let row = Row::new(record, &self.parser.header);
        if row.is_empty() || record.number == self.parser.header.row {
            return Ok(Vec::new());
        }
        if record.number < self.parser.header.row || row.is_note() {
            self.remarks.add(row.number(), Remark::Note);
            return Ok(Vec::new());
        }
        // Files may be appended to each other.
        if !row.has_number()
            && let Some(next) = Header::parse(record, &self.parser.options.columns)?
        {
            self.parser.header = next;
            self.plain_parent = plain::Parent::default();
            return Ok(Vec::new());
        }
        row.check_shape(delimiter)?;
        if row.is_total() {
            self.remarks.add(row.number(), Remark::Total);
            return Ok(Vec::new());
        }
        row.check_values(self.parser.options.no_stock)?;
        let listing = match self.parser.header.format {
            Format::Plain => Some(plain::listing(&row, &mut self.plain_parent)),
            Format::Shopify => self.parent.listing(&row, &mut self.remarks)?,
            Format::ShopifyInventory => shopify::inventory(&row, &mut self.remarks)?,
            Format::WooCommerce => self.parents.listing(&row, &mut self.remarks)?,
        };
        Ok(listing.map_or_else(Vec::new, |it| locations::of_row(it, &row)))
    }

    fn push(&mut self, listing: Listing) -> anyhow::Result<()> {
        let chosen = &self.parser.options.locations;
        if !listing.location.is_empty() && self.locations.len() < LOCATIONS_NAMED_MAX {
            self.locations.insert(listing.location.clone());
        }
        if !chosen.is_empty()
            && !chosen
                .iter()
                .any(|it| it.eq_ignore_ascii_case(&listing.location))
        {
            self.remarks.add(listing.row, Remark::OtherLocation);
        } else if !listing.is_for_sale {
            let (row, name) = (listing.row, listing.name);
            self.remarks.add(row, Remark::NotPublished);
            // An earlier import has taken the derived one if the row had no SKU then, or shared it.
            self.unpublished
                .entry(listing.derived_sku)
                .or_insert(Unpublished { row, name });
            self.unpublished
                .insert(listing.sku, Unpublished { row, name: None });
        } else {
            self.parser.observe(&listing);
            self.is_partial |= listing.is_partial();
            self.listings.push(listing)?;
        }
        Ok(())
    }

    /// Applies what one row says about others.
    fn combine_rows(&mut self) -> anyhow::Result<()> {
        if self.format() == Format::WooCommerce {
            for listing in std::mem::take(&mut self.listings).sorted() {
                let mut listing = listing?;
                self.parents.pass_on_status(&mut listing);
                self.push(listing)?;
            }
        }
        if self.locations.len() > 1 {
            self.listings = locations::sum(&self.listings, &self.parser, &mut self.problems)?;
        }
        if self.format() != Format::Plain {
            self.listings = shop::finish(&self.listings)?;
        }
        Ok(())
    }
}
