//! Who may use the topics: each case, in each order of starts, with each kind of Kafka.

use super::*;

const ALIVE_AFTER: u64 = 24;
/// A round's seconds, and when Kafka answers for the first time after a process has started.
const KAFKAS: [(u64, u64); 3] = [(1, 0), (18, 0), (1, 100)];
const FAST: (u64, u64) = KAFKAS[0];

#[derive(Clone)]
struct Process {
    claim: Claim,
    seen: Observations,
    /// Each change of the decision, with its second.
    history: Vec<(u64, &'static str)>,
}

impl Process {
    fn new(identity: &str, is_established: bool, is_marked: bool) -> Self {
        let mut claim = Claim::new("", "", identity.to_owned(), "topic".to_owned());
        claim.group = Some("group".to_owned());
        claim.is_established = is_established;
        let mut seen = Observations::new(Duration::from_secs(ALIVE_AFTER));
        seen.is_marked = is_marked;
        Self {
            claim,
            seen,
            history: Vec::new(),
        }
    }

    fn with(mut self, change: impl FnOnce(&mut Claim)) -> Self {
        change(&mut self.claim);
        self
    }

    /// Runs for some seconds, in which Kafka has these answers.
    fn run(
        &mut self,
        seconds: u64,
        (round, back_at): (u64, u64),
        answers: &Answers,
    ) -> &'static str {
        for _ in 0..seconds {
            if self.state() == "refuse" {
                break;
            }
            self.seen.now += Duration::from_secs(1);
            let now = self.seen.now.as_secs();
            if now < back_at {
                self.seen
                    .record(&self.claim, &failing(Members::Unreachable));
            } else if now.is_multiple_of(round) && !self.seen.is_settled() {
                self.seen.record(&self.claim, answers);
            }
            let state = match decide(&self.claim, &self.seen) {
                Decision::Work => "work",
                Decision::StayOut(_) => "stay out",
                Decision::Wait(_) => "wait",
                Decision::Refuse(_) => "refuse",
            };
            self.seen.is_working = state == "work";
            if state != self.state() {
                self.history.push((now, state));
            }
        }
        self.state()
    }

    fn state(&self) -> &'static str {
        self.history.last().map_or("", |it| it.1)
    }

    fn was(&self, state: &str) -> bool {
        self.history.iter().any(|it| it.1 == state)
    }

    /// What Kafka shows of it to a process on another database.
    fn shown(&self, topic: &[&str]) -> Answers {
        answers(topic, self.seen.is_working.then_some(self.seen.is_marked))
    }
}

fn live() -> Process {
    Process::new("shop", true, false)
}

fn marked() -> Process {
    Process::new("shop", true, true)
}

fn new() -> Process {
    Process::new("new", false, false)
}

/// `other`: whether the member on another database has the mark.
fn answers(topic: &[&str], other: Option<bool>) -> Answers {
    let other = other.map(|is_marked| Other {
        instance: "other".to_owned(),
        is_marked,
    });
    Answers {
        publishers: Members::Listed(topic.iter().map(ToString::to_string).collect()),
        members: Members::Listed(other.iter().map(|it| it.instance.clone()).collect()),
        others: Vec::from_iter(other),
    }
}

fn failing(answer: Members) -> Answers {
    Answers {
        publishers: answer.clone(),
        members: answer,
        others: Vec::new(),
    }
}

#[test]
fn only_installation_works_unless_its_topic_is_wrong() {
    let renamed = |is_marked| {
        Process::new("shop", false, is_marked).with(|it| it.former_topic = Some("old".to_owned()))
    };
    for (case, process, topic, expected) in [
        ("restore", marked(), &["shop"][..], "work"),
        ("failover, move", live(), &["shop"], "work"),
        ("stray events", live(), &["stranger"], "work"),
        (
            "purged outbox",
            Process::new("shop", false, false),
            &["shop", "stranger"],
            "work",
        ),
        ("first start", new(), &[], "work"),
        ("new volumes", new(), &["shop"], "refuse"),
        (
            "take-over",
            new().with(|it| it.skips_topic = true),
            &["shop"],
            "work",
        ),
        ("new prefix", renamed(false), &[], "work"),
        ("copy, new prefix", renamed(true), &[], "refuse"),
    ] {
        for (kafka, killed_for) in KAFKAS
            .into_iter()
            .flat_map(|it| [(it, 0), (it, ALIVE_AFTER - 1)])
        {
            let mut process = process.clone();
            process.run(kafka.1 + killed_for, kafka, &answers(topic, Some(false)));
            let state = process.run(20, kafka, &answers(topic, None));
            assert_eq!(state, expected, "{case} {kafka:?}: {:?}", process.history);
            assert_eq!(process.was("work"), expected == "work", "{case} {kafka:?}");
        }
    }
}

#[test]
fn copy_and_new_databases_yield_whoever_starts_first() {
    for (case, other) in [("copy, marked snapshot", marked()), ("new volumes", new())] {
        for (kafka, is_live_first) in KAFKAS.into_iter().flat_map(|it| [(it, true), (it, false)]) {
            let (mut live, mut other) = (live(), other.clone());
            let first = if is_live_first { &mut live } else { &mut other };
            first.run(200, kafka, &answers(&["shop"], None));
            for _ in 0..200 {
                live.run(1, kafka, &other.shown(&["shop"]));
                other.run(1, kafka, &live.shown(&["shop"]));
            }
            let what = format!("{case} {kafka:?}: {:?} {:?}", live.history, other.history);
            assert!(
                matches!(live.history.last(), Some((..=10, "work"))),
                "{what}"
            );
            assert!(!live.was("wait"), "{what}");
            assert_eq!(other.state(), "refuse", "{what}");
            assert_eq!(
                other.was("work"),
                other.seen.is_marked && !is_live_first,
                "{what}"
            );
        }
    }
}

#[test]
fn marked_database_leaves_at_the_first_sight_of_another() {
    for is_other_marked in [false, true] {
        let mut copy = marked();
        assert_eq!(copy.run(1, FAST, &answers(&[], None)), "work");
        assert_eq!(copy.run(1000, FAST, &failing(Members::Unreachable)), "work");
        assert_eq!(
            copy.run(1, FAST, &answers(&[], Some(is_other_marked))),
            "wait"
        );
    }
}

#[test]
fn switch_under_a_running_process_needs_no_restart() {
    for kafka in KAFKAS {
        let mut process = live();
        process.run(200, kafka, &answers(&["shop"], None));
        // Its peers follow a little later.
        process.seen.is_marked = true;
        process.run(ALIVE_AFTER - 1, kafka, &answers(&["shop"], Some(false)));
        assert_eq!(process.run(20, kafka, &answers(&["shop"], None)), "work");
        process.seen.is_marked = false;
        assert_eq!(
            process.run(200, kafka, &answers(&["shop"], Some(false))),
            "work"
        );
    }
}

#[test]
fn unmarked_snapshot_stays_out_while_the_first_one_restarts() {
    let mut second = live();
    second.run(ALIVE_AFTER, FAST, &answers(&[], Some(false)));
    assert_eq!(decide(&second.claim, &second.seen), Decision::StayOut(None));
    second.run(1000, FAST, &answers(&[], Some(false)));
    let mut with_peer = second.clone();
    second.run(299, FAST, &answers(&[], None));
    assert_eq!(second.history, [(1, "stay out")]);
    assert_eq!(second.run(1, FAST, &answers(&[], None)), "work");

    let mut ours = answers(&[], Some(false));
    ours.others.clear();
    assert_eq!(with_peer.run(1, FAST, &ours), "work");
}

#[test]
fn unmarked_snapshot_leaves_when_the_first_one_has_its_database_again() {
    let (works, has_lost_its_database) = (answers(&[], Some(false)), answers(&[], Some(true)));
    let mut second = live();
    assert_eq!(second.run(100, FAST, &works), "stay out");
    assert_eq!(second.run(1000, FAST, &has_lost_its_database), "work");
    assert_eq!(second.run(5, FAST, &failing(Members::Unreachable)), "work");
    let mut after_a_failover = second.clone();
    assert_eq!(second.run(1, FAST, &works), "stay out");
    let decision = decide(&second.claim, &second.seen);
    assert!(matches!(decision, Decision::StayOut(Some(_))));

    let mut started_meanwhile = live();
    assert_eq!(
        started_meanwhile.run(1000, FAST, &has_lost_its_database),
        "work"
    );
    assert_eq!(started_meanwhile.run(1, FAST, &works), "stay out");
    after_a_failover.run(300, FAST, &answers(&[], None));
    assert_eq!(after_a_failover.run(100, FAST, &works), "work");
}

#[test]
fn missing_answer_holds_up_no_established_database() {
    for answer in [Members::Unreachable, Members::Hidden] {
        assert_eq!(live().run(10, FAST, &failing(answer)), "work");
    }
    for mut process in [new(), marked()] {
        assert_eq!(
            process.run(1000, FAST, &failing(Members::Unreachable)),
            "wait"
        );
        assert_eq!(
            process.run(ALIVE_AFTER, FAST, &failing(Members::Hidden)),
            "wait"
        );
        assert_eq!(process.run(1, FAST, &failing(Members::Hidden)), "work");
    }
}

#[test]
fn outage_does_not_prove_that_a_member_is_alive() {
    for answer in [Members::Unreachable, Members::Hidden] {
        let (mut process, other) = (marked(), answers(&[], Some(false)));
        process.run(1, FAST, &other);
        process.run(100, FAST, &failing(answer));
        process.run(ALIVE_AFTER, FAST, &other);
        assert_eq!(process.history, [(1, "wait")]);
        assert_eq!(process.run(1, FAST, &other), "refuse");
    }
}
