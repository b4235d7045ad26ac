//! One function per RPC.

use std::{collections::HashMap, convert::Infallible};

use prost::Name as _;
use sqlx::PgPool;
use tercet_contracts::{
    ERRORS,
    admin::v1::{
        self as pb,
        admin_service_server::{AdminService, AdminServiceServer},
    },
    events::v1::EventDiscarded,
};
use tercet_crash_point::durable;
use tercet_grpc_status::{Code, FieldViolations, Problem, Reason};
use tercet_outbox::{
    Error,
    quarantine::{self, Justification, Quarantined},
};
use tercet_service_kit::{
    access,
    admin_http::Readiness,
    database, owned, page_token,
    server::{MESSAGE_BYTES_MAX, internal, unavailable},
};
use time::OffsetDateTime;
use tonic::{Request, Response, Status};
use uuid::Uuid;

use crate::{
    ExternalIds, OperatorAction, Queries,
    action::{check_text, invalid},
    store,
};

const EVENT_NOT_QUARANTINED: Reason = Reason::new("EVENT_NOT_QUARANTINED");

const PAGE_DEFAULT: u32 = 50;
const PAGE_MAX: u32 = 200;
/// The length of an idempotency key.
const ID_CHARS_MAX: usize = 255;
const FILTER_CHARS_MAX: usize = 500;

/// The gRPC service over the database of `pool`.
pub fn service(
    pool: PgPool,
    queries: Queries,
    readiness: Readiness,
) -> AdminServiceServer<impl AdminService> {
    service_with_external_ids(pool, queries, readiness, NoExternalIds)
}

/// The same for a service with ids that its database does not have.
pub fn service_with_external_ids(
    pool: PgPool,
    queries: Queries,
    readiness: Readiness,
    external_ids: impl ExternalIds,
) -> AdminServiceServer<impl AdminService> {
    let admin = Admin {
        external_ids,
        pool,
        queries,
        readiness,
    };
    AdminServiceServer::new(admin)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

struct NoExternalIds;

impl ExternalIds for NoExternalIds {
    type Error = Infallible;

    async fn translate(&self, _: &str) -> Result<Option<String>, Infallible> {
        Ok(None)
    }
}

struct Admin<E> {
    external_ids: E,
    pool: PgPool,
    queries: Queries,
    readiness: Readiness,
}

#[tonic::async_trait]
impl<E: ExternalIds> AdminService for Admin<E> {
    async fn get_overview(
        &self,
        _: Request<pb::GetOverviewRequest>,
    ) -> Result<Response<pb::GetOverviewResponse>, Status> {
        let mut figures = run(store::figures(self.pool.clone(), self.queries)).await?;
        figures.extend(consumer_lag());
        Ok(Response::new(pb::GetOverviewResponse {
            failed_checks: self.readiness.failed_checks(),
            figures,
            caller: access::actor(""),
        }))
    }

    async fn find_id(
        &self,
        request: Request<pb::FindIdRequest>,
    ) -> Result<Response<pb::FindIdResponse>, Status> {
        let mut violations = FieldViolations::default();
        let id = check_text(&mut violations, "id", &request.get_ref().id, ID_CHARS_MAX);
        violations.check(!id.is_empty(), "id", "must not be empty");
        violations.into_result().map_err(invalid)?;
        let find = |id| run(store::find_id(self.pool.clone(), self.queries, id));
        let mut found = find(id.clone()).await?;
        if found.is_none() {
            let translated = self.external_ids.translate(&id).await;
            if let Some(id) =
                translated.map_err(|error| unavailable(ERRORS, &error).into_status())?
            {
                found = find(id).await?;
            }
        }
        let (kind, id) = found.unwrap_or_default();
        Ok(Response::new(pb::FindIdResponse { kind, id }))
    }

    async fn list_audit_entries(
        &self,
        request: Request<pb::ListAuditEntriesRequest>,
    ) -> Result<Response<pb::ListAuditEntriesResponse>, Status> {
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let size = page_token::size(request.page_size, PAGE_DEFAULT, PAGE_MAX);
        let before = request.before_time.map(|timestamp| {
            let time = OffsetDateTime::try_from(timestamp)
                .ok()
                .filter(|_| timestamp.seconds >= 0);
            time.ok_or("must be a time in the years 1970 to 9999")
        });
        let filter = store::AuditFilter {
            size: violations.take("page_size", size).unwrap_or_default(),
            before: violations.take("before_time", before.transpose()).flatten(),
            target: check_text(&mut violations, "target", &request.target, FILTER_CHARS_MAX),
            actor: check_text(&mut violations, "actor", &request.actor, FILTER_CHARS_MAX),
        };
        violations.into_result().map_err(invalid)?;
        let entries = run(store::audit_log(self.pool.clone(), self.queries, filter)).await?;
        Ok(Response::new(pb::ListAuditEntriesResponse { entries }))
    }

    async fn list_quarantined_events(
        &self,
        _: Request<pb::ListQuarantinedEventsRequest>,
    ) -> Result<Response<pb::ListQuarantinedEventsResponse>, Status> {
        let pool = self.pool.clone();
        let list =
            async move { quarantine::list(&mut *pool.acquire().await?, PAGE_MAX.into()).await };
        let events = run(list).await?.into_iter().map(event).collect();
        Ok(Response::new(pb::ListQuarantinedEventsResponse { events }))
    }

    async fn requeue_event(
        &self,
        request: Request<pb::RequeueEventRequest>,
    ) -> Result<Response<pb::RequeueEventResponse>, Status> {
        let request = request.into_inner();
        let pool = self.pool.clone();
        let (id, action) = parse_decision(&request.event_id, &request.actor, &request.reason)?;
        let requeued = run(async move {
            let mut conn = pool.acquire().await?;
            let requeue = quarantine::requeue(&mut conn, id, decision(&action));
            durable("admin.requeue", requeue).await
        });
        let response = requeued.await?.then_some(pb::RequeueEventResponse {});
        Ok(Response::new(response.ok_or_else(|| not_quarantined(id))?))
    }

    async fn discard_event(
        &self,
        request: Request<pb::DiscardEventRequest>,
    ) -> Result<Response<pb::DiscardEventResponse>, Status> {
        let request = request.into_inner();
        let pool = self.pool.clone();
        let (id, action) = parse_decision(&request.event_id, &request.actor, &request.reason)?;
        let discarded = run(async move {
            let mut conn = pool.acquire().await?;
            let stand_in = EventDiscarded::full_name();
            let discard = quarantine::discard(&mut conn, id, &stand_in, decision(&action));
            durable("admin.discard", discard).await
        });
        let stand_in_id = discarded.await?.ok_or_else(|| not_quarantined(id))?;
        let stand_in_id = stand_in_id.to_string();
        Ok(Response::new(pb::DiscardEventResponse { stand_in_id }))
    }
}

/// Finishes `work` even if the caller is dropped.
pub(crate) async fn run<T: Send + 'static>(
    work: impl Future<Output = Result<T, Error>> + Send + 'static,
) -> Result<T, Status> {
    let problem = match owned(work).await {
        Ok(Ok(value)) => return Ok(value),
        Ok(Err(Error::Database(error))) if database::is_transient(&error) => {
            unavailable(ERRORS, &error)
        }
        Ok(Err(error)) => internal(ERRORS, &error),
        Err(aborted) => unavailable(ERRORS, &aborted),
    };
    Err(problem.into_status())
}

/// Of this instance's partitions, from its metric. Empty in a service without a consumer.
fn consumer_lag() -> HashMap<String, f64> {
    let families = tercet_telemetry::metrics::registry().gather();
    let lags = families
        .iter()
        .filter(|family| family.name() == "tercet_inbox_lag");
    lags.filter_map(|family| family.get_metric().first())
        .map(|lag| ("consumer_lag".to_owned(), lag.get_gauge().get_value()))
        .collect()
}

fn parse_decision(id: &str, actor: &str, reason: &str) -> Result<(Uuid, OperatorAction), Status> {
    let mut violations = FieldViolations::default();
    let id = violations.take(
        "event_id",
        Uuid::try_parse(id).map_err(|_| "must be a UUID"),
    );
    let action = OperatorAction::parse(&mut violations, actor, reason);
    violations.into_result().map_err(invalid)?;
    Ok((id.unwrap_or_default(), action))
}

fn decision(OperatorAction { actor, reason }: &OperatorAction) -> Justification<'_> {
    Justification { actor, reason }
}

fn event(event: Quarantined) -> pb::QuarantinedEvent {
    pb::QuarantinedEvent {
        event_id: event.event_id.to_string(),
        event_type: event.event_type,
        aggregate_id: event.aggregate_id,
        aggregate_version: event.aggregate_version,
        topic: event.topic,
        attempts: event.attempts,
        last_error: event.last_error.unwrap_or_default(),
        quarantine_time: Some(event.quarantined_at.into()),
        waiting_count: event.waiting,
    }
}

fn not_quarantined(id: Uuid) -> Status {
    let message = format!("no quarantined event of this service has the id {id}");
    Problem::new(ERRORS, Code::NotFound, EVENT_NOT_QUARANTINED, message)
        .with("event_id", id.to_string())
        .resource("QuarantinedEvent", id.to_string())
        .into_status()
}
