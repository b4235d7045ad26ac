//! The facts that a service's database has about its installation: read at the start, and kept up to date.

use std::time::Duration;

use sqlx::PgPool;
use tercet_crash_point::durable;
use tercet_model::{
    installation::{HEADER, Installation, MARK_CHECK},
    outbox::used_topic,
};
use tercet_service_kit::{
    admin_http::Readiness,
    installation::{Claim, Membership, has_published, takes_over_topics},
    startup::Startup,
    work::Rounds,
};
use tokio::{sync::watch, time::sleep};

use crate::lost_events::{CRASH_POINT, Error, LostEvents, Progress};

const READ_EVERY: Duration = Duration::from_secs(1);
const MARKED: &str =
    "the database was restored, moved or copied; see tercet explain DatabaseMarked";

/// What a service's consumers must follow.
#[derive(Debug, Clone)]
pub struct Standing {
    /// How they take part in their groups.
    pub membership: watch::Receiver<Membership>,
    /// Whether the database has the mark, or is still being compared with its topic.
    pub may_be_a_copy: watch::Receiver<bool>,
}

/// Opens the installation, and refuses the service beside another one. Call it before any worker starts. `claim` gets
/// the database's identity, and `pause` is as for [`Installation::pause_if_restored`]. `None` at the shutdown, which a
/// refused service waits for.
pub async fn enter(
    startup: &mut Startup,
    pool: &PgPool,
    pause: &'static str,
    claim: impl FnOnce(String) -> Claim,
) -> Option<(Installation, Standing)> {
    let installation = open(startup, pool, Some(pause)).await?;
    let mut claim = claim(installation.id.to_string());
    let topic = claim.topic.clone();
    let read = || async {
        let stored = sqlx::query_scalar("SELECT topic = $1 IS TRUE FROM installation");
        let is_stored: bool = stored.bind(&topic).fetch_one(pool).await?;
        let used = used_topic(&mut *pool.acquire().await?, &topic).await?;
        Ok::<_, sqlx::Error>((is_stored, used.filter(|it| *it != topic)))
    };
    (claim.is_established, claim.former_topic) = startup.retry(read, |_| true).await.ok()??;
    let (kafka, identity) = (startup.security.kafka.clone(), installation.id.to_string());
    let mut upkeep = Upkeep {
        lost_events: LostEvents::new(kafka, (&claim.brokers, &topic), identity, pause),
        may_be_a_copy: watch::Sender::new(true),
        pool: pool.clone(),
        pause,
        unstored_topic: (!claim.is_established).then(|| topic.clone()),
        is_marked: watch::Sender::new(false),
        readiness: startup.readiness(),
    };
    let begun = startup.shutdown.begun();
    begun.run_until_cancelled(upkeep.check_server()).await?;
    claim.is_marked = upkeep.is_marked.subscribe();
    let may_be_a_copy = upkeep.may_be_a_copy.subscribe();

    let entered = startup.enter(pool, claim).await?;
    let membership = or_refuse(startup, pool, entered).await?;
    if takes_over_topics() == Ok(true) {
        let topic = membership.borrow().may_join.then_some(topic.as_str());
        let store = || store_topic(pool, topic, true);
        startup.retry(store, |_| true).await.ok()??;
    }
    let intake = startup.shutdown.intake();
    startup.tasks.intake(MARK_CHECK, async move {
        intake.run_until_cancelled(upkeep.run()).await;
    });
    let standing = Standing {
        membership,
        may_be_a_copy,
    };
    Some((installation, standing))
}

/// Waits until the identity can be read, and adds it to the service's events.
pub(crate) async fn open(
    startup: &mut Startup,
    pool: &PgPool,
    pause: Option<&'static str>,
) -> Option<Installation> {
    let open = || async {
        let installation = Installation::open(&mut *pool.acquire().await?).await?;
        if let Some(pause) = pause {
            pause_work(pool, pause).await?;
        }
        Ok::<_, sqlx::Error>(installation)
    };
    let installation = startup.retry(open, |_| true).await.ok()??;
    startup.add_event_header(HEADER, installation.id.to_string());
    Some(installation)
}

async fn pause_work(pool: &PgPool, pause: &'static str) -> sqlx::Result<()> {
    let mut tx = pool.begin().await?;
    Installation::pause_if_restored(&mut tx, pause).await?;
    durable(CRASH_POINT, tx.commit()).await
}

async fn store_topic(pool: &PgPool, topic: Option<&str>, takes_over: bool) -> sqlx::Result<()> {
    let update = sqlx::query(
        "UPDATE installation SET topic = coalesce($1, topic), took_over_at = CASE WHEN $2 THEN now() ELSE took_over_at END",
    );
    let update = update.bind(topic).bind(takes_over);
    durable("installation.topic", update.execute(pool))
        .await
        .map(drop)
}

/// A mark can appear under a running service, when its database's address is switched, and `tercet recover` removes it.
struct Upkeep {
    pool: PgPool,
    pause: &'static str,
    unstored_topic: Option<String>,
    lost_events: LostEvents,
    may_be_a_copy: watch::Sender<bool>,
    is_marked: watch::Sender<bool>,
    readiness: Readiness,
}

impl Upkeep {
    /// So an outdated database has its mark before the service joins a group or takes a call.
    async fn check_server(&mut self) {
        loop {
            let reason = match self.round().await {
                Ok(Progress::Comparing | Progress::Ended) => return,
                Ok(Progress::Unchecked) => "Kafka has not answered yet".to_owned(),
                Err(error) => error.to_string(),
            };
            let reason = format!("starting: comparing the database with its topic: {reason}");
            self.readiness.set("grpc", Err(reason));
            sleep(READ_EVERY).await;
        }
    }

    async fn run(mut self) {
        let mut rounds = Rounds::new("mark-watch", READ_EVERY);
        loop {
            rounds.run(self.round()).await;
        }
    }

    async fn round(&mut self) -> Result<Progress, Error> {
        let progress = self.lost_events.round(&self.pool).await;
        let installation = Installation::read(&mut *self.pool.acquire().await?).await?;
        self.show_mark(installation.is_restored);
        let is_compared = matches!(progress, Ok(Progress::Ended));
        self.may_be_a_copy
            .send_replace(installation.is_restored || !is_compared);
        if installation.is_unnoticed {
            pause_work(&self.pool, self.pause).await?;
        }
        if let Some(topic) = &self.unstored_topic
            && has_published(&self.pool, topic).await?
        {
            store_topic(&self.pool, Some(topic), false).await?;
            self.unstored_topic = None;
        }
        progress
    }

    fn show_mark(&self, is_marked: bool) {
        if self.is_marked.send_replace(is_marked) != is_marked {
            let state = if is_marked {
                Err(MARKED.to_owned())
            } else {
                Ok(())
            };
            self.readiness.set_optional(MARK_CHECK, state);
        }
    }
}

pub(crate) async fn or_refuse<T>(
    startup: &mut Startup,
    pool: &PgPool,
    result: Result<T, String>,
) -> Option<T> {
    match result {
        Ok(value) => Some(value),
        Err(reason) => {
            startup.refuse(pool, reason).await;
            None
        }
    }
}
