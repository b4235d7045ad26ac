//! An order's history: its events from all services' topics, which arrive repeated, late and in any order.
//!
//! A restore sets versions back, so two events can have the same one. Only the same ID makes a duplicate.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use time::{Duration, OffsetDateTime};
use uuid::Uuid;

/// How long an event waits for a missing lower version.
pub(crate) const GAP_WAIT: Duration = Duration::MINUTE;
/// More than the delay between the topics, and between the databases' clocks.
const LATE_AFTER: Duration = Duration::seconds(5);

/// Where an event belongs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Position {
    pub aggregate_id: Uuid,
    pub service: String,
    pub version: i64,
    pub order_id: Option<Uuid>,
    pub occurred_at: OffsetDateTime,
}

impl Position {
    fn aggregate(&self) -> (Uuid, &str) {
        (self.aggregate_id, &self.service)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Event {
    pub position: Position,
    pub id: Uuid,
    /// Its type, without the package.
    pub name: String,
    pub payload: String,
}

/// How a new event relates to those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Arrival {
    pub is_late: bool,
    pub follows_gap: bool,
}

/// The events of `batch` that are new, given the IDs and positions that are `stored` of their orders and aggregates.
pub(crate) fn admit<'a>(
    stored: &[(Uuid, Position)],
    batch: &'a [Event],
) -> Vec<(&'a Event, Arrival)> {
    let mut seen = HashSet::new();
    let mut versions: HashMap<_, BTreeSet<i64>> = HashMap::new();
    let mut newest = HashMap::new();
    for (id, position) in stored {
        seen.insert((position.aggregate(), position.version, *id));
        versions
            .entry(position.aggregate())
            .or_default()
            .insert(position.version);
        let at = newest
            .entry(position.order_id)
            .or_insert(position.occurred_at);
        *at = position.occurred_at.max(*at);
    }
    newest.remove(&None);
    let admitted = batch.iter().filter_map(|event| {
        let Position {
            version,
            order_id,
            occurred_at,
            ..
        } = event.position;
        let known = versions.entry(event.position.aggregate()).or_default();
        let arrival = Arrival {
            is_late: (known.last() > Some(&version) && !known.contains(&version))
                || newest
                    .get(&order_id)
                    .is_some_and(|at| *at - occurred_at > LATE_AFTER),
            follows_gap: known
                .range(..version)
                .next_back()
                .is_some_and(|previous| previous + 1 < version),
        };
        known.insert(version);
        let is_new = seen.insert((event.position.aggregate(), version, event.id));
        is_new.then_some((event, arrival))
    });
    admitted.collect()
}

/// A stored event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    pub event: Event,
    pub is_late: bool,
    /// Since it was stored.
    pub age: Duration,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct History {
    /// Each with the number of missing versions directly before it.
    pub entries: Vec<(Entry, i64)>,
    /// The events that still wait for a lower version.
    pub waiting: usize,
}

impl History {
    /// Sorts by event time, but never against the versions of an aggregate. An aggregate's first stored event does
    /// not wait: the topic may have deleted those before it.
    ///
    /// An event whose version was used before has its place by its time alone.
    pub(crate) fn of(mut stored: Vec<Entry>) -> Self {
        let total = stored.len();
        stored.sort_by_key(|entry| {
            (
                entry.event.position.version,
                entry.event.position.occurred_at,
            )
        });
        let mut aggregates: BTreeMap<_, Vec<Entry>> = BTreeMap::new();
        for entry in stored {
            let position = &entry.event.position;
            let aggregate = (position.aggregate_id, position.service.clone());
            aggregates.entry(aggregate).or_default().push(entry);
        }
        let mut shown = Vec::new();
        for entries in aggregates.into_values() {
            let mut previous = 0;
            let mut at = None;
            for entry in entries {
                let Position {
                    version,
                    occurred_at,
                    ..
                } = entry.event.position;
                if version == previous {
                    shown.push((at.max(Some(occurred_at)), (entry, 0)));
                    continue;
                }
                let missing = version - previous - 1;
                if missing > 0 && previous > 0 && entry.age < GAP_WAIT {
                    break;
                }
                (previous, at) = (version, at.max(Some(occurred_at)));
                shown.push((at, (entry, missing)));
            }
        }
        shown.sort_by_key(|(at, _)| *at);
        Self {
            waiting: total - shown.len(),
            entries: shown.into_iter().map(|(_, entry)| entry).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(service: &str, version: i64, second: i64) -> Event {
        let position = Position {
            aggregate_id: Uuid::nil(),
            service: service.to_owned(),
            version,
            order_id: Some(Uuid::nil()),
            occurred_at: OffsetDateTime::UNIX_EPOCH + Duration::seconds(second),
        };
        Event {
            position,
            id: Uuid::nil(),
            name: format!("{service}{version}"),
            payload: String::new(),
        }
    }

    /// As `name-missing`.
    fn shown(events: &[Event], age: Duration) -> (String, usize) {
        let entries = events.iter().cloned().map(|event| Entry {
            event,
            is_late: false,
            age,
        });
        let history = History::of(entries.collect());
        let names = history
            .entries
            .iter()
            .map(|(entry, missing)| format!("{}-{missing}", entry.event.name));
        (names.collect::<Vec<_>>().join(" "), history.waiting)
    }

    #[test]
    fn repeats_are_dropped_and_gaps_and_late_events_marked() {
        let batch = [
            event("a", 1, 10),
            event("a", 3, 12),
            event("a", 3, 12),
            event("a", 2, 11),
            event("b", 1, 4),
            event("c", 2, 5),
        ];
        let admitted = admit(&[(Uuid::nil(), event("a", 1, 10).position)], &batch);
        let found: Vec<_> = admitted
            .iter()
            .map(|(event, arrival)| (&*event.name, arrival.is_late, arrival.follows_gap))
            .collect();
        assert_eq!(
            found,
            [
                ("a3", false, true),
                ("a2", true, false),
                ("b1", true, false),
                ("c2", false, false)
            ]
        );
    }

    #[test]
    fn version_that_is_used_again_is_shown_at_its_time() {
        let mut events = [1, 2, 3, 2, 3, 4].map(|version| event("a", version, 0));
        for (second, event) in (0..).zip(&mut events) {
            event.id = Uuid::now_v7();
            event.position.occurred_at += Duration::seconds(second);
        }
        let admitted = admit(&[], &events);
        assert_eq!(
            admitted
                .iter()
                .filter(|(_, arrival)| !arrival.is_late)
                .count(),
            6
        );
        assert_eq!(
            shown(&events, Duration::ZERO).0,
            "a1-0 a2-0 a3-0 a2-0 a3-0 a4-0"
        );
    }

    #[test]
    fn event_time_decides_but_never_against_versions() {
        let events = [
            event("a", 2, 1),
            event("b", 2, 9),
            event("a", 1, 5),
            event("b", 1, 3),
        ];
        assert_eq!(shown(&events, Duration::ZERO).0, "b1-0 a1-0 a2-0 b2-0");
    }

    #[test]
    fn events_after_a_gap_wait_for_one_minute() {
        let events = [event("a", 2, 1), event("a", 5, 2), event("a", 6, 3)];
        assert_eq!(shown(&events, Duration::ZERO), ("a2-1".into(), 2));
        assert_eq!(shown(&events, GAP_WAIT), ("a2-1 a5-2 a6-0".into(), 0));
    }
}
