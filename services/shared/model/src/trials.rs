//! The trial writes with which a service and `tercet doctor` check a database. They are always rolled back.

use crate::Model;

const OUTBOX: [(&str, &str); 3] = [
    (
        "outbox_events",
        "INSERT INTO outbox_events (event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type,
                                    payload, created_at)
         VALUES ($1, 'trial', $1::text, 1, 'trial', 'trial', '{}', now())",
    ),
    (
        "outbox_pending",
        "INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version)
         SELECT id, outbox_partition(aggregate_id), aggregate_type, aggregate_id, aggregate_version
           FROM outbox_events WHERE aggregate_type = 'trial' AND aggregate_id = $1::text",
    ),
    (
        "outbox_pending",
        "DELETE FROM outbox_pending WHERE aggregate_type = 'trial' AND aggregate_id = $1::text",
    ),
];

const GUARD: [(&str, &str); 2] = [
    (
        "command_guards",
        "INSERT INTO command_guards (saga_id, step, direction, command_id, epoch)
         VALUES ($1, 'trial', 'FORWARD', 'trial', 1)",
    ),
    (
        "command_guards",
        "UPDATE command_guards SET outcome = '{}' WHERE saga_id = $1",
    ),
];

impl Model {
    /// The service's [own](Self::trials) trial writes, those of its outbox, and those of its guard if it `has_guard`.
    /// `$1` is an id that no row has.
    pub fn all_trials(&self, has_guard: bool) -> Vec<(&'static str, &'static str)> {
        let guard: &[_] = if has_guard { &GUARD } else { &[] };
        [guard, self.trials, &OUTBOX].concat()
    }
}
