//! Every point at which a process can crash, on every path that reaches it. The sources name the
//! points (`durable("…")`, `around("…")`). A journey without a crash shows which of them it passes,
//! in which service, and its result. Then it runs once for each point: the service crashes there
//! and is restarted, and the result must be the same. A point that no journey passes fails the run.
//!
//! Run it with `make crash-matrix`. `TERCET_CRASH_ONLY=outbox.mark,Cancelled` selects the points
//! that begin so and those of that journey.

mod journeys;
mod points;
mod sdk;
mod table;

use std::{
    collections::BTreeSet,
    fmt::Debug,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    time::Instant,
};

use futures::future::join_all;
use tercet_harness::stack::Part;
use tercet_testbed::eventually;

use crate::fixture::{self, Fixture, SOON, print_line, sample};
use journeys::{Journey, after_sale::set_webhooks};
use table::Table;

/// A crash mostly waits for a lease or a timeout, so this many systems share the points.
const LANES: u64 = 4;
/// CI crashes at one in so many.
const SAMPLE_RATIO: u64 = 16;
/// Passed only by a consumer whose predecessor crashed while handling a message.
const AFTER_A_DEATH: [&str; 4] = [
    "inbox.attempt.before",
    "inbox.attempt.after",
    "inbox.attempt_end.before",
    "inbox.attempt_end.after",
];
/// Passed only by a process that is shutting down.
const AT_ITS_END: [&str; 6] = [
    "history.give_back.before",
    "history.give_back.after",
    "inbox.give_back.before",
    "inbox.give_back.after",
    "outbox.give_back.before",
    "outbox.give_back.after",
];
/// Passed only by a process that starts with an old row in its inbox.
const IN_A_PURGE: [&str; 2] = ["inbox.purge.before", "inbox.purge.after"];
/// Passed once in the life of a database, so no journey can be repeated with a crash there.
const ONLY_ONCE: &str = "installation.topic";
/// The start of the points that need a connector. `debezium::switching` crashes at them.
const WITH_DEBEZIUM: &str = "debezium.";

#[test]
#[ignore = "takes minutes: make crash-matrix"]
fn every_crash_point_is_survived() {
    // Each system first plays all journeys without a crash, which a few crashes are not worth.
    let is_whole = !sample::is_taken() && chosen().is_none();
    let lanes = if is_whole { LANES } else { 1 };
    fixture::run(async {
        let lanes = (0..lanes).map(|lane| Box::pin(crash_in_lane(lane, lanes)));
        let tables = join_all(lanes).await;
        print_line(&tables.into_iter().collect::<Table>().to_string());
    });
}

/// Crashes a system of its own at this lane's share of the points.
async fn crash_in_lane(lane: u64, lanes: u64) -> Table {
    let mut fixture = Fixture::start("crash-matrix", journeys::adjust).await;
    journeys::prepare(&fixture).await;
    let mut matrix = Matrix {
        lane,
        lanes,
        points: points::in_sources(),
        passed: BTreeSet::new(),
        table: Table::default(),
    };
    for journey in Journey::OF_ORDERS {
        matrix.go(&mut fixture, journey).await;
    }
    matrix.die_twice(&mut fixture).await;
    matrix.die_at_the_end(&mut fixture).await;
    matrix.die_in_a_purge(&mut fixture).await;
    set_webhooks(&mut fixture, true).await;
    matrix.go(&mut fixture, Journey::Webhook).await;
    set_webhooks(&mut fixture, false).await;
    fixture.audit().await;
    // These journeys leave data that the audit rejects.
    for journey in Journey::OF_ODD_EVENTS {
        matrix.go(&mut fixture, journey).await;
    }
    fixture.remove().await;
    let never = matrix.points.difference(&matrix.passed);
    let never: Vec<&String> = never
        .filter(|point| !point.starts_with(WITH_DEBEZIUM) && !point.starts_with(ONLY_ONCE))
        .collect();
    assert!(never.is_empty(), "no journey passes {never:?}");
    matrix.table
}

struct Matrix {
    lane: u64,
    lanes: u64,
    points: BTreeSet<String>,
    passed: BTreeSet<String>,
    table: Table,
}

impl Matrix {
    /// A lane has all journeys of a point, as a slice has.
    fn is_wanted(&self, journey: Journey, point: &str) -> bool {
        let mut hasher = DefaultHasher::new();
        ("lane", point).hash(&mut hasher);
        hasher.finish() % self.lanes == self.lane && is_wanted(journey, point)
    }

    async fn go(&mut self, fixture: &mut Fixture, journey: Journey) {
        let (here, expected) = without_a_crash(fixture, journey).await;
        for (part, point) in here {
            if journey.may_not_pass(&point) {
                continue;
            }
            assert!(self.points.contains(&point), "{point}: not in the sources");
            let is_due = !self.passed.contains(&point) || journey.dies_again(&point);
            let deaths = [point.as_str()];
            // Some points are passed only where the machine is slow. Another journey must show that
            // they are survived.
            if !is_due
                || !self.is_wanted(journey, &point)
                || self.die(fixture, (part, &deaths), journey, &expected).await
            {
                self.passed.insert(point);
            }
        }
    }

    async fn die(
        &mut self,
        fixture: &mut Fixture,
        (part, points): (Part, &[&str]),
        journey: Journey,
        expected: &[String],
    ) -> bool {
        let began = Instant::now();
        let with_crashes = fixture.with_crashes(part, points, async |it| journey.make(it).await);
        let (has_died, lines) = with_crashes.await;
        assert_eq!(lines, expected, "{journey:?}, {part} died at {points:?}");
        if !has_died {
            print_line(&format!("{journey:?}: {part} did not come to {points:?}"));
            return false;
        }
        let took = began.elapsed();
        print_line(&format!(
            "{journey:?}: {part} died at {points:?}: {took:.1?}"
        ));
        for point in points {
            self.table.survived(point, part, journey, took);
        }
        true
    }

    async fn die_twice(&mut self, fixture: &mut Fixture) {
        let (part, journey) = (Part::Order(0), Journey::Forward);
        let expected = journey.make(fixture).await;
        for point in AFTER_A_DEATH {
            let deaths = ["inbox.handle.before", point];
            if !self.is_wanted(journey, point)
                || self.die(fixture, (part, &deaths), journey, &expected).await
            {
                self.passed.insert(point.to_owned());
            }
        }
    }

    async fn die_in_a_purge(&mut self, fixture: &mut Fixture) {
        let (part, journey) = (Part::Order(0), Journey::Forward);
        let expected = journey.make(fixture).await;
        let pool = fixture.pools.order.clone();
        for point in IN_A_PURGE {
            self.passed.insert(point.to_owned());
            if !self.is_wanted(journey, point) {
                continue;
            }
            let old = "INSERT INTO inbox_messages VALUES ('saga', gen_random_uuid(), '2000-01-01')";
            sqlx::query(old).execute(&pool).await.unwrap();
            assert!(
                self.die(fixture, (part, &[point]), journey, &expected)
                    .await
            );
            eventually("the old row is purged", SOON, async || {
                let old =
                    sqlx::query("SELECT FROM inbox_messages WHERE received_at < '2001-01-01'");
                old.fetch_optional(&pool)
                    .await
                    .ok()?
                    .is_none()
                    .then_some(())
            })
            .await;
        }
    }

    async fn die_at_the_end(&mut self, fixture: &mut Fixture) {
        let expected = Journey::Forward.make(fixture).await;
        for point in AT_ITS_END {
            self.passed.insert(point.to_owned());
            if self.is_wanted(Journey::Forward, point) {
                let began = Instant::now();
                fixture.crash_at_shutdown(Part::Order(0), point).await;
                let lines = Journey::Forward.make(fixture).await;
                assert_eq!(lines, expected, "after a death at {point}");
                let took = began.elapsed();
                self.table
                    .survived(point, Part::Order(0), Journey::Forward, took);
            }
        }
    }
}

/// The points that a journey passes in each service, and its result.
async fn without_a_crash(
    fixture: &mut Fixture,
    journey: Journey,
) -> (Vec<(Part, String)>, Vec<String>) {
    let mut begins = Vec::new();
    for part in fixture::services() {
        begins.push((part, fixture.list_points(part).await));
    }
    let expected = journey.make(fixture).await;
    fixture.published().await;
    let mut passed = Vec::new();
    for (part, begin) in begins {
        let points = fixture.points_passed(part, begin);
        passed.extend(points.into_iter().map(|point| (part, point)));
        fixture.disarm(part).await;
    }
    (passed, expected)
}

#[expect(clippy::disallowed_methods, reason = "a test's own switch")]
fn chosen() -> Option<String> {
    std::env::var("TERCET_CRASH_ONLY").ok()
}

fn is_wanted(journey: impl Debug, point: &str) -> bool {
    let journey = format!("{journey:?}");
    chosen().map_or_else(
        // A slice has all journeys of a point, because a later one stands in if the first does not come to it.
        || tercet_suite::is_in_slice(point) && sample::has((&journey, point), SAMPLE_RATIO),
        |only| {
            let mut only = only.split(',');
            only.any(|it| point.starts_with(it) || journey == it)
        },
    )
}
