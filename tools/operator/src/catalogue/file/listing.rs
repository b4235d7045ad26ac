//! A product as a file states it, and the checks that make it one that the services accept.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use tercet_contracts::catalogue::{ON_HAND_MAX, SKU_LENGTH_MAX, is_sku, parse_name, v1::Product};
use tercet_money::{Currency, Money, card};
use tercet_reconcile::sorter::Keyed;
use tercet_spreadsheet::{Cell, Numbers, Problem};

use super::{
    Options,
    columns::{self, Column},
    findings::Remark,
    header::Header,
};

/// Texts, not yet parsed. Empty where the file has none.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Listing {
    pub row: usize,
    pub sku: String,
    /// Replaces a SKU that other rows have too. Empty in a plain list, where that is a mistake.
    pub derived_sku: String,
    /// `None` without that column: the product keeps its own.
    pub name: Option<String>,
    pub price: Option<String>,
    pub price_column: Column,
    pub currency: String,
    pub stock: String,
    pub exported: String,
    pub location: String,
    pub retired: String,
    pub is_for_sale: bool,
    /// Of a WooCommerce variation.
    pub parent: String,
    /// Told only if it is imported.
    pub remarks: Vec<Remark>,
}

impl Listing {
    pub(super) fn is_partial(&self) -> bool {
        self.name.is_none() || self.price.is_none()
    }

    pub(super) fn is_same_product(&self, other: &Self) -> bool {
        let texts =
            |it: &Self| [&it.sku, &it.derived_sku, &it.currency, &it.retired].map(String::clone);
        texts(self) == texts(other) && (&self.name, &self.price) == (&other.name, &other.price)
    }
}

impl Keyed for Listing {
    type Key = (String, String);

    fn key(&self) -> Self::Key {
        (self.sku.clone(), self.derived_sku.clone())
    }
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Item {
    pub(crate) row: usize,
    pub(crate) product: Product,
    /// Without a count, the stock stays as it is.
    pub(crate) on_hand: Option<i64>,
    /// What the count was before a person could change it, if the file says so.
    pub(crate) exported: Option<i64>,
    pub(super) is_rounded: bool,
}

impl Item {
    /// An unpublished row changes nothing else, because a draft's price and stock may be unfinished.
    pub(super) fn retiring(present: &Product, row: usize) -> Self {
        Self {
            row,
            product: Product {
                retired: Some(true),
                ..present.clone()
            },
            on_hand: None,
            exported: None,
            is_rounded: false,
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Parser {
    pub header: Header,
    pub numbers: Numbers,
    pub options: Options,
}

impl Parser {
    pub(super) fn observe(&mut self, listing: &Listing) {
        let column = self.header.name(listing.price_column);
        if let Some(price) = &listing.price {
            self.numbers.observe(Cell::new(listing.row, column, price));
        }
    }

    /// The item, or all that is wrong with its row. Nothing for a partial row whose SKU is not among the `products`.
    pub(super) fn parse(
        &mut self,
        listing: &Listing,
        products: &HashMap<String, Product>,
    ) -> Result<Option<Item>, Vec<Problem>> {
        let cell = |column, text| Cell::new(listing.row, self.header.name(column), text);
        let mut problems = Vec::new();
        let sku = take(&mut problems, sku(cell(Column::Sku, &listing.sku)));
        let present = products.get(&listing.sku).filter(|_| listing.is_partial());
        if listing.is_partial() && present.is_none() {
            return sku.map(|_| None).ok_or(problems);
        }
        let (mut product, mut is_rounded) = (present.cloned().unwrap_or_default(), false);
        product.sku = sku.unwrap_or_default();
        if let Some(text) = &listing.name {
            product.name = take(&mut problems, name(cell(Column::Name, text))).unwrap_or_default();
        }
        if let Some(text) = &listing.price {
            let stated = cell(Column::Currency, &listing.currency);
            let price = currency(stated, self.options.currency, present).and_then(|currency| {
                price(
                    &mut self.numbers,
                    cell(listing.price_column, text),
                    currency,
                    self.options.round,
                )
            });
            if let Some((price, was_rounded)) = take(&mut problems, price) {
                (product.currency, product.unit_price_minor) =
                    (price.currency.to_string(), price.minor);
                is_rounded = was_rounded;
            }
        }
        let [on_hand, exported] = [
            (Column::Stock, &listing.stock),
            (Column::Exported, &listing.exported),
        ]
        .map(|(column, text)| {
            let cell =
                Some(cell(column, text)).filter(|_| !text.is_empty() && !self.options.no_stock);
            take(&mut problems, on_hand(&self.numbers, cell?))
        });
        product.retired = take(
            &mut problems,
            retired(cell(Column::Retired, &listing.retired)),
        )
        .flatten();
        let item = Item {
            row: listing.row,
            product,
            on_hand,
            exported,
            is_rounded,
        };
        if problems.is_empty() {
            Ok(Some(item))
        } else {
            Err(problems)
        }
    }

    pub(super) fn duplicate(&self, listing: &Listing, first_row: usize) -> Problem {
        Cell::new(listing.row, self.header.name(Column::Sku), &listing.sku).problem(
            &format!("is also the SKU of row {first_row}"),
            "delete one of the rows, or give it a SKU of its own",
        )
    }
}

fn take<T>(problems: &mut Vec<Problem>, parsed: Result<T, Problem>) -> Option<T> {
    parsed.map_err(|problem| problems.push(problem)).ok()
}

/// A spreadsheet has turned a long number such as an EAN into `4.00638E+12`, and its last digits are lost.
pub(super) fn is_rounded_number(sku: &str) -> bool {
    sku.contains("E+") && sku.replace(',', ".").parse::<f64>().is_ok()
}

fn sku(cell: Cell<'_>) -> Result<String, Problem> {
    if is_sku(cell.text) {
        Ok(cell.text.to_owned())
    } else if is_rounded_number(cell.text) {
        let remedy = "format the column as text, and enter the SKU again";
        Err(cell.problem("was rounded by a spreadsheet", remedy))
    } else {
        let remedy = format!("use 1 to {SKU_LENGTH_MAX} of A-Z, a-z, 0-9, '-', '_' and '.'");
        Err(cell.problem("is not a SKU", &remedy))
    }
}

fn name(cell: Cell<'_>) -> Result<String, Problem> {
    let name = parse_name(cell.text).map_err(|why| cell.problem(&why, "correct the name"))?;
    Ok(name.to_owned())
}

/// A price list without a currency keeps that of the `present` product.
fn currency(
    cell: Cell<'_>,
    default: Option<Currency>,
    present: Option<&Product>,
) -> Result<Currency, Problem> {
    let own = present.and_then(|it| Currency::parse(&it.currency).ok());
    let currency = match default.or(own) {
        _ if !cell.text.is_empty() => cell.currency()?,
        Some(default) if let Some(own) = own.filter(|it| *it != default) => {
            let what = format!("is empty, and the product is sold in {own}, not in {default}");
            return Err(cell.problem(
                &what,
                "leave out --currency, or add a column currency to change it",
            ));
        }
        Some(default) => default,
        None => return Err(cell.problem("is not a currency", "fill it in, or add --currency")),
    };
    card::check_currency(currency).map_err(|why| {
        cell.problem(&format!("cannot be charged: {why}"), "use another currency")
    })?;
    Ok(currency)
}

/// And whether it was rounded.
fn price(
    numbers: &mut Numbers,
    cell: Cell<'_>,
    currency: Currency,
    may_round: bool,
) -> Result<(Money, bool), Problem> {
    const REMEDY: &str = "write a price such as 8.90";
    if !cell.text.contains(char::is_numeric) {
        return Err(cell.problem("is not a price", REMEDY));
    }
    if let Some(unit) = columns::unit(cell.column) {
        let one = format!("1 {unit}");
        if numbers
            .amount(Cell::new(cell.row, cell.column, &one), currency)
            .is_err()
        {
            let what = format!("is in {unit} by its heading, not in {currency}");
            return Err(cell.problem(&what, "correct the heading or the currency"));
        }
    }
    let (price, is_rounded) = match numbers.amount(cell, currency) {
        Ok(exact) => (exact, false),
        Err(problem) => match numbers.rounded_amount(cell, currency) {
            Ok(rounded) if may_round => (rounded, true),
            Ok(_) => return Err(Problem::new(problem.what, "correct it, or add --round")),
            Err(_) => return Err(problem),
        },
    };
    if price.minor <= 0 {
        return Err(cell.problem("must be more than 0", REMEDY));
    }
    Ok((price, is_rounded))
}

fn on_hand(numbers: &Numbers, cell: Cell<'_>) -> Result<i64, Problem> {
    if cell.text.starts_with('+')
        || ["+/-", "+-", "±"]
            .iter()
            .any(|sign| cell.column.contains(sign))
    {
        return Err(cell.problem("is a change, not a count", "write all units on hand"));
    }
    let count = numbers.count(cell)?;
    if !(0..=ON_HAND_MAX).contains(&count) {
        let what = format!("must be 0 to {ON_HAND_MAX}");
        return Err(cell.problem(
            &what,
            "write the units on hand, or empty the cell to keep the stock",
        ));
    }
    Ok(count)
}

fn retired(cell: Cell<'_>) -> Result<Option<bool>, Problem> {
    match cell.text.to_lowercase().as_str() {
        "" => Ok(None),
        "yes" | "y" | "true" | "1" => Ok(Some(true)),
        "no" | "n" | "false" | "0" => Ok(Some(false)),
        _ => Err(cell.problem(
            "is neither yes nor no",
            "write one of them, or empty the cell",
        )),
    }
}
