//! `OutboxService`.

use sqlx::PgPool;
use tercet_contracts::admin::v1::{
    self as pb,
    outbox_service_server::{OutboxService, OutboxServiceServer},
};
use tercet_grpc_status::FieldViolations;
use tercet_model::installation::{HEADER, Installation};
use tercet_outbox::{RelayOptions, stored_records};
use tercet_service_kit::server::MESSAGE_BYTES_MAX;
use tonic::{Request, Response, Status};
use uuid::Uuid;

use crate::{action::invalid, server::run};

const EVENTS_MAX: i64 = 1_000;

/// The gRPC service over the outbox of `pool`. `source` is the `ce_source` of its relay.
pub fn outbox_service(
    pool: PgPool,
    source: &'static str,
    aggregate_type: &'static str,
) -> OutboxServiceServer<impl OutboxService> {
    let outbox = Outbox {
        pool,
        source,
        aggregate_type,
    };
    OutboxServiceServer::new(outbox)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

#[derive(Clone)]
struct Outbox {
    pool: PgPool,
    source: &'static str,
    aggregate_type: &'static str,
}

#[tonic::async_trait]
impl OutboxService for Outbox {
    async fn list_event_headers(
        &self,
        request: Request<pb::ListEventHeadersRequest>,
    ) -> Result<Response<pb::ListEventHeadersResponse>, Status> {
        let outbox = self.clone();
        let mut violations = FieldViolations::default();
        let id = Uuid::try_parse(&request.get_ref().aggregate_id).map_err(|_| "must be a UUID");
        let id = violations
            .take("aggregate_id", id)
            .unwrap_or_default()
            .to_string();
        violations.into_result().map_err(invalid)?;
        let records = run(async move {
            let mut conn = outbox.pool.acquire().await?;
            let mut options = RelayOptions::new("", outbox.source);
            let installation = Installation::read(&mut conn).await?;
            (options.headers).insert(HEADER.to_owned(), installation.id.to_string());
            stored_records(
                &mut conn,
                &options,
                (outbox.aggregate_type, &id),
                EVENTS_MAX,
            )
            .await
        });
        let events = records.await?.into_iter().map(|record| pb::EventHeaders {
            topic: record.topic,
            headers: record.headers.into_iter().collect(),
        });
        let events = events.collect();
        Ok(Response::new(pb::ListEventHeadersResponse { events }))
    }
}
