//! Observes the database and Kafka, and passes each decision to the relay, the consumers and `/readyz`.

use std::{sync::mpsc, time::Duration};

use futures::{FutureExt as _, future::BoxFuture};
use sqlx::PgPool;
use tercet_connect::kafka::{KafkaSettings, Members, Membership, Place, Verdict};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use super::{
    CHECK, Claim,
    decision::{Answers, Decision, Observations, Other, decide},
};
use crate::{admin_http::Readiness, database::is_transient, startup::Startup};

const OBSERVE_EVERY: Duration = Duration::from_secs(1);
const LOCATION_TIMEOUT: Duration = Duration::from_secs(5);
/// An instance without its database for this long may be left over from a failover. It then states that it yields, so
/// that its successor joins. A copy still sees it.
const DATABASE_LOST_AFTER: Duration = Duration::from_secs(10);
/// It changes with the location, and costs less to read.
const SERVER: &str = "SELECT current_database() || extract(epoch FROM pg_postmaster_start_time())";

pub(crate) struct Signals {
    pub(crate) membership: watch::Receiver<Membership>,
    pub(super) decision: watch::Receiver<Decision>,
    /// The first round has ended, or the start does not depend on it.
    pub(super) has_asked: watch::Receiver<bool>,
}

pub(super) struct Watcher {
    claim: Claim,
    pool: PgPool,
    kafka: KafkaSettings,
    readiness: Readiness,
    began: Instant,
    database_worked_at: Instant,
    seen: Observations,
    /// `None` without a group.
    location: Option<Place>,
    server: String,
    idle_member: Option<mpsc::Sender<()>>,
    membership: watch::Sender<Membership>,
    decision: watch::Sender<Decision>,
    has_asked: watch::Sender<bool>,
}

impl Watcher {
    /// `None` if the shutdown began first.
    pub(super) async fn new(
        startup: &mut Startup,
        pool: &PgPool,
        mut claim: Claim,
    ) -> Option<Self> {
        let mut location = None;
        if claim.group.is_some() {
            let read = || async { Place::read(&mut *pool.acquire().await?).await };
            match startup.retry(read, is_transient).boxed().await {
                Ok(read) => location = Some(read?),
                Err(error) => {
                    tracing::warn!(%error, "cannot identify the database: a second installation is not detected");
                    claim.group = None;
                }
            }
        }
        let kafka = startup.security.kafka.clone();
        Some(Self {
            claim,
            pool: pool.clone(),
            readiness: startup.readiness(),
            began: Instant::now(),
            database_worked_at: Instant::now(),
            // A rebalance can renew a dead member's session once.
            seen: Observations::new(2 * kafka.dead_member_gone()),
            kafka,
            location,
            server: String::new(),
            idle_member: None,
            membership: watch::Sender::default(),
            decision: watch::Sender::new(Decision::Wait(None)),
            has_asked: watch::Sender::new(false),
        })
    }

    pub(super) fn signals(&self) -> Signals {
        Signals {
            membership: self.membership.subscribe(),
            decision: self.decision.subscribe(),
            has_asked: self.has_asked.subscribe(),
        }
    }

    /// Ends only with the reason of a refusal. A round may take half a minute, so it decides in between too.
    pub(super) async fn run(mut self) -> String {
        let mut round = self.ask_kafka();
        loop {
            if let Decision::Refuse(reason) = &*self.decision.borrow() {
                return reason.clone();
            }
            let answers = if let Some(round) = &mut round {
                timeout(OBSERVE_EVERY, round).await.ok()
            } else {
                sleep(OBSERVE_EVERY).await;
                round = self.ask_kafka();
                None
            };
            // After the list, because its members may have followed a change of the location already.
            let read = timeout(LOCATION_TIMEOUT, self.read_location(answers.is_some())).await;
            let has_ended = answers.is_some();
            if let Some((publishers, members)) = answers {
                round = None;
                let members = if matches!(read, Ok(Ok(()))) {
                    members
                } else {
                    Members::Unreachable
                };
                self.record(publishers, members);
            }
            self.apply();
            self.has_asked.send_modify(|it| *it |= has_ended);
        }
    }

    /// The topic's last publishers and the group's members. `None` if neither can change the decision.
    fn ask_kafka(&self) -> Option<BoxFuture<'static, (Members, Members)>> {
        if self.seen.is_settled() {
            return None;
        }
        let (kafka, claim) = (self.kafka.clone(), self.claim.clone());
        let needs_publishers = self.seen.needs_publishers(&claim);
        let round = async move {
            let publishers = async {
                if !needs_publishers {
                    return Members::Listed(Vec::new());
                }
                kafka.last_publishers(&claim.brokers, &claim.topic).await
            };
            let members = async {
                match &claim.group {
                    Some(group) => kafka.members(&claim.brokers, group).await,
                    None => Members::Listed(Vec::new()),
                }
            };
            tokio::join!(publishers, members)
        };
        Some(round.boxed())
    }

    async fn read_location(&mut self, needs_sessions: bool) -> sqlx::Result<()> {
        let Some(location) = &mut self.location else {
            return Ok(());
        };
        let mut connection = self.pool.acquire().await?;
        let server: String = sqlx::query_scalar(SERVER)
            .fetch_one(&mut *connection)
            .await?;
        if needs_sessions || server != self.server {
            *location = Place::read(&mut connection).await?;
            self.server = server;
        }
        Ok(())
    }

    fn record(&mut self, publishers: Members, members: Members) {
        let mut others = Vec::new();
        if let (Members::Listed(ids), Some(location)) = (&members, &self.location) {
            for id in ids {
                let verdict = location.judge(
                    std::slice::from_ref(id),
                    &self.claim.instance,
                    self.seen.is_marked,
                );
                if let Verdict::Rival(instance) = verdict {
                    let is_marked = Place::is_marked(id);
                    others.push(Other {
                        instance,
                        is_marked,
                    });
                }
            }
        }
        self.claim.needs_idle_member &= members != Members::Embedded;
        self.seen.now = self.began.elapsed();
        self.seen.record(
            &self.claim,
            &Answers {
                publishers,
                members,
                others,
            },
        );
    }

    pub(super) fn apply(&mut self) {
        self.seen.now = self.began.elapsed();
        self.seen.is_marked = *self.claim.is_marked.borrow();
        let decision = decide(&self.claim, &self.seen);
        self.seen.is_working = decision == Decision::Work;
        self.claim.is_established |= self.seen.is_working;
        self.set_membership();
        // Before the decision, so that it cannot replace the required check of `Startup::refuse`.
        let reason = |decision: &Decision| match decision {
            Decision::Work => None,
            Decision::StayOut(reason) | Decision::Wait(reason) => reason.clone(),
            Decision::Refuse(reason) => Some(reason.clone()),
        };
        if reason(&decision) != reason(&self.decision.borrow()) {
            self.readiness
                .set_optional(CHECK, reason(&decision).map_or(Ok(()), Err));
        }
        let is_decided = decision != Decision::Wait(None);
        self.decision.send_replace(decision);
        self.has_asked.send_modify(|it| *it |= is_decided);
    }

    fn set_membership(&mut self) {
        let Claim {
            brokers,
            instance,
            topic,
            group,
            ..
        } = &self.claim;
        let mut membership = Membership::default();
        if let Some(location) = &self.location {
            // Not this task's own reads, which also fail while the pool is busy.
            if !self
                .readiness
                .failed_checks()
                .iter()
                .any(|it| it.starts_with("database:"))
            {
                self.database_worked_at = Instant::now();
            }
            let is_lost = self.database_worked_at.elapsed() > DATABASE_LOST_AFTER;
            membership = location.membership(instance, self.seen.is_marked || is_lost);
            membership.is_provisional = self.seen.is_marked;
        } else {
            membership.client_id.clone_from(instance);
            membership.instance_id.clone_from(instance);
        }
        membership.may_join = self.seen.is_working;
        if membership != *self.membership.borrow() {
            let group = group
                .as_ref()
                .filter(|_| self.claim.needs_idle_member && membership.may_join);
            self.idle_member = group.map(|it| {
                self.kafka
                    .stay_in_group(brokers, it, topic, &membership.client_id)
            });
            self.membership.send_replace(membership);
        }
    }
}
