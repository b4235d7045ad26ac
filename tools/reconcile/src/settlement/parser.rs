//! Turns rows into movements, in one pass over the file.

use std::io::Read;

use clap::Args;
use serde::{Deserialize, Serialize};
use tercet_money::{Currency, Money};
use tercet_payment_model::is_dispute_adjustment;
use tercet_spreadsheet::{
    Cell, DateOrder, Dates, Decimal, Encoding, Moment, Numbers, Problem, escaped, text,
};
use time::{OffsetDateTime, PrimitiveDateTime};
use uuid::Uuid;

use super::{
    Contents,
    header::{Column, Format, Header},
    references::{References, disputed_charge},
    row::{Row, check_quotes, check_width},
};
use crate::{
    category::{Category, ID_BYTES_MAX, Source, is_of_account},
    sorter::Sorter,
    zone::Zone,
};

/// For what a report does not decide itself.
#[derive(Debug, Default, Args)]
pub struct Options {
    /// The account's time zone, such as Europe/Berlin: for the column `created`, and for --from and --until
    #[arg(long, value_name = "NAME")]
    pub time_zone: Option<Zone>,
    /// The encoding of a CSV file that is not Unicode, such as windows-1252
    #[arg(long, value_name = "NAME")]
    pub(super) encoding: Option<Encoding>,
    /// The decimal separator [default: decided from all amounts]
    #[arg(long, value_name = "SEPARATOR")]
    pub(super) decimal: Option<Decimal>,
    /// How to read 01/02/2026 [default: decided from all dates]
    #[arg(long, value_name = "ORDER")]
    pub(super) dates: Option<DateOrder>,
    /// An unknown reporting category that concerns no payment; may be repeated
    #[arg(long = "account-category", value_name = "NAME")]
    pub(super) account_categories: Vec<String>,
}

/// A movement as the report has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reported {
    pub row: usize,
    /// The card processor's id, escaped for terminals and spreadsheets.
    pub transaction: String,
    pub category: Category,
    pub payment_id: Option<Uuid>,
    /// Only of a refund and of its failure.
    pub refund_id: Option<Uuid>,
    /// Whether it is a refund or its failure, and the report cannot tell which.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_refund_id: bool,
    /// In the customer's currency; negative if it left the account.
    pub money: Money,
    /// In the account's currency, if that is another.
    pub settled: Option<Money>,
    pub created: OffsetDateTime,
}

impl Reported {
    /// Nothing if the row names no payment or refund of ours.
    pub(crate) fn id(&self) -> Option<Uuid> {
        if self.category.is_of_refund() {
            // A refund on the processor's own page has only its payment's id.
            self.refund_id.or(self.payment_id)
        } else {
            self.payment_id
        }
    }
}

/// Passes every movement to `each`. Rows with an ambiguous value come last, when all others have been read.
pub(crate) fn read(
    report: impl Read,
    options: &Options,
    each: impl FnMut(Reported, References) -> anyhow::Result<()>,
) -> anyhow::Result<Contents> {
    let (mut header, mut records) =
        tercet_spreadsheet::open_as(report, options.encoding, Header::parse, Header::missing())?;
    let delimiter = records.delimiter();
    let mut parser = Parser {
        account_categories: options
            .account_categories
            .iter()
            .map(|it| text::keyword(it))
            .collect(),
        numbers: Numbers::new(options.decimal, delimiter),
        dates: Dates::new(options.dates),
        zone: options.time_zone.clone(),
        has_read_all: false,
        contents: Contents::new(delimiter),
        each,
    };
    let mut deferred = Sorter::new();
    while let Some(record) = records.read()? {
        check_quotes(&record, &header, delimiter)?;
        let row = Row::new(&record, &header);
        if let Some(layout) = row.layout(&record, &mut header)? {
            parser.contents.skip(row.number, layout);
            continue;
        }
        check_width(&record, &header)?;
        if !parser.try_add(&row)? {
            deferred.push(row)?;
        }
    }
    parser.contents.has_payout_column = Column::Payout.of(&header.positions).is_some();
    parser.has_read_all = true;
    for row in deferred.sorted() {
        parser.try_add(&row?)?;
    }
    parser.contents.decimal = parser.numbers.decimal();
    Ok(parser.contents)
}

struct Parser<F> {
    account_categories: Vec<String>,
    numbers: Numbers,
    dates: Dates,
    zone: Option<Zone>,
    /// From then on, an ambiguous value is an error.
    has_read_all: bool,
    contents: Contents,
    each: F,
}

impl<F: FnMut(Reported, References) -> anyhow::Result<()>> Parser<F> {
    /// Returns false if a value is ambiguous so far. The others are read nevertheless: they may decide a notation.
    fn try_add(&mut self, row: &Row) -> anyhow::Result<bool> {
        let created = self.created(row)?;
        let of_account = row.cell(Column::Currency).currency()?;
        let gross = self.amount(row.cell(Column::Gross), of_account)?;
        let mut name = text::keyword(row.cell(Column::Category).text);
        // The ledger has no gains and losses from exchange rates.
        if (name == "adjustment" || name.starts_with("dispute"))
            && is_dispute_adjustment(row.cell(Column::Description).text)
        {
            "other_adjustment".clone_into(&mut name);
        }
        let Some(category) = category(row, &name, gross)? else {
            self.check_is_of_account(&name, row)?;
            if let Some(gross) = gross {
                self.contents
                    .not_compared
                    .entry(name)
                    .or_default()
                    .add(gross);
            }
            return Ok(gross.is_some());
        };
        let of_customer = Some(row.cell(Column::CustomerCurrency)).filter(|it| !it.text.is_empty());
        let money = match of_customer.map(|it| it.currency()).transpose()? {
            Some(other) if other != of_account => {
                self.amount(row.require(Column::CustomerAmount)?, other)?
            }
            _ => gross,
        };
        let id = |column| Uuid::try_parse(row.cell(column).text).ok();
        let refund_id = id(Column::RefundId).filter(|_| category.is_of_refund());
        let names_refunds = row.format == Format::Itemized && row.has(Column::RefundId);
        let transaction = transaction(row.cell(Column::Transaction))?;
        let (Some(created), Some(gross), Some(mut money)) = (created, gross, money) else {
            return Ok(false);
        };
        let settled = (money.currency != gross.currency).then_some(gross);
        if settled.is_some() {
            self.contents.converted.add(gross);
            // Stripe documents no sign for the customer's amount.
            if money.minor.signum() == -gross.minor.signum() {
                money.minor = money.minor.saturating_neg();
            }
        }
        self.contents.times.add(created);
        let reported = Reported {
            row: row.number,
            transaction,
            category,
            payment_id: id(Column::PaymentId),
            refund_id,
            lacks_refund_id: category.is_of_refund() && refund_id.is_none() && !names_refunds,
            money,
            settled,
            created: created.time,
        };
        (self.each)(reported, References::of(row, category, refund_id))?;
        Ok(true)
    }

    fn check_is_of_account(&self, name: &String, row: &Row) -> Result<(), Problem> {
        if is_of_account(name) || self.account_categories.contains(name) {
            return Ok(());
        }
        let remedy = "correct it, or add --account-category NAME if such rows concern no payment";
        Err(row
            .cell(Column::Category)
            .problem("is not a known category", remedy))
    }

    fn created(&mut self, row: &Row) -> Result<Option<Moment>, Problem> {
        let column = row.time_column();
        let cell = row.cell(column);
        let mut moment = if self.has_read_all {
            Some(self.dates.moment(cell)?)
        } else {
            self.dates.try_moment(cell)?
        };
        if let Some(moment) = &mut moment {
            moment.has_zone |= column == Column::CreatedUtc;
            if let Some(zone) = self.zone.as_ref().filter(|_| !moment.has_zone) {
                let local = PrimitiveDateTime::new(moment.time.date(), moment.time.time());
                let [earliest, _] = zone.instants(local);
                let [_, latest] = zone.instants(local + moment.dropped);
                (moment.time, moment.dropped) = (earliest, latest - earliest);
                moment.has_zone = true;
            }
        }
        Ok(moment)
    }

    fn amount(&mut self, cell: Cell<'_>, currency: Currency) -> Result<Option<Money>, Problem> {
        if self.has_read_all {
            self.numbers.amount(cell, currency).map(Some)
        } else {
            self.numbers.try_amount(cell, currency)
        }
    }
}

/// Nothing if the row concerns no payment, or its category is unknown.
fn category(row: &Row, name: &str, gross: Option<Money>) -> Result<Option<Category>, Problem> {
    if name != "adjustment" {
        return Ok(Category::of_type(name));
    }
    // Only its source tells a dispute from an adjustment of the account.
    let source = Source::of(row.require(Column::Source)?.text);
    let source = source.or(disputed_charge(row).map(|_| Source::Dispute));
    let description = row.cell(Column::Description).text;
    Ok(source.and_then(|source| Category::of_adjustment(source, gross?.minor, description)))
}

fn transaction(cell: Cell<'_>) -> Result<String, Problem> {
    if cell.text.len() > ID_BYTES_MAX {
        let what = format!("is longer than {ID_BYTES_MAX} bytes");
        return Err(cell.problem(&what, "correct it from the original report"));
    }
    Ok(escaped(cell.text))
}
