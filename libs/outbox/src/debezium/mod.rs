//! Lets Debezium publish the events, from PostgreSQL's log, instead of the relay.
//!
//! The choice is stored in the database, so all processes of a service agree at every moment. Each applies its
//! [`Mode`] once, when it starts, and then follows what is stored. While Debezium publishes, a trigger turns each
//! pending row into a message in the log. So events are enqueued and republished by the same code in both modes.
//! Debezium does not read rows, because a row has every column: its router would send an absent header as null.
//!
//! During a switch both may send an event. Each sends an aggregate's events in order, and starts no later than at the
//! first that is not on the topic. So first publications stay in order.

mod confirmation;
mod connector;
mod replay;
mod status;
mod switch;
pub(crate) mod watch;

use std::str::FromStr;

pub use confirmation::close_gap;
pub use connector::Connector;
pub use status::{Problem, Slot, SlotState, Status, largest_unconfirmed, status};

/// This SQL creates what this module needs besides [`SCHEMA`](crate::SCHEMA). Copy it into a migration of your service,
/// with `GRANT SELECT, UPDATE ON outbox_debezium`.
pub const SCHEMA: &str = include_str!("../../debezium.sql");

/// This SQL lets only the roles that may update `outbox_debezium` switch the publisher. Copy it into a migration after
/// the grant that [`SCHEMA`] asks for.
pub const RIGHTS: &str = include_str!("../../debezium_rights.sql");

/// This SQL makes Debezium's records valid `CloudEvents` also for an event type that is no part of a URI, and leaves out
/// a header that is NULL, as the relay does. Copy it into a migration after [`SCHEMA`].
pub const ATTRIBUTES: &str = include_str!("../../debezium_attributes.sql");

/// This SQL adds the row of [`SCHEMA`] that a copy of the schema alone lacks.
pub const INSERT_ROW: &str = "INSERT INTO outbox_debezium DEFAULT VALUES ON CONFLICT DO NOTHING";

/// The choice of what publishes an outbox's events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mode {
    /// The [`Relay`](crate::Relay) publishes the events.
    #[default]
    Relay,
    /// Debezium's [`Connector`] publishes the events. The relay continues until the connector has shown that it works.
    Debezium,
}

impl FromStr for Mode {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.trim().to_ascii_lowercase().as_str() {
            "relay" => Ok(Self::Relay),
            "debezium" => Ok(Self::Debezium),
            _ => Err("must be relay or debezium"),
        }
    }
}

/// Returns the name of a database's replication slot and of its connector. Slots are named for the whole server.
pub fn slot_name(database: &str) -> String {
    const NAME_BYTES_MAX: usize = 63;
    let allowed = |it: char| match it {
        'a'..='z' | 'A'..='Z' | '0'..='9' => it.to_ascii_lowercase(),
        _ => '_',
    };
    let name = "outbox_".chars().chain(database.chars().map(allowed));
    name.take(NAME_BYTES_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slot_name_has_only_what_postgresql_allows() {
        assert_eq!(
            slot_name("Shop-Bestellungen ü"),
            "outbox_shop_bestellungen__"
        );
        assert_eq!(slot_name(&"a".repeat(63)).len(), 63);
    }
}
