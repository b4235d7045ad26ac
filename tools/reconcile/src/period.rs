//! The period in which a report must have every movement.

use std::{ops::Range, str::FromStr};

use tercet_client::settings::parse_age;
use tercet_spreadsheet::Moment;
use time::{
    Date, Duration, OffsetDateTime, PrimitiveDateTime, format_description::well_known::Rfc3339,
};

use crate::zone::Zone;

/// Two clocks may differ by so much.
const CLOCK_SKEW_MAX: Duration = Duration::minutes(1);
const ZONE_OFFSET_MAX: Duration = Duration::hours(14);

/// The value of `--from` or `--until`.
#[derive(Debug, Clone, Copy)]
pub struct Bound {
    /// In UTC, if it is local.
    time: OffsetDateTime,
    is_local: bool,
}

impl FromStr for Bound {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse = |end| OffsetDateTime::parse(&format!("{text}{end}"), &Rfc3339).ok();
        ["", "Z", ":00Z", "T00:00:00Z"]
            .into_iter()
            .find_map(|end| {
                let is_local = !end.is_empty();
                parse(end).map(|time| Self { time, is_local })
            })
            .or_else(|| {
                parse_age(text).map(|time| Self {
                    time,
                    is_local: false,
                })
            })
            .ok_or(
                "write 2026-01-31, 2026-01-31T14:05 or 2026-01-31T14:05:00Z, or an age such as 26h",
            )
    }
}

impl Bound {
    /// A local time is in `zone`, or else in UTC.
    pub fn instant(self, zone: Option<&Zone>) -> OffsetDateTime {
        let local = PrimitiveDateTime::new(self.time.date(), self.time.time());
        let zone = zone.filter(|_| self.is_local);
        zone.map_or(self.time, |zone| zone.first_instant(local))
    }
}

/// The times of a report's rows.
#[derive(Debug, Default)]
pub(crate) struct Times {
    /// Certainly after the first row and before the last. It may be empty.
    inner: Option<Range<OffsetDateTime>>,
    /// The first and the last.
    ends: Option<[OffsetDateTime; 2]>,
    /// Whether one is a local time, and the time zone was not given.
    pub lacks_zone: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Period {
    /// What moved within it, and is not in the report, is missing. It may be empty.
    pub certain: Range<OffsetDateTime>,
    /// What moved outside it belongs to another report.
    pub possible: Range<OffsetDateTime>,
}

impl Times {
    pub(crate) fn add(&mut self, moment: Moment) {
        let margin = if moment.has_zone {
            CLOCK_SKEW_MAX
        } else {
            CLOCK_SKEW_MAX + ZONE_OFFSET_MAX
        };
        let (after, before) = (moment.time + moment.dropped + margin, moment.time - margin);
        let inner = self.inner.get_or_insert(after..before);
        *inner = inner.start.min(after)..inner.end.max(before);
        let [first, last] = self.ends.unwrap_or([moment.time; 2]);
        self.ends = Some([first.min(moment.time), last.max(moment.time)]);
        self.lacks_zone |= !moment.has_zone;
    }

    /// Without a bound, the report may reach to the end of a row's day: Stripe's Dashboard exports whole days.
    pub(crate) fn period(&self, [from, until]: [Option<Bound>; 2], zone: Option<&Zone>) -> Period {
        let never = OffsetDateTime::UNIX_EPOCH;
        let margin = ZONE_OFFSET_MAX * i32::from(self.lacks_zone);
        let days = zone.cloned().unwrap_or(Zone::UTC);
        let midnight = |day: Date| days.first_instant(day.midnight());
        let of_rows = self.inner.clone().zip(self.ends);
        let of_rows = of_rows.map(|(inner, [first, last])| {
            let day_after = days.day_of(last) + Duration::DAY;
            (
                [inner.start, midnight(days.day_of(first)) - margin],
                [inner.end, midnight(day_after) + margin],
            )
        });
        let given = |bound: Bound, margin: Duration| {
            let instant = bound.instant(zone);
            let margin = margin * i32::from(bound.is_local);
            [instant, instant.saturating_add(margin)]
        };
        let (first, last) = of_rows.unzip();
        let start = from.map(|it| given(it, -margin)).or(first);
        let end = until.map(|it| given(it, margin)).or(last);
        let (start, end) = start.zip(end).unwrap_or(([never; 2], [never; 2]));
        let ([start, earliest], [end, latest]) = (start, end);
        Period {
            certain: start..end,
            possible: earliest..latest,
        }
    }
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    #[test]
    fn local_bounds_follow_daylight_saving() {
        for (zone, text, expected) in [
            (
                "Europe/Berlin",
                "2026-03-29",
                datetime!(2026-03-28 23:00 UTC),
            ),
            (
                "Europe/Berlin",
                "2026-03-30",
                datetime!(2026-03-29 22:00 UTC),
            ),
            // This time occurs twice.
            (
                "europe/berlin",
                "2026-10-25T02:30",
                datetime!(2026-10-25 0:30 UTC),
            ),
            // This day begins at one o'clock.
            (
                "America/Santiago",
                "2025-09-07",
                datetime!(2025-09-07 4:00 UTC),
            ),
            (
                "Asia/Kolkata",
                "2026-01-31 14:05:00",
                datetime!(2026-01-31 8:35 UTC),
            ),
            (
                "Asia/Tokyo",
                "2026-01-31T14:05:00+01:00",
                datetime!(2026-01-31 13:05 UTC),
            ),
            (
                "Asia/Tokyo",
                "9999-12-31T23:00",
                datetime!(9999-12-31 23:00 UTC),
            ),
        ] {
            let bound: Bound = text.parse().unwrap();
            assert_eq!(
                bound.instant(Some(&zone.parse().unwrap())),
                expected,
                "{text}"
            );
        }
        for name in ["", "Berlin", "+01:00", "Etc/Unknown"] {
            assert!(name.parse::<Zone>().is_err(), "{name}");
        }
    }
}
