use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;

fn row(aggregate: &str, version: i64, previous: Option<i64>) -> Row {
    Row {
        id: version,
        aggregate_type: "order".to_owned(),
        aggregate_id: aggregate.to_owned(),
        aggregate_version: version,
        previous,
        previous_id: previous,
        ..Row::default()
    }
}

#[test]
fn event_after_a_missing_version_is_blocked() {
    let mut queues = AggregateQueues::default();
    assert!(matches!(
        queues.push(row("A", 3, Some(2))),
        Placement::Blocked(_)
    ));
    assert!(matches!(queues.push(row("A", 2, None)), Placement::Send(_)));
    // Version 4 is pending and not in the queue: 5 must not overtake it.
    assert!(matches!(
        queues.push(row("A", 5, Some(4))),
        Placement::Blocked(_)
    ));
    assert!(matches!(
        queues.push(row("A", 3, Some(2))),
        Placement::Queued
    ));
}

#[test]
fn failure_removes_all_queued_events_of_the_aggregate() {
    let mut queues = AggregateQueues::default();
    assert!(matches!(queues.push(row("A", 1, None)), Placement::Send(_)));
    assert!(matches!(
        queues.push(row("A", 2, Some(1))),
        Placement::Queued
    ));
    queues.remove(&row("A", 1, None).aggregate());
    assert_eq!((queues.size().events, queues.ids().count()), (0, 0));
    assert!(matches!(
        queues.push(row("A", 2, Some(1))),
        Placement::Blocked(_)
    ));
}

/// The versions that `push_committed` returns, or an error.
fn hand_over(queues: &mut AggregateQueues, version: i64) -> Result<Option<i64>, MustRead> {
    let row = queues.push_committed(row("A", version, None))?;
    Ok(row.map(|row| row.aggregate_version))
}

#[test]
fn committed_event_is_sent_if_nothing_can_precede_it() {
    let mut queues = AggregateQueues::default();
    let aggregate = row("A", 1, None).aggregate();
    assert_eq!(hand_over(&mut queues, 2), Err(MustRead));
    assert_eq!(hand_over(&mut queues, 1), Ok(Some(1)));
    assert_eq!(hand_over(&mut queues, 2), Ok(None), "queued");
    assert!(queues.acknowledged(&aggregate).is_some(), "2 is sent");
    assert!(queues.acknowledged(&aggregate).is_none());
    assert_eq!(hand_over(&mut queues, 2), Ok(None), "published");
    assert_eq!(hand_over(&mut queues, 3), Ok(Some(3)));
    queues.remove(&aggregate); // not acknowledged
    assert_eq!(hand_over(&mut queues, 4), Err(MustRead));
}

#[test]
fn events_of_a_lost_partition_do_not_count_as_published() {
    let mut queues = AggregateQueues::default();
    for version in 1..=3 {
        hand_over(&mut queues, version).unwrap();
    }
    queues.retain_partitions(|_| false);
    assert!(
        queues
            .acknowledged(&row("A", 1, None).aggregate())
            .is_none()
    );
    assert_eq!(hand_over(&mut queues, 4), Err(MustRead));
}

#[derive(Debug, Clone)]
enum Step {
    /// The next version of an aggregate is committed.
    Commit(usize),
    /// An event is handed over, the newest or one that was delayed.
    HandOver(usize, i64),
    /// A read that returns a subset of the pending rows, as backoff and limit do.
    Read(u64),
    /// A delivery report for an aggregate's record.
    Report(usize, bool),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        (0..3_usize).prop_map(Step::Commit),
        (0..3_usize, 0..3_i64).prop_map(|(a, delay)| Step::HandOver(a, delay)),
        any::<u64>().prop_map(Step::Read),
        (0..3_usize, prop::bool::weighted(0.7)).prop_map(|(a, ok)| Step::Report(a, ok)),
    ]
}

/// A model of the table and the broker, with the queues between them.
#[derive(Default)]
struct Model {
    committed: [i64; 3],
    pending: [BTreeSet<i64>; 3],
    in_flight: [Option<i64>; 3],
    published: [i64; 3],
    queues: AggregateQueues,
}

impl Model {
    fn send(&mut self, a: usize, row: &Row) {
        assert_eq!(
            self.in_flight[a], None,
            "one unacknowledged event of an aggregate"
        );
        let version = row.aggregate_version;
        assert!(
            version <= self.published[a] + 1,
            "{version} overtakes {}",
            self.published[a]
        );
        self.in_flight[a] = Some(version);
    }

    fn hand_over(&mut self, a: usize, delay: i64) {
        let version = self.committed[a] - delay;
        if version < 1 {
            return;
        }
        let mut row = row(&a.to_string(), version, None);
        row.id = version * 3 + i64::try_from(a).unwrap();
        if let Ok(Some(row)) = self.queues.push_committed(row) {
            self.send(a, &row);
        }
    }

    fn read(&mut self, found: u64) {
        let queued: BTreeSet<i64> = self.queues.ids().collect();
        for a in 0..3 {
            for version in self.pending[a].clone() {
                // Unique over the three aggregates.
                let id = version * 3 + i64::try_from(a).unwrap();
                if queued.contains(&id) || found >> (id % 64) & 1 == 0 {
                    continue;
                }
                let previous = self.pending[a].range(..version).next_back().copied();
                let mut row = row(&a.to_string(), version, previous);
                row.id = id;
                if let Placement::Send(row) = self.queues.push(row) {
                    self.send(a, &row);
                }
            }
        }
    }

    fn report(&mut self, a: usize, acknowledged: bool) {
        let Some(version) = self.in_flight[a].take() else {
            return;
        };
        let aggregate = row(&a.to_string(), version, None).aggregate();
        if !acknowledged {
            self.queues.remove(&aggregate);
            return;
        }
        self.published[a] = self.published[a].max(version);
        self.pending[a].remove(&version); // the mark
        if let Some(next) = self.queues.acknowledged(&aggregate) {
            self.send(a, &next);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]
    #[test]
    #[ignore = "slow: make test-all"]
    fn each_aggregate_is_sent_in_order_and_one_at_a_time(
        steps in prop::collection::vec(step(), 1..120)
    ) {
        let mut model = Model::default();
        for step in steps {
            match step {
                Step::Commit(a) => {
                    model.committed[a] += 1;
                    let version = model.committed[a];
                    model.pending[a].insert(version);
                }
                Step::HandOver(a, delay) => model.hand_over(a, delay),
                Step::Read(found) => model.read(found),
                Step::Report(a, acknowledged) => model.report(a, acknowledged),
            }
            let ids = model.queues.ids().count();
            prop_assert_eq!(model.queues.size().events, ids);
        }
        // When nothing fails any more, everything is published.
        while model.pending.iter().any(|pending| !pending.is_empty()) {
            model.read(u64::MAX);
            for a in 0..3 {
                model.report(a, true);
            }
        }
        prop_assert_eq!(model.published, model.committed);
    }
}
