//! How long rows are kept. These are variables only, and the same in every service.

use std::time::Duration;

use tercet_connect::Variables;

/// A hundred years.
const DAYS_MAX: u64 = 36_500;

/// The age at which a service deletes the rows of each table that it has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retention {
    /// Published events.
    pub outbox: Duration,
    /// The ids of consumed messages.
    pub inbox: Duration,
    /// Read models of events.
    pub history: Duration,
    /// Bulk jobs with the results of their items.
    pub bulk_jobs: Duration,
    /// The ids of the card processor's events.
    pub processor_events: Duration,
}

impl Retention {
    /// The variables, for `--help`.
    pub const HELP: &str = "\
Retention (variables only; see `tercet explain retention`):
  RETENTION_OUTBOX_DAYS [default: 7], RETENTION_INBOX_DAYS [default: 14],
  RETENTION_HISTORY_DAYS [default: 90],
  RETENTION_BULK_JOBS_DAYS [default: 30], RETENTION_PROCESSOR_EVENTS_DAYS [default: 30]";

    /// Reads the variables, and returns all problems together.
    pub fn read(variables: &Variables) -> Result<Self, Vec<String>> {
        let mut problems = Vec::new();
        let mut days = |table: &str, default: u64, min: u64| {
            let name = format!("RETENTION_{table}_DAYS");
            let days = variables
                .get(&name)
                .map_or(Some(default), |text| text.parse().ok());
            let days = days
                .filter(|days| (min..=DAYS_MAX).contains(days))
                .unwrap_or_else(|| {
                    problems.push(format!(
                        "{name}: must be a number of days from {min} to {DAYS_MAX}"
                    ));
                    default
                });
            Duration::from_hours(24 * days)
        };
        let retention = Self {
            outbox: days("OUTBOX", 7, 1),
            // Longer than a dead letter can be redriven.
            inbox: days("INBOX", 14, 7),
            history: days("HISTORY", 90, 1),
            bulk_jobs: days("BULK_JOBS", 30, 1),
            processor_events: days("PROCESSOR_EVENTS", 30, 1),
        };
        if problems.is_empty() {
            Ok(retention)
        } else {
            Err(problems)
        }
    }
}
