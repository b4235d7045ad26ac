//! A reconciliation as a table, as JSON and as CSV.

use std::io::Write;

use serde::{
    Serialize, Serializer,
    ser::{Error as _, SerializeSeq as _},
};
use tercet_client::screen::{Record, TextStyle, Tone, table};
use tercet_money::Money;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{
    Difference, Reconciliation,
    finding::Finding,
    settlement::{Contents, Sum},
    tally::Tally,
    unchecked::Unchecked,
    uncompared::{Entry, Reason},
};

/// JSON and CSV have all differences.
const TABLE_ROWS_MAX: usize = 1_000;
/// Of what was not compared, for each reason.
const TABLE_ENTRIES_MAX: usize = 20;
const HAVE_ALL: &str = "--csv FILE and --json have all";

const CSV_HEADINGS: [&str; 13] = [
    "difference",
    "category",
    "row",
    "payment_id",
    "refund_id",
    "transaction",
    "state",
    "here",
    "here_currency",
    "there",
    "there_currency",
    "settled",
    "settled_currency",
];

#[derive(Serialize)]
struct Json<'a> {
    clean: bool,
    #[serde(flatten)]
    tally: &'a Tally,
    other_lines: usize,
    #[serde(flatten)]
    contents: &'a Contents,
    period: Option<Period>,
    not_checked: Vec<Unchecked>,
    other_programs: Option<&'a Sum>,
    #[serde(serialize_with = "serialize_findings")]
    differences: &'a Reconciliation,
    #[serde(serialize_with = "serialize_entries")]
    uncompared: &'a Reconciliation,
}

#[derive(Serialize)]
struct Period {
    from: String,
    until: String,
}

fn serialize_findings<S: Serializer>(
    of: &Reconciliation,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serialize_all(of.findings(), serializer)
}

fn serialize_entries<S: Serializer>(of: &Reconciliation, serializer: S) -> Result<S::Ok, S::Error> {
    serialize_all(of.uncompared.entries.sorted(), serializer)
}

fn serialize_all<S: Serializer>(
    items: impl Iterator<Item = anyhow::Result<impl Serialize>>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let mut array = serializer.serialize_seq(None)?;
    for item in items {
        array.serialize_element(&item.map_err(S::Error::custom)?)?;
    }
    array.end()
}

impl Reconciliation {
    pub fn json(&self) -> impl Serialize {
        Json {
            clean: self.problem().is_none(),
            tally: &self.tally,
            other_lines: self.contents.rows_not_compared(),
            contents: &self.contents,
            period: self.checked_period(),
            not_checked: self.unchecked().collect(),
            other_programs: self.uncompared.sums.get(&Reason::OtherProgram),
            differences: self,
            uncompared: self,
        }
    }

    /// For Prometheus.
    pub fn metrics(&self) -> anyhow::Result<String> {
        self.tally.metrics(self.not_checked())
    }

    fn checked_period(&self) -> Option<Period> {
        let text = |time: OffsetDateTime| time.format(&Rfc3339).ok();
        let period = &self.period.certain;
        let (from, until) = (text(period.start)?, text(period.end)?);
        (!period.is_empty()).then_some(Period { from, until })
    }

    pub fn draw(&self, style: TextStyle) -> anyhow::Result<String> {
        let shown = self.findings().take(TABLE_ROWS_MAX);
        let shown = shown.collect::<anyhow::Result<Vec<_>>>()?;
        let mut lines = Vec::new();
        if !shown.is_empty() {
            lines.push(table(&shown, style));
            if let more @ 1.. = self.tally.differences() - shown.len() {
                lines.push(format!(" and {more} more: {HAVE_ALL}"));
            }
            lines.push(String::new());
        }
        lines.extend(self.draw_uncompared(style)?);
        lines.extend(self.contents.describe().map(|line| style.dim(&line)));
        if let Some(sum) = self.uncompared.sums.get(&Reason::OtherProgram) {
            let line = format!("of other programs: {} rows, {}", sum.count, sum.gross());
            lines.push(style.dim(&line));
        }
        if let Some(Period { from, until }) = self.checked_period() {
            let line = format!("checked for missing rows from {from} until {until}");
            lines.push(style.dim(&line));
        }
        let unchecked = self.unchecked();
        lines.extend(unchecked.map(|it| style.warn(&format!("not checked: {}", it.message))));
        lines.push(self.tally.draw(self.problem(), style));
        Ok(lines.join("\n"))
    }

    fn draw_uncompared(&self, style: TextStyle) -> anyhow::Result<Vec<String>> {
        let (mut shown, mut more) = (Vec::<Entry>::new(), 0);
        for entry in self.uncompared.entries.sorted() {
            let entry = entry?;
            let first = shown.iter().rev().nth(TABLE_ENTRIES_MAX - 1);
            if first.is_some_and(|it| it.reason == entry.reason) {
                more += 1;
            } else {
                shown.push(entry);
            }
        }
        if shown.is_empty() {
            return Ok(Vec::new());
        }
        let mut lines = vec![table(&shown, style)];
        lines.extend((more > 0).then(|| format!(" and {more} more: {HAVE_ALL}")));
        lines.push(String::new());
        Ok(lines)
    }

    /// With the report's delimiter and decimal separator, so that the spreadsheet that saved it opens this, too.
    pub fn write_csv(&self, mut file: impl Write) -> anyhow::Result<()> {
        // Without a byte order mark, Excel does not assume UTF-8.
        file.write_all("\u{feff}".as_bytes())?;
        let mut csv = csv::WriterBuilder::new()
            .delimiter(self.contents.delimiter)
            .from_writer(file);
        csv.write_record(CSV_HEADINGS)?;
        let separator = self.contents.decimal.character().to_string();
        let amount = |money: Option<Money>| {
            let number = money.map(|it| it.decimal().replace('.', &separator));
            (number, money.map(|it| it.currency))
        };
        for finding in self.findings() {
            let Finding {
                difference: it,
                category,
                row,
                settled,
            } = finding?;
            let ids = (it.payment_id, it.refund_id, it.transaction);
            let amounts = [it.here, it.there, settled].map(amount);
            csv.serialize((it.kind, category, row, ids, it.state, amounts))?;
        }
        for entry in self.uncompared.entries.sorted() {
            let it = entry?;
            let ids = (it.payment_id, it.refund_id, it.transaction);
            let (here, there) = (it.payment_id.map(|_| it.money), it.row.map(|_| it.money));
            let amounts = [here, there, None].map(amount);
            csv.serialize((it.reason, it.category, it.row, ids, "", amounts))?;
        }
        Ok(csv.flush()?)
    }
}

fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "–".to_owned(), |value| value.to_string())
}

impl Record for Difference {
    const HEADINGS: &'static [&'static str] = &[
        "PAYMENT",
        "DIFFERENCE",
        "HERE",
        "THERE",
        "STATE",
        "TRANSACTION",
    ];
    const EMPTY: &'static str = "no difference";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (or_dash(self.payment_id), Tone::Plain),
            (self.kind.name(), Tone::Bad),
            (or_dash(self.here), Tone::Number),
            (or_dash(self.there), Tone::Number),
            (or_dash(self.state.as_ref()), Tone::Plain),
            (or_dash(self.transaction.as_ref()), Tone::Dim),
        ]
    }
}

impl Record for Finding {
    const HEADINGS: &'static [&'static str] = &[
        "PAYMENT",
        "DIFFERENCE",
        "HERE",
        "THERE",
        "STATE",
        "CATEGORY",
        "ROW",
    ];
    const EMPTY: &'static str = Difference::EMPTY;

    fn cells(&self) -> Vec<(String, Tone)> {
        let mut cells = self.difference.cells();
        // The row leads to the transaction, whose id would not fit beside the payment's.
        cells.pop();
        cells.push((self.category.to_string(), Tone::Plain));
        cells.push((or_dash(self.row), Tone::Number));
        cells
    }
}

impl Record for Entry {
    const HEADINGS: &'static [&'static str] = &["ID", "NOT COMPARED", "AMOUNT", "CATEGORY", "ROW"];
    const EMPTY: &'static str = "everything was compared";

    fn cells(&self) -> Vec<(String, Tone)> {
        let id = self.payment_id.map(|it| it.to_string());
        let id = id.as_ref().or(self.source.as_ref());
        let (reason, tone) = match self.reason {
            Reason::OtherProgram => ("other program", Tone::Dim),
            Reason::UnidentifiedRow => ("unidentified row", Tone::Warn),
            Reason::MaybeUnidentified => ("maybe unidentified", Tone::Warn),
            Reason::MaybeOutsidePeriod => ("maybe outside period", Tone::Warn),
            Reason::NoPeriod => ("no period", Tone::Warn),
        };
        vec![
            (or_dash(id.or(self.transaction.as_ref())), Tone::Plain),
            (reason.to_owned(), tone),
            (self.money.to_string(), Tone::Number),
            (self.category.to_string(), Tone::Plain),
            (or_dash(self.row), Tone::Number),
        ]
    }
}
