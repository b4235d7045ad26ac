//! What a process may do on its topic and in its group. PURE.
//!
//! To stop the live shop would be worse than to miss a second one. So only a database that is new or has the mark is
//! ever refused, and only those wait for Kafka's answer.

use std::time::Duration;

use tercet_connect::kafka::Members;

use super::{Claim, TAKE_OVER};

/// How long a start, and the consumers of an established database, wait for Kafka's first answer.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// An installation that has left its group for less than this may only be restarting.
const GONE_AFTER: Duration = Duration::from_mins(5);

/// A reason names the other installation. There is none while it is not known that one exists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Decision {
    /// It publishes, and joins its groups.
    Work,
    /// It publishes, and stays out of its groups.
    StayOut(Option<String>),
    /// It does neither.
    Wait(Option<String>),
    /// It stops all work. This is final, or a copy would take over during the original's next restart.
    Refuse(String),
}

/// Kafka's answers to one round of questions.
#[derive(Debug, Clone)]
pub(super) struct Answers {
    /// The identities in the topic's last records.
    pub(super) publishers: Members,
    pub(super) members: Members,
    /// The members that work on other databases.
    pub(super) others: Vec<Other>,
}

#[derive(Debug, Clone)]
pub(super) struct Other {
    pub(super) instance: String,
    pub(super) is_marked: bool,
}

/// An instance on another database, and when it was listed without a break.
#[derive(Debug, Clone)]
struct Sighting {
    instance: String,
    first: Duration,
    last: Duration,
}

/// All that is known. Times count from the start of the process.
#[derive(Debug, Clone, Default)]
pub(super) struct Observations {
    pub(super) now: Duration,
    pub(super) is_marked: bool,
    /// The previous decision was [`Decision::Work`].
    pub(super) is_working: bool,
    /// Kafka lists a killed process for less than this.
    alive_after: Duration,
    /// The first list of them. Later ones would have this database's own events.
    publishers: Option<Vec<String>>,
    /// Their number, if the latest round has listed them.
    members: Option<usize>,
    /// Since when the cluster responds, but not with all lists.
    hidden_since: Option<Duration>,
    /// As of the latest list.
    other: Option<Sighting>,
    /// The latest one that has outlasted `alive_after`.
    live_other: Option<Sighting>,
    /// When that one was last listed, or one that yields.
    other_seen_at: Option<Duration>,
}

pub(super) fn decide(claim: &Claim, seen: &Observations) -> Decision {
    if seen.is_settled() {
        return Decision::Work;
    }
    let reason = |other: &Sighting| group_refusal(claim, &other.instance);
    let is_listed = claim.group.is_none() || seen.members.is_some();
    let recent = |other: &&Sighting| seen.now < other.last + GONE_AFTER;
    if !seen.yields(claim) {
        // Neither has the mark, so the first one keeps the group, also while it restarts.
        let is_vacant = !seen.is_working && seen.members.is_none_or(|count| count == 0);
        let restarting = seen.live_other.as_ref().filter(|_| is_vacant);
        return match seen.other.as_ref().or(restarting).filter(recent) {
            // After a failover, its own killed predecessor is listed for some seconds. That is no alarm.
            Some(other) => Decision::StayOut(seen.live_other.is_some().then(|| reason(other))),
            None if is_listed || seen.now >= ANSWER_TIMEOUT => Decision::Work,
            None => Decision::StayOut(None),
        };
    }
    if !seen.is_established(claim) {
        // Its pending events name the original's topic, whatever the prefix is now.
        if let Some(used) = claim.former_topic.as_ref().filter(|_| seen.is_marked) {
            return Decision::Refuse(format!(
                "this database is a copy that published to {used}; run tercet detach, or set TOPIC_PREFIX back"
            ));
        }
        if seen.publishers.as_ref().is_some_and(|it| !it.is_empty()) {
            return Decision::Refuse(topic_refusal(&claim.topic));
        }
    }
    let is_answered = is_listed && !seen.needs_publishers(claim);
    // While one broker is down, a real restore must still get to work.
    let stays_hidden = seen
        .hidden_since
        .is_some_and(|since| seen.now >= since + seen.alive_after);
    match seen.other.as_ref().filter(recent) {
        Some(other) if seen.is_alive(other) => Decision::Refuse(reason(other)),
        Some(other) => Decision::Wait(Some(reason(other))),
        None if seen.is_working || is_answered || stays_hidden => Decision::Work,
        None => Decision::Wait(None),
    }
}

impl Observations {
    pub(super) fn new(alive_after: Duration) -> Self {
        Self {
            alive_after,
            ..Self::default()
        }
    }

    /// Returns whether no answer of Kafka can end its work. One that has joined beside another installation, because
    /// that had lost its database, must leave when it returns.
    pub(super) fn is_settled(&self) -> bool {
        let is_gone = |last: Duration| self.now >= last + GONE_AFTER;
        self.is_working && !self.is_marked && self.other_seen_at.is_none_or(is_gone)
    }

    pub(super) fn needs_publishers(&self, claim: &Claim) -> bool {
        !claim.is_established && !claim.skips_topic && self.publishers.is_none()
    }

    pub(super) fn record(&mut self, claim: &Claim, answers: &Answers) {
        let now = self.now;
        let is_hidden = [&answers.publishers, &answers.members].contains(&&Members::Hidden);
        self.hidden_since = is_hidden.then(|| self.hidden_since.unwrap_or(now));
        if self.needs_publishers(claim) {
            self.publishers = listed(&answers.publishers).map(<[_]>::to_vec);
        }
        // An outage is a break, because a broker that restarts gives dead members a new session.
        let unbroken = self.other.as_ref().filter(|_| self.members.is_some());
        let first = unbroken.map_or(now, |it| it.first);
        self.members = listed(&answers.members).map(<[_]>::len);
        if self.members.is_none() {
            return;
        }
        // A marked one leaves when it sees the established one in the group.
        let mut others = answers.others.iter();
        let other = others.find(|it| !it.is_marked || self.yields(claim));
        self.other = other.map(|it| Sighting {
            instance: it.instance.clone(),
            first,
            last: now,
        });
        if self.other.as_ref().is_some_and(|it| self.is_alive(it)) {
            self.live_other.clone_from(&self.other);
        } else if let Some(first) = &mut self.live_other
            && !answers.others.is_empty()
        {
            first.last = now;
        }
        let is_live = |other: &Sighting| other.last == now;
        if self.live_other.as_ref().is_some_and(is_live)
            || answers.others.iter().any(|other| other.is_marked)
        {
            self.other_seen_at = Some(now);
        }
    }

    /// The outbox of an idle service may be purged.
    fn is_established(&self, claim: &Claim) -> bool {
        claim.is_established
            || self
                .publishers
                .iter()
                .flatten()
                .any(|it| *it == claim.identity)
    }

    fn yields(&self, claim: &Claim) -> bool {
        self.is_marked || !self.is_established(claim)
    }

    fn is_alive(&self, other: &Sighting) -> bool {
        other.last >= other.first + self.alive_after
    }
}

fn listed(answer: &Members) -> Option<&[String]> {
    match answer {
        Members::Listed(ids) => Some(ids),
        Members::Embedded => Some(&[]),
        _ => None,
    }
}

pub(crate) fn topic_refusal(topic: &str) -> String {
    format!(
        "the topic {topic} has events of another installation. Set another TOPIC_PREFIX, and create its topics. If \
         that installation is gone for good, set {TAKE_OVER}=true. If this database was detached by mistake, do \
         neither: stop its service, and run tercet detach --undo"
    )
}

fn group_refusal(claim: &Claim, instance: &str) -> String {
    format!(
        "another installation uses the group {}: {instance} runs on another database. Set another TOPIC_PREFIX for \
         the newer one, and create its topics; on a copy, run tercet detach. If this database replaces that one, stop \
         that instance and restart this one",
        claim.group.as_deref().unwrap_or_default()
    )
}

#[cfg(test)]
mod tests;
