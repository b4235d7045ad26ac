//! Times as the database that stores them counts them.

use std::time::Duration;

use sqlx::{
    Decode, Postgres, Type,
    error::BoxDynError,
    postgres::{PgTypeInfo, PgValueRef},
};
use time::OffsetDateTime;

/// A stored time, and the database's own time when it was read: clocks of different machines are never
/// compared. Selected as `ARRAY[column, now()]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct When {
    pub at: OffsetDateTime,
    pub now: OffsetDateTime,
}

impl When {
    /// How long ago it was; nothing if it is still to come.
    pub fn ago(self) -> Option<Duration> {
        Duration::try_from(self.now - self.at).ok()
    }

    /// How long ago it was; zero if it is still to come, as after a step of the clock.
    pub fn age(self) -> Duration {
        self.ago().unwrap_or_default()
    }

    pub fn is_past(self) -> bool {
        self.at <= self.now
    }
}

impl Type<Postgres> for When {
    fn type_info() -> PgTypeInfo {
        <[OffsetDateTime; 2]>::type_info()
    }
}

impl<'r> Decode<'r, Postgres> for When {
    fn decode(value: PgValueRef<'r>) -> Result<Self, BoxDynError> {
        let [at, now] = Decode::decode(value)?;
        Ok(Self { at, now })
    }
}
