//! Debezium's replication slot: whether it delivers the events, and whether it can fill the disk.

use tercet_client::service::Service;
use tercet_outbox::debezium::{SlotState, Status};

use super::{Check, Purpose};

/// Nothing for a database that has no slot and needs none.
pub(super) fn checks(service: Service, status: &Status) -> Vec<Check> {
    let (purpose, name) = (Purpose::Running, format!("{service} slot"));
    let (slot, kept) = (&status.slot.name, status.lag_bytes() / 1_000_000);
    let first = match (status.problem(), status.is_debezium(), status.slot.state) {
        (Some(problem), ..) => Check::problem(purpose, name, problem.what, problem.remedy),
        (None, true, _) => {
            let found = format!("Debezium publishes through {slot}, which keeps {kept} MB of log");
            Check::ok(purpose, name, found)
        }
        (None, false, SlotState::Missing) => return Vec::new(),
        (None, false, _) => Check::warning(
            purpose,
            name,
            format!(
                "the relay publishes, and the slot {slot} is not used; it keeps {kept} MB of log"
            ),
            format!(
                "set OUTBOX_PUBLISHER=debezium; or delete the connector, unless it reads another server, and run in this \
                 database: {}",
                status.slot.drop_if_unused()
            ),
        ),
    };
    let limit = (!status.is_wal_limited).then(|| {
        Check::warning(
            purpose,
            format!("{service} log limit"),
            "max_slot_wal_keep_size is not set: a stopped connector keeps log until the disk is full",
            "first check what each slot keeps now, also a standby's, because a lower limit invalidates it; then set it \
             to the log of the longest outage that you want to survive, and well below the free disk space",
        )
    });
    [first].into_iter().chain(limit).collect()
}
