//! Amounts as spreadsheets format them. Only digits are moved: nothing is rounded.

use tercet_money::Currency;

use crate::{notation::Notation, signs};

/// The decimal separator.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum Decimal {
    /// 1,234.50
    #[default]
    Point,
    /// 1.234,50
    Comma,
}

impl Decimal {
    /// `.` or `,`.
    pub fn character(self) -> char {
        match self {
            Self::Point => '.',
            Self::Comma => ',',
        }
    }
}

impl Notation for Decimal {
    const BOTH: [Self; 2] = [Self::Point, Self::Comma];
    const OPTION: &'static str = "--decimal";
    const EXPECTED: (&'static str, &'static str) =
        ("is not an amount", "write a number such as -1234.50");
    const AMBIGUOUS: (&'static str, &'static str) = (
        "may have a decimal or a thousands separator",
        "add --decimal point or --decimal comma",
    );

    fn describe(self) -> &'static str {
        match self {
            Self::Point => "a decimal point",
            Self::Comma => "a decimal comma",
        }
    }
}

/// `(€ 1.234,50)` in its parts.
#[derive(Debug)]
pub(crate) struct Written<'a> {
    /// `-` or nothing; `None` if the signs contradict each other or are ambiguous.
    sign: Option<&'static str>,
    number: &'a str,
    /// Everything else around the number.
    unit: String,
}

impl<'a> Written<'a> {
    pub(crate) fn split(text: &'a str) -> Self {
        let is_no_digit = |it: char| !it.is_ascii_digit();
        let (to_end, after) = text.split_at(text.trim_end_matches(is_no_digit).len());
        let before = to_end
            .split(|it: char| it.is_ascii_digit())
            .next()
            .unwrap_or_default();
        // The point of `.50` is the number's, that of `Fr.50` or `S/.50` is not.
        let shorter = before
            .strip_suffix(['.', ','])
            .filter(|it| !it.ends_with(char::is_alphabetic) && !it.ends_with(['/', '₨', '₹', '৳']));
        let (before, number) = to_end.split_at(shorter.unwrap_or(before).len());
        let around = before.chars().chain(after.chars()).filter(|it| *it != ' ');
        let (signs, unit): (String, String) = around.partition(|it| "+-()".contains(*it));
        let sign = match signs.as_str() {
            // `5K` may be five thousand, also where K is the sign of the currency.
            _ if matches!(
                after.trim_matches(|it: char| !it.is_alphabetic()),
                "K" | "M"
            ) =>
            {
                None
            }
            "" | "+" => Some(""),
            // The dash of `Fr. 50.-` or `50 kr.-` is no minus.
            "-" if !after.replace(' ', "").contains(".-") => Some("-"),
            "()" if before.contains('(') && after.contains(')') => Some("-"),
            _ => None,
        };
        Self { sign, number, unit }
    }

    pub(crate) fn has_no_unit(&self) -> bool {
        self.unit.is_empty()
    }

    /// Whether it has no unit, or the code or sign of this currency.
    pub(crate) fn is_in(&self, currency: Currency) -> bool {
        self.has_no_unit() || signs::is_of(&self.unit, currency)
    }

    /// As `-1234.50`, if it is a number in this notation.
    pub(crate) fn plain(&self, decimal: Decimal) -> Option<String> {
        let (number, exponent) = match self.number.split_once(['e', 'E']) {
            Some((number, exponent)) => (number, Some(exponent.parse::<i8>().ok()?)),
            None => (self.number, None),
        };
        let (whole, fraction) = number
            .split_once(decimal.character())
            .unwrap_or((number, ""));
        let whole = match whole.chars().find(|it| ".,' ".contains(*it)) {
            Some(separator) if exponent.is_none() && is_grouped(whole, separator) => {
                whole.replace(separator, "")
            }
            _ => whole.to_owned(),
        };
        let exponent = isize::from(exponent.unwrap_or_default());
        let zeros = "0".repeat(exponent.unsigned_abs() + 1);
        let digits = [&zeros, &whole, fraction, &zeros].concat();
        if number.is_empty() || !digits.bytes().all(|it| it.is_ascii_digit()) {
            return None;
        }
        let (whole, fraction) =
            digits.split_at((zeros.len() + whole.len()).checked_add_signed(exponent)?);
        Some([self.sign?, whole, ".", fraction].concat())
    }

    /// The notation of `1.234` or `1,234` by its currency, for a file in which no amount decides.
    pub(crate) fn notation_in(&self, currency: Currency, delimiter: u8) -> Option<Decimal> {
        match (currency.exponent(), self.number.contains('.'), delimiter) {
            // Yen have no decimals, and dinars are as Stripe writes them.
            (0, false, _) | (3, true, b',') => Some(Decimal::Point),
            (0, true, _) => Some(Decimal::Comma),
            _ => None,
        }
    }
}

/// In groups of three, or as in India: `12,34,567`.
fn is_grouped(whole: &str, separator: char) -> bool {
    let lengths: Vec<_> = whole.split(separator).map(str::len).collect();
    let [1..=3, middle @ .., 3] = lengths.as_slice() else {
        return false;
    };
    !whole.starts_with('0')
        && [2, 3]
            .iter()
            .any(|length| middle.iter().all(|it| it == length))
}
