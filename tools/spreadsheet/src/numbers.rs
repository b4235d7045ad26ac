//! The amounts and counts of one file, which share a decimal separator.

use tercet_money::{Currency, Money};

use crate::{
    Cell, Decimal, Problem,
    amount::Written,
    notation::{Choice, Notation as _, ambiguous},
};

/// Reads `1,234` like the amounts of the same file that have only one meaning.
#[derive(Debug, Clone)]
pub struct Numbers {
    decimal: Choice<Decimal>,
    delimiter: u8,
}

impl Numbers {
    /// For a file with this delimiter. Unless `decimal` is given, its amounts decide.
    pub fn new(decimal: Option<Decimal>, delimiter: u8) -> Self {
        Self {
            decimal: Choice::new(decimal),
            delimiter,
        }
    }

    /// The file's decimal separator, or the one that is usual with its delimiter.
    pub fn decimal(&self) -> Decimal {
        self.decimal.get().unwrap_or(match self.delimiter {
            b';' => Decimal::Comma,
            _ => Decimal::Point,
        })
    }

    /// Lets an amount decide the separator, for a caller that reads all of them afterwards.
    pub fn observe(&mut self, cell: Cell<'_>) {
        let written = Written::split(cell.text);
        // Reading the cell reports the problem.
        let _ = self.decimal.read(cell, |decimal| written.plain(decimal));
    }

    /// Nothing if the amount is ambiguous so far: a later one may decide.
    pub fn try_amount(
        &mut self,
        cell: Cell<'_>,
        currency: Currency,
    ) -> Result<Option<Money>, Problem> {
        let written = Written::split(cell.text);
        let plain = self.decimal.read(cell, |decimal| written.plain(decimal))?;
        let money = plain.map(|plain| money(cell, &written, &plain, currency));
        money.transpose()
    }

    /// After all amounts were seen: an ambiguous one is a problem, unless its currency decides.
    pub fn amount(&mut self, cell: Cell<'_>, currency: Currency) -> Result<Money, Problem> {
        if let Some(money) = self.try_amount(cell, currency)? {
            return Ok(money);
        }
        let written = Written::split(cell.text);
        let plain = written
            .notation_in(currency, self.delimiter)
            .and_then(|decimal| written.plain(decimal))
            .ok_or_else(|| ambiguous::<Decimal>(cell))?;
        money(cell, &written, &plain, currency)
    }

    /// As [`amount`](Self::amount), but further decimals than the currency has are rounded, a half away from zero.
    pub fn rounded_amount(&mut self, cell: Cell<'_>, currency: Currency) -> Result<Money, Problem> {
        let written = Written::split(cell.text);
        let plain = self.decimal.read(cell, |decimal| written.plain(decimal))?;
        let end = |it: &String| it.find('.').map(|point| point + 1 + currency.exponent());
        let Some((kept, rest)) = plain.as_ref().and_then(|it| it.split_at_checked(end(it)?)) else {
            return self.amount(cell, currency);
        };
        let mut money = money(cell, &written, &format!("{kept}0"), currency)?;
        if rest.starts_with(|it| it >= '5') {
            money.minor = money
                .minor
                .saturating_add(if kept.starts_with('-') { -1 } else { 1 });
        }
        Ok(money)
    }

    /// A whole number such as `12`, `12.00` or `1,200`, after all amounts were seen.
    pub fn count(&self, cell: Cell<'_>) -> Result<i64, Problem> {
        let written = Written::split(cell.text);
        let whole = |decimal| {
            let plain = written.plain(decimal).filter(|_| written.has_no_unit())?;
            plain.trim_end_matches('0').strip_suffix('.')?.parse().ok()
        };
        match self
            .decimal
            .get()
            .map_or(Decimal::BOTH, |it| [it; 2])
            .map(whole)
        {
            [Some(one), Some(other)] if one != other => Err(ambiguous::<Decimal>(cell)),
            [Some(count), _] | [_, Some(count)] => Ok(count),
            [None, None] => Err(cell.problem("is not a whole number", "write a number such as 12")),
        }
    }
}

fn money(
    cell: Cell<'_>,
    written: &Written<'_>,
    plain: &str,
    currency: Currency,
) -> Result<Money, Problem> {
    if !written.is_in(currency) {
        let what = format!("is not an amount in {currency}, the row's currency");
        return Err(cell.problem(
            &what,
            "write the amount as a plain number, or correct the currency",
        ));
    }
    Money::parse(plain, currency).map_err(|error| {
        let what = match error {
            tercet_money::Error::Overflow => "is too large".to_owned(),
            _ => format!(
                "has more than the {} decimals of {currency}",
                currency.exponent()
            ),
        };
        cell.problem(&what, "correct the amount or the currency")
    })
}
