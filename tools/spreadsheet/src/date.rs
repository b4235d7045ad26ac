//! Dates and times as spreadsheets format them.

use std::ops::RangeInclusive;

use time::{Date, Duration, Month, OffsetDateTime, Time, UtcOffset, macros::datetime};

use crate::{
    Cell, Problem,
    notation::{Choice, Notation, ambiguous},
};

const YEARS: RangeInclusive<i32> = 1970..=2999;
const SPREADSHEET_DAY_ZERO: OffsetDateTime = datetime!(1899-12-30 0:00 UTC);
pub(crate) const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/// How to read `01/02/2026`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum DateOrder {
    /// 31/01/2026
    DayFirst,
    /// 01/31/2026
    MonthFirst,
}

impl Notation for DateOrder {
    const BOTH: [Self; 2] = [Self::DayFirst, Self::MonthFirst];
    const OPTION: &'static str = "--dates";
    const EXPECTED: (&'static str, &'static str) = (
        "is not a date",
        "format the column like 2026-01-31 14:05:00",
    );
    const AMBIGUOUS: (&'static str, &'static str) = (
        "may begin with the day or with the month",
        "add --dates day-first or --dates month-first",
    );

    fn describe(self) -> &'static str {
        match self {
            Self::DayFirst => "the day first",
            Self::MonthFirst => "the month first",
        }
    }
}

/// A point in time, as exactly as a cell states it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Moment {
    /// The earliest time that the cell can mean.
    pub time: OffsetDateTime,
    /// The real time may be later by so much: the format drops the seconds, or the time of day.
    pub dropped: Duration,
    /// Without one, `time` is read as UTC.
    pub has_zone: bool,
}

/// Reads `01/02/2026` like the dates of the same file that have only one meaning.
#[derive(Debug, Clone)]
pub struct Dates(Choice<DateOrder>);

impl Dates {
    /// Unless `order` is given, the dates decide.
    pub fn new(order: Option<DateOrder>) -> Self {
        Self(Choice::new(order))
    }

    /// Nothing if the date is ambiguous so far: a later one may decide.
    pub fn try_moment(&mut self, cell: Cell<'_>) -> Result<Option<Moment>, Problem> {
        self.0.read(cell, |order| parse(cell.text, order))
    }

    /// After all dates were seen: an ambiguous one is a problem.
    pub fn moment(&mut self, cell: Cell<'_>) -> Result<Moment, Problem> {
        let moment = self.try_moment(cell)?;
        moment.ok_or_else(|| ambiguous::<DateOrder>(cell))
    }
}

fn parse(text: &str, order: DateOrder) -> Option<Moment> {
    let text = text.to_ascii_lowercase();
    let moment = if let Some((to_hour, _)) = text.split_once(':') {
        let (day, clock) = text.split_at(
            to_hour
                .trim_end_matches(|it: char| it.is_ascii_digit())
                .len(),
        );
        with_clock(date(day.trim_end_matches('t'), order)?, clock)?
    } else if let Some(date) = date(&text, order) {
        Moment {
            time: date.midnight().assume_utc(),
            dropped: Duration::DAY,
            has_zone: false,
        }
    } else {
        serial(&text)?
    };
    YEARS.contains(&moment.time.year()).then_some(moment)
}

fn date(text: &str, order: DateOrder) -> Option<Date> {
    let is_filler = |part: &str| {
        part.is_empty() || part == "at" || WEEKDAYS.iter().any(|it| part.starts_with(it))
    };
    let parts = text.split(['-', '/', '.', ',', ' ', '年', '月', '日']);
    let parts: Vec<_> = parts.filter(|it| !is_filler(it)).collect();
    let (year, month, day) = match *parts.as_slice() {
        [all] if all.len() == 8 => (all.get(..4)?, all.get(4..6)?, all.get(6..)?),
        [month, day, year] if named_month(month).is_some() => (year, month, day),
        [year, month, day] if year.len() == 4 => (year, month, day),
        // Dates with dots have the day first.
        [day, month, year]
            if order == DateOrder::DayFirst
                || named_month(month).is_some()
                || text.contains('.') =>
        {
            (year, month, day)
        }
        [month, day, year] => (year, month, day),
        _ => return None,
    };
    let century = if year.len() == 2 { 2000 } else { 0 };
    let month = Month::try_from(month.parse().ok().or_else(|| named_month(month))?).ok()?;
    let year = century + i32::from(year.parse::<u16>().ok()?);
    Date::from_calendar_date(year, month, day.parse().ok()?).ok()
}

fn named_month(text: &str) -> Option<u8> {
    let mut months = MONTHS.iter().zip(1..);
    months.find_map(|(name, number)| (text.len() >= 3 && name.starts_with(text)).then_some(number))
}

/// `14:05`, `2:05:09 pm`, `14:05:09.123+01:00`.
fn with_clock(date: Date, text: &str) -> Option<Moment> {
    let rest = text.trim_start_matches(|it: char| it.is_ascii_digit() || ":.,".contains(it));
    let clock = text.strip_suffix(rest)?.split(['.', ',']).next()?;
    let parts: Option<Vec<u8>> = clock.split(':').map(|it| it.parse().ok()).collect();
    let (hour, minute, second, dropped) = match *parts?.as_slice() {
        [hour, minute] => (hour, minute, 0, Duration::MINUTE),
        [hour, minute, second] => (hour, minute, second, Duration::ZERO),
        _ => return None,
    };
    let rest = rest.replace([' ', '.'], "");
    let (hour, zone) = match (rest.split_at_checked(2), hour) {
        (Some(("am", zone)), 1..=12) => (hour % 12, zone),
        (Some(("pm", zone)), 1..=12) => (hour % 12 + 12, zone),
        _ => (hour, rest.as_str()),
    };
    let time = date.with_time(Time::from_hms(hour, minute, second).ok()?);
    Some(Moment {
        time: time
            .assume_offset(offset(zone)?)
            .checked_to_offset(UtcOffset::UTC)?,
        dropped,
        has_zone: !zone.is_empty(),
    })
}

fn offset(zone: &str) -> Option<UtcOffset> {
    let unnamed = ["z", "utc", "gmt"]
        .iter()
        .find_map(|name| zone.strip_prefix(name));
    let text = unnamed.unwrap_or(zone).replace(':', "");
    let number = || {
        text.parse::<i32>()
            .ok()
            .filter(|_| text.starts_with(['+', '-']))
    };
    let minutes = match text.len() {
        0 => 0,
        2 | 3 => number()? * 60,
        4 | 5 => number()? / 100 * 60 + number()? % 100,
        _ => return None,
    };
    UtcOffset::from_whole_seconds(minutes * 60).ok()
}

/// A spreadsheet's days, or Unix seconds.
fn serial(text: &str) -> Option<Moment> {
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    if !whole
        .bytes()
        .chain(fraction.bytes())
        .all(|it| it.is_ascii_digit())
    {
        return None;
    }
    match whole.len() {
        5 => {
            let days: f64 = text.replace(',', ".").parse().ok()?;
            let seconds = Duration::seconds_f64((days * Duration::DAY.as_seconds_f64()).round());
            let step = fraction
                .bytes()
                .fold(Duration::DAY.whole_seconds(), |step, _| step / 10);
            Some(Moment {
                time: SPREADSHEET_DAY_ZERO + seconds,
                dropped: Duration::seconds(step),
                has_zone: false,
            })
        }
        10 => Some(Moment {
            time: OffsetDateTime::from_unix_timestamp(whole.parse().ok()?).ok()?,
            dropped: Duration::ZERO,
            has_zone: true,
        }),
        _ => None,
    }
}
