//! The live shop beside a copy or a second installation.

use crate::bug::{Bug, It, Unit};

const DECISION: &str = "libs/service-kit/src/installation/decision.rs";

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a copy that started first never yields",
        file: DECISION,
        before: "self.is_working && !self.is_marked",
        after: "self.is_working",
        test: Unit(
            "installation::decision::tests::copy_and_new_databases_yield_whoever_starts_first",
        ),
    },
    Bug {
        name: "the live shop stays out beside a marked copy",
        file: DECISION,
        before: "!it.is_marked || self.yields(claim)",
        after: "!it.instance.is_empty()",
        test: Unit(
            "installation::decision::tests::copy_and_new_databases_yield_whoever_starts_first",
        ),
    },
    Bug {
        name: "the live shop waits for a slow Kafka",
        file: DECISION,
        before: "is_listed || seen.now >= ANSWER_TIMEOUT",
        after: "is_listed",
        test: Unit(
            "installation::decision::tests::missing_answer_holds_up_no_established_database",
        ),
    },
    Bug {
        name: "new databases publish before Kafka has answered",
        file: DECISION,
        before: "None => Decision::Wait(None)",
        after: "None => Decision::Work",
        test: Unit(
            "installation::decision::tests::only_installation_works_unless_its_topic_is_wrong",
        ),
    },
    Bug {
        name: "a killed instance refuses a real restore",
        file: DECISION,
        before: "other.last >= other.first + self.alive_after",
        after: "other.last >= other.first",
        test: Unit(
            "installation::decision::tests::only_installation_works_unless_its_topic_is_wrong",
        ),
    },
    Bug {
        name: "a snapshot that starts during the original's outage stays for good",
        file: DECISION,
        before: "answers.others.iter().any(|other| other.is_marked)",
        after: "false",
        test: Unit(
            "installation::decision::tests::unmarked_snapshot_leaves_when_the_first_one_has_its_database_again",
        ),
    },
    Bug {
        name: "stock is sold before a new server is checked",
        file: "services/inventory/src/store/reservations/reserve.rs",
        before: "!is_recovery && locked",
        after: "is_recovery && locked",
        test: Unit("tests::mark::database_that_may_be_outdated_reserves_and_expires_nothing"),
    },
    Bug {
        name: "a copy commits the offsets of its original",
        file: "libs/inbox/src/consumer/assignment.rs",
        before: " && !self.is_provisional.load(Ordering::Relaxed)",
        after: "",
        test: It("joining::provisional_member_leaves_every_message_to_the_original"),
    },
];
