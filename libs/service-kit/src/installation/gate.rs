//! Decides from successive lists of a group's members whether a process may join. PURE.

use std::{mem, time::Duration};

use tokio::time::Instant;

/// The result of one attempt to list the members. A rival is an instance that runs on another database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Seen {
    NoKafka,
    NoDatabase,
    /// Kafka answers, but not with the list.
    Hidden,
    NoRival,
    Rival(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum State {
    Unanswered,
    NoKafka,
    /// It may be a killed process, which Kafka lists until its session expires.
    Rival(String),
    Admitted,
    /// Final, or a copy would take over during the original's next restart.
    Refused(String),
}

pub(super) struct Gate {
    /// `None`: never.
    refuse_after: Option<Duration>,
    state: State,
    was_hidden: bool,
    rival_since: Option<Instant>,
}

impl Gate {
    pub(super) fn new(refuse_after: Option<Duration>) -> Self {
        Self {
            refuse_after,
            state: State::Unanswered,
            was_hidden: false,
            rival_since: None,
        }
    }

    pub(super) fn next(&mut self, seen: Seen, now: Instant) -> State {
        let was_hidden = mem::replace(&mut self.was_hidden, seen == Seen::Hidden);
        // An outage resets the time, because a broker that restarts gives dead members a new session.
        let since = self.rival_since.take().unwrap_or(now);
        let is_late = self.refuse_after.is_some_and(|it| now - since >= it);
        let had_rival = matches!(self.state, State::Rival(_));
        self.state = match seen {
            Seen::Rival(rival) if is_late => State::Refused(rival),
            Seen::Rival(rival) => {
                self.rival_since = Some(since);
                State::Rival(rival)
            }
            Seen::NoRival => State::Admitted,
            Seen::Hidden if was_hidden && !had_rival => State::Admitted,
            Seen::NoKafka if !had_rival => State::NoKafka,
            _ => self.state.clone(),
        };
        self.state.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Duration, Gate, Instant,
        Seen::{self, Hidden, NoDatabase, NoKafka, NoRival},
        State,
    };

    const RIVAL: Seen = Seen::Rival(String::new());
    const WAITS: State = State::Rival(String::new());

    /// One attempt each second. Only the last one may decide.
    fn after(refuse_after: Option<u64>, attempts: &[Seen]) -> State {
        let mut gate = Gate::new(refuse_after.map(Duration::from_secs));
        let mut now = Instant::now();
        for seen in attempts {
            assert!(!matches!(gate.state, State::Admitted | State::Refused(_)));
            now += Duration::from_secs(1);
            gate.next(seen.clone(), now);
        }
        gate.state
    }

    #[test]
    fn only_a_rival_that_outlasts_its_session_refuses() {
        assert_eq!(after(Some(2), &[RIVAL, RIVAL, NoRival]), State::Admitted);
        assert_eq!(after(Some(2), &[RIVAL; 3]), State::Refused(String::new()));
    }

    #[test]
    fn established_service_joins_when_the_rival_has_left() {
        let mut attempts = vec![RIVAL; 1000];
        attempts.push(NoRival);
        assert_eq!(after(None, &attempts), State::Admitted);
    }

    #[test]
    fn outage_after_a_rival_neither_admits_nor_refuses() {
        for outage in [NoKafka, NoDatabase, Hidden] {
            let attempts = [RIVAL, outage.clone(), outage, RIVAL];
            assert_eq!(after(Some(2), &attempts[..3]), WAITS);
            assert_eq!(after(Some(2), &attempts), WAITS);
        }
    }

    #[test]
    fn hidden_members_admit_and_missing_kafka_does_not() {
        assert_eq!(after(Some(2), &[Hidden, Hidden]), State::Admitted);
        assert_eq!(after(Some(2), &[Hidden, NoKafka, Hidden]), State::NoKafka);
        assert_eq!(after(Some(2), &[NoKafka, NoKafka]), State::NoKafka);
    }
}
