//! Both sides of `WaitService`, which keeps a sleeping saga and a participant in another service in agreement.
//!
//! A sleeping saga does not repeat its command. So the orchestrator reports the steps that sagas have [abandoned], and
//! asks which waits have ended. That finds the decisions whose events do not arrive, as without a broker, and the calls
//! that a crash has interrupted after their time in a queue, or that are queued under a former name of this service.

use std::{sync::Arc, time::Duration};

use futures::future::{join, join_all};
use sqlx::PgPool;
use tercet_crash_point::durable;
use tercet_grpc_status::FieldViolations;
use tercet_protocol::{
    ERRORS,
    command::is_step,
    v1::{self as pb, wait_service_client::WaitServiceClient, wait_service_server::WaitService},
};
use tercet_saga::{CALL_QUEUED, TIME_IS_UP};
use tercet_saga_postgres::{
    BoxError, Engine,
    protocol::client::{DEADLINE, LIMIT},
};
use tercet_service_kit::{client::Peer, owned, server::unavailable, startup::Startup};
use tercet_statements::begin_for;
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};
use tonic::{Code, Request, Response, Status, metadata::MetadataValue};
use uuid::Uuid;

use crate::{
    abandoned,
    deployment::next_subject,
    participant::{
        Host,
        request::{orchestrator, set_orchestrator},
    },
    transport::Routes,
};
use tercet_participant::protocol::complete;

const PAGE: i32 = 500;
const PAUSE: Duration = Duration::from_secs(1);
/// For a participant without the RPC, whose next release may have it. And between questions if there is a broker.
const LONG_PAUSE: Duration = Duration::from_mins(1);
/// A pause between questions is this many times as long as they took, which bounds the load of many sleeping sagas.
const PAUSE_FACTOR: u32 = 30;
/// As `traceparent`, it keeps a report without steps out of the traces.
const NOT_SAMPLED: &str = "00-00000000000000000000000000000001-0000000000000001-00";

/// A page of live sagas, with the commands of those that wait for a decision or sleep in a queue. Another reason than `$3` stops a saga.
const LIVE: &str = "
    SELECT subject_id, id,
           CASE WHEN kind = ANY ($5) AND (coalesce(stuck_reason, $3) = $3 AND wait = 'ASLEEP' OR waiting_reason = $4) THEN command_id END
      FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING') AND subject_id >= $1 ORDER BY subject_id LIMIT $2";

/// The orchestrator's side. It uses neither `Peer::call` nor `Rounds`, because its errors must affect neither the
/// circuit breaker of the commands nor `/readyz`.
pub(crate) struct Waits {
    pool: PgPool,
    engine: Engine,
    routes: Arc<Routes>,
    has_broker: bool,
    /// Another orchestrator in this database may have another participant of the same name.
    kinds: Vec<&'static str>,
    /// Changes with each abandoned step. Those of other replicas are found after a pause.
    abandoned: watch::Sender<()>,
}

impl Waits {
    pub(crate) fn new(
        host: &Host,
        engine: &Engine,
        routes: Arc<Routes>,
        kinds: &[&'static str],
        abandoned: watch::Sender<()>,
    ) -> Self {
        Self {
            pool: host.pool.clone(),
            engine: engine.clone(),
            routes,
            has_broker: host.has_broker,
            kinds: kinds.to_vec(),
            abandoned,
        }
    }

    /// Also for a program without a step that may wait: its sagas may sleep since a release that had one.
    pub(crate) fn spawn(self, startup: &mut Startup) {
        let stop = startup.shutdown.intake();
        startup.tasks.intake("waits", async move {
            let each = self.routes.remote.iter().map(|(name, peer)| {
                join(
                    self.keep_reporting(name, peer),
                    self.keep_asking(name, Some(peer)),
                )
            });
            // A local participant's step may have been decided by another service, before or after a split.
            let all = join(join_all(each), self.keep_asking("local", None));
            stop.run_until_cancelled(all).await;
        });
    }

    async fn keep_reporting(&self, participant: &str, peer: &Peer) {
        let (mut changes, mut has_warned) = (self.abandoned.subscribe(), false);
        loop {
            let reported = self.report(participant, peer).await;
            let pause = match &reported {
                Ok(pause) => *pause,
                Err(error) if lacks_rpc(error) => LONG_PAUSE,
                Err(_) => PAUSE,
            };
            if let (Err(error), false) = (&reported, has_warned) {
                tracing::warn!(participant, %error, "cannot report abandoned steps, will retry");
            }
            has_warned = reported.is_err();
            let _ = timeout(pause, changes.changed()).await;
        }
    }

    /// Returns the time until the next report. Only a report that leaves none out has this service's name.
    async fn report(&self, participant: &str, peer: &Peer) -> Result<Duration, BoxError> {
        let rows =
            abandoned::untold(&self.pool, participant, self.routes.name, &self.kinds, PAGE).await?;
        let steps = rows.iter().map(|(saga_id, step)| {
            let (saga_id, step) = (saga_id.to_string(), step.clone());
            pb::AbandonedStep { saga_id, step }
        });
        let steps = steps.collect();
        let mut request = peer.request(pb::AbandonStepsRequest { steps }, DEADLINE);
        if i32::try_from(rows.len()) != Ok(PAGE) {
            set_orchestrator(request.metadata_mut(), self.routes.name);
        }
        if rows.is_empty() {
            let traceparent = MetadataValue::from_static(NOT_SAMPLED);
            request.metadata_mut().insert("traceparent", traceparent);
        }
        let mut client = WaitServiceClient::new(peer.channel());
        match timeout(LIMIT, client.abandon_steps(request))
            .await?
            .map_err(BoxError::from)
        {
            // The service is optional.
            Err(error) if rows.is_empty() && lacks_rpc(&error) => Ok(LONG_PAUSE),
            Err(error) => Err(error),
            Ok(_) if rows.is_empty() => Ok(PAUSE),
            Ok(_) => {
                abandoned::set_told(&self.pool, rows).await?;
                Ok(Duration::ZERO)
            }
        }
    }

    async fn keep_asking(&self, participant: &str, peer: Option<&Peer>) {
        let mut has_warned = false;
        loop {
            let (began, asked) = (Instant::now(), self.ask(peer).await);
            let is_rare = self.has_broker || peer.is_none() || asked.as_ref().is_err_and(lacks_rpc);
            let pause = if is_rare { LONG_PAUSE } else { PAUSE };
            if let (Err(error), false) = (&asked, has_warned) {
                tracing::warn!(participant, %error, "cannot check the sleeping sagas, will retry");
            }
            has_warned = asked.is_err();
            sleep((began.elapsed() * PAUSE_FACTOR).clamp(pause, pause * 10)).await;
        }
    }

    /// Makes each saga whose wait has ended repeat its command, because the ack has the outcome.
    async fn ask(&self, peer: Option<&Peer>) -> Result<(), BoxError> {
        let mut from = Some(Uuid::nil());
        while let Some(first) = from {
            let page = sqlx::query_as(LIVE)
                .bind(first)
                .bind(PAGE)
                .bind(TIME_IS_UP)
                .bind(CALL_QUEUED)
                .bind(&self.kinds);
            let page: Vec<(Uuid, Uuid, Option<String>)> = page.fetch_all(&self.pool).await?;
            from = (page.last()).and_then(|it| next_subject(it.0));
            let asleep = page.into_iter().filter_map(|it| Some((it.1, it.2?)));
            let (saga_ids, command_ids): (Vec<_>, Vec<_>) = asleep.unzip();
            let ended = match peer {
                _ if saga_ids.is_empty() => continue,
                None => ended(self.pool.clone(), self.routes.name, saga_ids, command_ids).await?,
                Some(peer) => {
                    let mut request =
                        peer.request(pb::GetEndedWaitsRequest { command_ids }, DEADLINE);
                    set_orchestrator(request.metadata_mut(), self.routes.name);
                    let mut client = WaitServiceClient::new(peer.channel());
                    timeout(LIMIT, client.get_ended_waits(request))
                        .await??
                        .into_inner()
                        .command_ids
                }
            };
            for command_id in ended {
                let saga_id = saga_of(&command_id).ok_or("it has named an invalid command")?;
                self.engine.ask_now(saga_id, &command_id).await?;
            }
        }
        Ok(())
    }
}

fn saga_of(command_id: &str) -> Option<Uuid> {
    let (saga_id, rest) = command_id.split_once(':')?;
    Uuid::try_parse(saga_id)
        .ok()
        .filter(|_| !rest.contains('\0'))
}

/// Those of the commands that have an outcome in this database, or for which nothing happens until they are repeated.
async fn ended(
    pool: PgPool,
    orchestrator: &str,
    saga_ids: Vec<Uuid>,
    command_ids: Vec<String>,
) -> Result<Vec<String>, BoxError> {
    // One lookup for each command, by OFFSET: a join may scan the guards of all finished sagas. Each uses the index, by
    // `begin_for`: the plan may be made while the table is small.
    let query = sqlx::query_scalar(
        "SELECT command_id FROM unnest($1::uuid[], $2::text[]) AS it (saga_id, command_id)
          WHERE EXISTS (
                SELECT FROM command_guards AS own WHERE saga_id = it.saga_id AND command_id = it.command_id AND (
                       outcome IS NOT NULL OR NOT (undone
                    OR EXISTS (SELECT FROM tercet_queued_calls WHERE (saga_id, step, orchestrator) = (own.saga_id, own.step, $3) OFFSET 0)
                    OR EXISTS (SELECT FROM waiting_commands WHERE (saga_id, step) = (own.saga_id, own.step) OFFSET 0)
                    OR EXISTS (SELECT FROM outside_calls WHERE (saga_id, step) = (own.saga_id, own.step) AND running_until > now() OFFSET 0)))
                OFFSET 0)",
    );
    let query = query
        .bind(saga_ids)
        .bind(command_ids)
        .bind(orchestrator.to_owned());
    let read = async move {
        let mut tx = begin_for(&pool, 1, Duration::ZERO).await?;
        query.fetch_all(&mut *tx).await
    };
    Ok(owned(read).await??)
}

/// With authentication, an older SDK denies the methods that it does not know.
fn lacks_rpc(error: &BoxError) -> bool {
    let code = error.downcast_ref().map(Status::code);
    matches!(code, Some(Code::Unimplemented | Code::PermissionDenied))
}

/// The participant's side.
pub(crate) struct Server {
    pub(crate) name: &'static str,
    pub(crate) pool: PgPool,
}

#[tonic::async_trait]
impl WaitService for Server {
    async fn abandon_steps(
        &self,
        call: Request<pb::AbandonStepsRequest>,
    ) -> Result<Response<pb::AbandonStepsResponse>, Status> {
        let steps = call.get_ref().steps.iter().map(|it| {
            match (Uuid::try_parse(&it.saga_id), is_step(&it.step)) {
                (Ok(saga_id), true) => Ok((saga_id, &*it.step)),
                _ => Err("each must have a saga's UUID and the name of a step"),
            }
        });
        let mut violations = FieldViolations::default();
        let steps = violations.take("steps", steps.collect::<Result<(Vec<_>, Vec<_>), _>>());
        let (saga_ids, steps) = complete(steps, violations)?;
        let store = async {
            if !steps.is_empty() {
                let insert = abandoned::store(&self.pool, &saga_ids, &steps, None);
                durable("abandoned.store", insert).await?;
            }
            match orchestrator(call.metadata()) {
                "" => Ok(()),
                name => abandoned::set_reported(&self.pool, self.name, name).await,
            }
        };
        store.await.map_err(|error| unavailable(ERRORS, &error))?;
        Ok(Response::new(pb::AbandonStepsResponse::default()))
    }

    async fn get_ended_waits(
        &self,
        call: Request<pb::GetEndedWaitsRequest>,
    ) -> Result<Response<pb::GetEndedWaitsResponse>, Status> {
        let (metadata, _, pb::GetEndedWaitsRequest { command_ids, .. }) = call.into_parts();
        let saga_ids: Option<Vec<_>> = command_ids.iter().map(|id| saga_of(id)).collect();
        let saga_ids = saga_ids.ok_or("each must be a command's id");
        let mut violations = FieldViolations::default();
        let saga_ids = complete(violations.take("command_ids", saga_ids), violations)?;
        let ended = ended(
            self.pool.clone(),
            orchestrator(&metadata),
            saga_ids,
            command_ids,
        )
        .await;
        let command_ids = ended.map_err(|error| unavailable(ERRORS, &*error))?;
        Ok(Response::new(pb::GetEndedWaitsResponse { command_ids }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn denied_call_may_mean_an_older_participant_and_an_outage_does_not() {
        let lacks = |code| lacks_rpc(&Status::new(code, "").into());
        assert!(lacks(Code::Unimplemented) && lacks(Code::PermissionDenied));
        assert!(!lacks(Code::Unavailable) && !lacks(Code::Unauthenticated));
    }
}
