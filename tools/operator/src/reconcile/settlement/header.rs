//! Finds the header, and with it the delimiter and the columns.

use super::{
    Problem,
    records::{Record, Records},
    text,
};

const DELIMITERS: [u8; 4] = *b",;\t|";
const HEADER_ROW_MAX: usize = 100;
/// A row with fewer of our column names is not taken for a header.
const NAMES_MIN: usize = 3;
pub(super) const EXPORT: &str =
    "export Stripe's itemized balance report with the columns that tercet reconcile --help lists";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    Transaction,
    CreatedUtc,
    /// In the time zone that the report was requested in, which it does not state.
    Created,
    Currency,
    Gross,
    Category,
    PaymentId,
    RefundId,
    CustomerAmount,
    CustomerCurrency,
}

/// In the order of [`Column`].
const NAMES: [&str; 10] = [
    "balance_transaction_id",
    "created_utc",
    "created",
    "currency",
    "gross",
    "reporting_category",
    "payment_metadata[payment_id]",
    "refund_metadata[refund_id]",
    "customer_facing_amount",
    "customer_facing_currency",
];

/// One value for each [`Column`] that the report has.
pub(super) type ByColumn<T> = [Option<T>; NAMES.len()];

impl Column {
    pub(super) fn name(self) -> &'static str {
        NAMES.get(self as usize).unwrap_or(&"")
    }

    pub(super) fn of<T>(self, values: &ByColumn<T>) -> Option<&T> {
        values.get(self as usize)?.as_ref()
    }
}

#[derive(Debug)]
pub(super) struct Header {
    pub row: usize,
    pub width: usize,
    pub positions: ByColumn<usize>,
}

impl Header {
    /// The first header in `start`, and its delimiter. A `sep=` row is not needed for that.
    pub(super) fn find(start: &[u8]) -> Result<(Self, u8), Problem> {
        if start.trim_ascii().is_empty() {
            return Err(Problem::new("the report is empty", "download it again"));
        }
        let mut problem = Problem::new(
            format!(
                "none of the first {HEADER_ROW_MAX} rows is a header with columns such as gross and reporting_category"
            ),
            EXPORT,
        );
        for delimiter in DELIMITERS {
            let mut records = Records::new(start, delimiter);
            while let Ok(Some(record)) = records.next()
                && record.number <= HEADER_ROW_MAX
            {
                match Self::parse(&record) {
                    Ok(Some(header)) => return Ok((header, delimiter)),
                    Ok(None) => {}
                    // A summary above the table may have some of its columns.
                    Err(incomplete) => problem = incomplete,
                }
            }
        }
        Err(problem)
    }

    /// Nothing if the record is not a header.
    pub(super) fn parse(record: &Record<'_>) -> Result<Option<Self>, Problem> {
        let letters = |name: &str| text::keyword(name).replace('_', "");
        let cells: Vec<_> = record
            .cells
            .iter()
            .map(|it| letters(&text::cell(it)))
            .collect();
        let names = NAMES.map(letters);
        let positions = names
            .each_ref()
            .map(|name| cells.iter().position(|it| it == name));
        if positions.iter().flatten().count() < NAMES_MIN {
            return Ok(None);
        }
        let row = record.number;
        for (name, letters) in NAMES.iter().zip(&names) {
            if cells.iter().filter(|it| *it == letters).count() > 1 {
                let what = format!("the header in row {row} has the column {name} twice");
                return Err(Problem::new(what, "delete or rename one of them"));
            }
        }
        let has = |column: Column| column.of(&positions).is_some();
        let mut required = vec![
            Column::Transaction,
            Column::Currency,
            Column::Gross,
            Column::Category,
        ];
        required.extend((!has(Column::Created)).then_some(Column::CreatedUtc));
        let missing: Vec<_> = required
            .into_iter()
            .filter(|it| !has(*it))
            .map(Column::name)
            .collect();
        if !missing.is_empty() {
            let what = format!("the header in row {row} lacks {}", missing.join(", "));
            return Err(Problem::new(what, EXPORT));
        }
        Ok(Some(Self {
            row,
            width: cells.len(),
            positions,
        }))
    }
}
