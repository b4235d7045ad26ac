//! Steps that their sagas have left without an outcome or an undo, as after an operator's skip.
//!
//! Such a command may still wait, and would take a decision that no saga reads. So the saga's transaction stores a row,
//! and a task copies it to a participant that is another service. The saga does not wait for that, because operators
//! must be able to close sagas whose participant is gone.

use std::time::Duration;

use futures::future::join_all;
use sqlx::{PgConnection, PgPool};
use tercet_grpc_status::FieldViolations;
use tercet_protocol::{
    ERRORS,
    command::is_step,
    current::v1::{
        self as pb, wait_service_client::WaitServiceClient, wait_service_server::WaitService,
    },
    message,
};
use tercet_saga_postgres::BoxError;
use tercet_service_kit::{client::Peer, server::unavailable, startup::Startup};
use tokio::{sync::watch, time::timeout};
use tonic::{Code, Request, Response, Status};
use uuid::Uuid;

use crate::{
    protocol::{
        client::{DEADLINE, LIMIT},
        server::complete,
    },
    transport::Routes,
};

const STEPS_MAX: i32 = 500;
/// For the rows of a replica that has crashed, and after an error.
const PAUSE: Duration = Duration::from_secs(1);
/// For a participant without the RPC. Its next release may have it.
const LONG_PAUSE: Duration = Duration::from_mins(1);

/// `untold` is their participant, also a local one, which may become a service.
pub(crate) async fn store(
    conn: &mut PgConnection,
    saga_ids: &[Uuid],
    steps: &[&str],
    untold: Option<&str>,
) -> sqlx::Result<()> {
    let insert = sqlx::query(
        "INSERT INTO tercet_abandoned SELECT *, $3 FROM unnest($1::uuid[], $2::text[]) ON CONFLICT DO NOTHING",
    );
    let insert = insert.bind(saga_ids).bind(steps).bind(untold);
    insert.execute(conn).await.map(drop)
}

pub(crate) async fn exists(pool: &PgPool, saga_id: Uuid, step: &str) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM tercet_abandoned WHERE (saga_id, step) = ($1, $2))",
    );
    query.bind(saga_id).bind(step).fetch_one(pool).await
}

/// Starts to tell each participant that is a service. A change of the result wakes the task.
pub(crate) fn spawn(startup: &mut Startup, pool: &PgPool, routes: &Routes) -> watch::Sender<()> {
    let (stored, stop) = (watch::Sender::new(()), startup.shutdown.intake());
    let remote = routes.remote.clone().into_iter();
    let all =
        join_all(remote.map(|(name, peer)| keep_telling(pool.clone(), name, peer, stored.clone())));
    startup.tasks.intake("abandoned-steps", async move {
        stop.run_until_cancelled(all).await;
        stop.cancelled().await;
    });
    stored
}

async fn keep_telling(pool: PgPool, participant: &str, peer: Peer, stored: watch::Sender<()>) {
    let (mut changes, mut has_warned) = (stored.subscribe(), false);
    loop {
        let told = tell(&pool, participant, &peer).await;
        let pause = match &told {
            Ok(0) => PAUSE,
            Ok(_) => Duration::ZERO,
            Err(error) => match error.downcast_ref().map(Status::code) {
                // With authentication, an older SDK denies the methods that it does not know.
                Some(Code::Unimplemented | Code::PermissionDenied) => LONG_PAUSE,
                _ => PAUSE,
            },
        };
        if let (Err(error), false) = (&told, has_warned) {
            tracing::warn!(participant, %error, "cannot report abandoned steps, will retry");
        }
        has_warned = told.is_err();
        let _ = timeout(pause, changes.changed()).await;
    }
}

/// Returns the number of steps.
async fn tell(pool: &PgPool, participant: &str, peer: &Peer) -> Result<usize, BoxError> {
    let untold = sqlx::query_as(
        "SELECT saga_id, step FROM tercet_abandoned WHERE untold = $1 ORDER BY saga_id, step LIMIT $2",
    );
    let untold = untold.bind(participant).bind(STEPS_MAX);
    let rows: Vec<(Uuid, String)> = untold.fetch_all(pool).await?;
    if rows.is_empty() {
        return Ok(0);
    }
    let steps = rows.iter().map(|(saga_id, step)| {
        let (saga_id, step) = (saga_id.to_string(), step.clone());
        message!(pb::AbandonedStep { saga_id, step })
    });
    let steps = steps.collect();
    let request = peer.request(message!(pb::AbandonStepsRequest { steps }), DEADLINE);
    // Not by `Peer::call`: its errors must affect neither the circuit breaker of the commands nor `/readyz`.
    let mut client = WaitServiceClient::new(peer.channel());
    timeout(LIMIT, client.abandon_steps(request)).await??;

    let (saga_ids, steps): (Vec<_>, Vec<_>) = rows.into_iter().unzip();
    let told = sqlx::query(
        "UPDATE tercet_abandoned SET untold = NULL WHERE (saga_id, step) IN (SELECT * FROM unnest($1::uuid[], $2::text[]))",
    );
    told.bind(saga_ids).bind(&steps).execute(pool).await?;
    Ok(steps.len())
}

/// Serves `WaitService`.
pub(crate) struct Server(pub(crate) PgPool);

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
        let stored = async { store(&mut *self.0.acquire().await?, &saga_ids, &steps, None).await };
        stored.await.map_err(|error| unavailable(ERRORS, &error))?;
        Ok(Response::new(pb::AbandonStepsResponse::default()))
    }
}
