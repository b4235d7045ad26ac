//! The worklist between a model of the table and a model of the broker. Nothing here reads all rows regularly, or
//! removes needless flags, so a row that the worklist forgets stays pending.

use std::{collections::BTreeMap, time::Duration};

use proptest::{prelude::*, test_runner::RngSeed};

use super::*;
use crate::select::Stop;

const WINDOW: i64 = 6;
const FLAGGED_MAX: usize = 3;
const BYTES: [usize; 4] = [300, 300, 200_000, 3_000_000];
/// Longer than a scan looks back for late commits.
const LONG: Duration = Duration::from_secs(4);

struct Pending {
    row: Row,
    is_flagged: bool,
    due_at: Instant,
}

struct Model {
    now: Instant,
    list: Worklist,
    table: BTreeMap<i64, Pending>,
    newest: i64,
    committed: BTreeMap<Aggregate, i64>,
    published: BTreeMap<Aggregate, i64>,
    in_flight: Vec<Row>,
}

#[derive(Debug, Clone, Copy)]
enum Answer {
    Ack,
    SlowAck,
    Failed { seconds: u64 },
    NotSent,
}

/// Which record in flight gets which answer.
type Report = (usize, Answer);

#[derive(Debug, Clone)]
enum Step {
    Commit {
        aggregate: u8,
        events: u8,
        bytes: usize,
        is_handed_over: bool,
    },
    Report(Report),
    /// With the reports that arrive while it runs.
    Statement(Vec<Report>),
    Store(Vec<Report>),
    LostRead,
    Time,
}

fn step() -> impl Strategy<Value = Step> {
    let report = || {
        let failed = (0..10_u64).prop_map(|seconds| Answer::Failed { seconds });
        (
            0..9_usize,
            prop_oneof![6 => Just(Answer::Ack), 1 => Just(Answer::SlowAck), 3 => failed, 1 => Just(Answer::NotSent)],
        )
    };
    let reports = || prop::collection::vec(report(), 0..3);
    let commit = (
        0..6_u8,
        1..8_u8,
        prop::sample::select(&BYTES[..]),
        any::<bool>(),
    );
    prop_oneof![
        15 => commit.prop_map(|(aggregate, events, bytes, is_handed_over)| Step::Commit { aggregate, events, bytes, is_handed_over }),
        10 => report().prop_map(Step::Report),
        50 => reports().prop_map(Step::Statement),
        15 => reports().prop_map(Step::Store),
        1 => Just(Step::LostRead),
        20 => Just(Step::Time),
    ]
}

/// The statements of `select` and `pending`.
impl Model {
    fn of(
        &mut self,
        aggregate: &Aggregate,
        from_version: i64,
    ) -> impl Iterator<Item = &mut Pending> {
        let rows = self.table.values_mut();
        rows.filter(move |it| {
            it.row.aggregate() == *aggregate && it.row.aggregate_version >= from_version
        })
    }

    /// Also returns whether they have reached a limit.
    fn rows(&mut self, ids: Vec<i64>, filter: &Filter, events: usize) -> (Vec<Row>, bool) {
        let (mut rows, mut room) = (
            Vec::new(),
            Size {
                events,
                bytes: filter.bytes,
            },
        );
        for id in ids {
            if room.is_empty() || filter.known.contains(&id) || self.table[&id].due_at > self.now {
                continue;
            }
            let mut row = self.table[&id].row.clone();
            let aggregate = row.aggregate();
            let previous = self
                .of(&aggregate, row.aggregate_version - 1)
                .find(|it| it.row.id < id);
            (row.previous, row.previous_id) = previous
                .map(|it| (it.row.aggregate_version, it.row.id))
                .unzip();
            room = room - row.size();
            rows.push(row);
        }
        (rows, room.is_empty())
    }

    fn scan(&mut self, scan: &Scan) -> (Vec<Row>, Stop) {
        let ready = self
            .table
            .range(scan.from..)
            .filter(|(_, it)| !it.is_flagged)
            .map(|(_, it)| &it.row);
        let end = ready.clone().next().map_or(i64::MAX, |it| it.id + WINDOW);
        let is_wanted = |it: &&Row| {
            it.id < end
                && !scan.except.contains(&it.aggregate_id)
                && (!it.is_retry || scan.retries_from.is_some_and(|from| it.id >= from))
        };
        let ids = ready.filter(is_wanted).map(|it| it.id).collect();
        let (rows, is_full) = self.rows(ids, &scan.filter, scan.events);
        let stop = match rows.last() {
            Some(last) if is_full => Stop::Limit(last.id),
            _ if end <= self.newest => Stop::Window(end),
            _ => Stop::End(self.newest),
        };
        (rows, stop)
    }

    fn follow(&mut self, follow: &Follow) -> Vec<Row> {
        let mut ids = Vec::new();
        for it in &follow.wanted {
            let next = self.of(&it.aggregate, it.after_version + 1).take(it.events);
            ids.extend(next.filter(|it| !it.row.is_retry).map(|it| it.row.id));
        }
        self.rows(ids, &follow.filter, usize::MAX).0
    }

    fn flag(&mut self, blocked: Positions) -> Positions {
        let mut more = Positions::new();
        for (aggregate, version) in blocked {
            let later = self.of(&aggregate, version).skip(1).take(FLAGGED_MAX);
            let mut flagged = later.filter_map(|it| {
                (!mem::replace(&mut it.is_flagged, true)).then_some(it.row.aggregate_version)
            });
            more.extend(
                flagged
                    .nth(FLAGGED_MAX - 1)
                    .map(|last| (aggregate.clone(), last)),
            );
        }
        more.into_iter().take(2).collect()
    }

    fn store(&mut self, meanwhile: &[Report]) {
        let count = self.list.published().len();
        let gone = self
            .list
            .published()
            .iter()
            .filter_map(|id| self.table.remove(id));
        let last: Positions = gone
            .map(|it| (it.row.aggregate(), it.row.aggregate_version))
            .collect();
        let mut unblocked = Vec::new();
        for (aggregate, published_version) in last {
            let has_flags = self.list.has_flags();
            let next = self.of(&aggregate, published_version).next();
            if let Some(next) = next.filter(|it| it.is_flagged && has_flags) {
                next.is_flagged = false;
                let (id, is_retry) = (next.row.id, next.row.is_retry);
                unblocked.push(Unblocked {
                    aggregate,
                    id,
                    is_retry,
                    published_version,
                });
            }
        }
        self.report(meanwhile);
        if count > 0 {
            self.list.stored_published(count, unblocked);
        }
        for failure in self.list.failures() {
            let failed = self.table.get_mut(&failure.id).unwrap();
            (failed.row.is_retry, failed.due_at) = (true, self.now + failure.delay);
        }
        self.list.stored_failures(self.now);
        self.list
            .counted_flags(self.table.values().any(|it| it.is_flagged));
    }
}

/// The relay and the broker.
impl Model {
    fn new(events_max: usize) -> Self {
        let now = Instant::now();
        Self {
            now,
            list: Worklist::new(events_max, now),
            table: BTreeMap::new(),
            newest: 0,
            committed: BTreeMap::new(),
            published: BTreeMap::new(),
            in_flight: Vec::new(),
        }
    }

    /// Two kinds of aggregate share each id.
    fn commit(&mut self, aggregate: u8, bytes: usize) -> Row {
        self.newest += 1;
        let (aggregate_type, aggregate_id) =
            ((aggregate % 2).to_string(), (aggregate / 2).to_string());
        let mut row = Row {
            id: self.newest,
            aggregate_type,
            aggregate_id,
            bytes,
            ..Row::default()
        };
        let version = self.committed.entry(row.aggregate()).or_default();
        *version += 1;
        row.aggregate_version = *version;
        self.table.insert(
            row.id,
            Pending {
                row: row.clone(),
                is_flagged: false,
                due_at: self.now,
            },
        );
        row
    }

    fn send(&mut self, rows: impl IntoIterator<Item = Row>) {
        for row in rows {
            let last = self.published.get(&row.aggregate()).unwrap_or(&0);
            assert_eq!(row.aggregate_version, last + 1, "in order, and once");
            assert!(self.in_flight.iter().all(|it| it.id != row.id));
            self.in_flight.push(row);
        }
        let buffered = self.list.queues.size();
        assert!(
            buffered.events <= self.list.max.events && buffered.bytes <= BUFFERED_MAX + BYTES[3],
            "{buffered:?}"
        );
    }

    fn report(&mut self, reports: &[Report]) {
        for &(which, answer) in reports {
            let Some(which) = which.checked_rem(self.in_flight.len()) else {
                return;
            };
            let row = self.in_flight.remove(which);
            let sent = Sent::from(&row);
            match answer {
                Answer::Ack | Answer::SlowAck => {
                    self.published
                        .insert(row.aggregate(), row.aggregate_version);
                    self.list
                        .measured_link(&sent, matches!(answer, Answer::SlowAck));
                    let next = self.list.acknowledged(&sent);
                    self.send(next);
                }
                Answer::Failed { seconds } => {
                    let delay = Duration::from_secs(seconds);
                    self.list.failed(
                        &sent,
                        Some(Failure {
                            id: row.id,
                            epoch: 0,
                            counted: false,
                            delay,
                            error: String::new(),
                        }),
                    );
                }
                Answer::NotSent => self.list.failed(&sent, None),
            }
        }
    }

    /// Returns whether there was one.
    fn statement(&mut self, poll: Poll, meanwhile: &[Report]) -> bool {
        let took = Duration::from_secs(meanwhile.len() as u64);
        let sends = match self.list.next(self.now, &[0], poll) {
            Next::Scan(scan) => {
                let found = self.scan(&scan);
                self.report(meanwhile);
                self.list.scanned(&scan, found, self.now, took)
            }
            Next::Follow(follow) => {
                let found = self.follow(&follow);
                self.report(meanwhile);
                self.list.followed(found, took)
            }
            Next::Flag(blocked) => {
                let more = self.flag(blocked);
                self.report(meanwhile);
                self.list.flagged(more);
                Vec::new()
            }
            Next::Wait => return false,
        };
        self.send(sends);
        true
    }

    /// A poll, and the rounds that follow it without a pause. They must end.
    fn poll(&mut self) {
        self.now += LONG;
        for round in 0..1_000 {
            self.store(&[]);
            while self.statement(if round == 0 { Poll::Due } else { Poll::NotDue }, &[]) {}
            if !self.list.is_urgent() {
                return;
            }
        }
        panic!("it never waits");
    }

    fn apply(&mut self, step: Step) {
        match step {
            Step::Commit {
                aggregate,
                events,
                bytes,
                is_handed_over,
            } => {
                for _ in 0..events {
                    let row = self.commit(aggregate, bytes);
                    if is_handed_over && let Ok(row) = self.list.handed_over(row) {
                        self.send(row);
                    }
                }
            }
            Step::Report(report) => self.report(&[report]),
            Step::Statement(meanwhile) => drop(self.statement(Poll::Due, &meanwhile)),
            Step::Store(meanwhile) => self.store(&meanwhile),
            Step::LostRead => {
                if let Next::Flag(blocked) = self.list.next(self.now, &[0], Poll::Due) {
                    self.flag(blocked);
                }
                self.list.interrupted();
            }
            Step::Time => self.now += LONG,
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
    #[test]
    fn everything_is_published_without_a_regular_full_scan(
        events_max in prop::sample::select(&[1, 2, 5, 16, 256][..]),
        steps in prop::collection::vec(step(), 1..150),
    ) {
        let mut model = Model::new(events_max);
        for step in steps {
            model.apply(step);
        }
        let mut idle_polls = 0;
        while !model.table.is_empty() {
            // Twice, so that a scan starts after all rows that it has seen.
            model.poll();
            model.poll();
            idle_polls = if model.in_flight.is_empty() { idle_polls + 1 } else { 0 };
            prop_assert!(idle_polls < 5, "rows {:?} are left: {:?}", model.table.keys(), model.list);
            model.report(&[(0, Answer::Ack); 3]);
        }
        prop_assert_eq!(model.published, model.committed);
    }
}

#[test]
fn rows_may_be_blocked_after_a_takeover() {
    let mut list = Worklist::new(8, Instant::now());
    list.counted_flags(false);
    list.leases_changed(|_| true);
    assert!(list.has_flags());
}

#[test]
fn flags_stay_ahead_of_a_refilled_queue() {
    let mut model = Model::new(256);
    let [first, _, last] = [(); 3].map(|()| model.commit(0, 1));
    model.poll();
    let flagged_to = |row: &Row| Positions::from([(row.aggregate(), row.aggregate_version)]);
    model.list.flagged(flagged_to(&first));
    model.list.followed(Vec::new(), Duration::ZERO);
    assert_eq!(model.list.blocked, flagged_to(&last));
}

#[test]
fn empty_queue_of_a_backlog_is_refilled_without_a_pause() {
    let mut model = Model::new(256);
    for _ in 0..1_000 {
        model.commit(0, 1);
    }
    model.poll();
    while !model.in_flight.is_empty() {
        model.report(&[(0, Answer::Ack)]);
    }
    assert!(model.list.queues().needs_refill && model.list.is_urgent());
}

#[test]
fn a_quarter_is_retried_at_a_time_and_each_event_in_turn() {
    let mut model = Model::new(8);
    for aggregate in 0..5 {
        model.commit(aggregate, 1);
    }
    for turn in [&[1, 2, 3, 4, 5][..], &[1, 2], &[3, 4], &[5], &[1, 2]] {
        model.poll();
        assert_eq!(
            model.in_flight.iter().map(|it| it.id).collect::<Vec<_>>(),
            turn
        );
        model.report(&[(0, Answer::Failed { seconds: 0 }); 5]);
    }
}

#[test]
fn slow_acknowledgements_reduce_the_bytes_in_flight() {
    for (answer, in_flight) in [(Answer::Ack, 9..=16), (Answer::SlowAck, 1..=1)] {
        let mut model = Model::new(256);
        for aggregate in 0..100 {
            model.commit(aggregate, 1 << 20);
        }
        for _ in 0..10 {
            model.report(&[(0, answer); 8]);
            model.poll();
        }
        assert!(
            in_flight.contains(&model.in_flight.len()),
            "{answer:?}: {}",
            model.in_flight.len()
        );
    }
}
