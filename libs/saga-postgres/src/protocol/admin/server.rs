//! The RPCs: operators list, inspect and change sagas.

use sqlx::{PgPool, Postgres, pool::PoolConnection};
use tercet_grpc_status::FieldViolations;
use tercet_protocol::{
    ERRORS,
    request::complete,
    v1::{self as pb, saga, saga_admin_service_server::SagaAdminService},
};
use tercet_saga::EndState;
use tercet_service_kit::{
    database::is_transient,
    owned,
    page_token::{self, TimePosition},
    server::{internal, unavailable},
};
use tonic::{Request, Response, Status, metadata::MetadataMap};
use uuid::Uuid;

use super::{
    filter::{FilterParser, remark},
    intervene::{Intervene, Operation, Violation, Why, Wish, parse_end, parse_id, problem},
    redact::redacted_json,
    views::{group, intervention, live_version, log_entry, outline, view},
};
use crate::admin::{self, SagaView, Selection, Sort};

const PAGE_DEFAULT: u32 = 50;
const PAGE_MAX: u32 = 200;
/// For lists that stay short: what operators did, and the combinations of steps and reasons.
const ALL: i64 = i64::MAX;

/// Serves `SagaAdminService` over the database of an engine.
#[derive(Clone, Debug)]
pub struct SagaAdmin<I> {
    pool: PgPool,
    sagas: I,
}

/// The part of a list that was asked for.
struct Page {
    /// A token is valid only for the same text.
    filter: String,
    size: u32,
    after: Option<TimePosition>,
}

impl Page {
    fn parse(
        violations: &mut FieldViolations,
        filter: String,
        size: i32,
        token: &str,
    ) -> Option<Self> {
        let size = violations.take("page_size", page_token::size(size, PAGE_DEFAULT, PAGE_MAX));
        let after = violations.take("page_token", page_token::decode(&filter, token));
        Some(Self {
            filter,
            size: size?,
            after: after?,
        })
    }
}

impl<I: Intervene> SagaAdmin<I> {
    /// Creates the service. `sagas` carries out the changes: it is the engine, or something with further rules.
    pub fn new(pool: PgPool, sagas: I) -> Self {
        Self { pool, sagas }
    }

    /// The sagas of a page, and the token of the next.
    async fn search(
        &self,
        selection: Selection,
        sort: Sort,
        Page {
            filter,
            size,
            after,
        }: Page,
    ) -> Result<(Vec<pb::Saga>, String), Status> {
        let (after, limit) = (after.map(|it| (it.at, it.id)), i64::from(size) + 1);
        let found = self.read(async move |mut conn| {
            admin::search(&mut conn, &selection, sort, after, limit).await
        });
        let mut sagas = found.await?;
        let has_more = sagas.len() > size as usize;
        sagas.truncate(size as usize);
        let next = sagas.last().filter(|_| has_more).map(|last| {
            let (at, id) = (last.started_at, last.saga_id);
            page_token::encode(&filter, &TimePosition { at, id })
        });
        Ok((
            sagas.into_iter().map(view).collect(),
            next.unwrap_or_default(),
        ))
    }

    /// The saga of this id, or the latest one of the subject of this id.
    async fn find(&self, id: Uuid) -> Result<SagaView, Status> {
        let saga = self.read(async move |mut conn| admin::find(&mut conn, id).await);
        let message = format!("{id} is neither a saga nor the subject of one");
        (saga.await?).ok_or_else(|| problem(id, Why::NotFound, &message).into())
    }

    /// A valid wish for a saga that exists, with the saga's own id.
    async fn resolve(
        &self,
        metadata: &MetadataMap,
        id: &str,
        wish: Option<pb::Wish>,
        operation: Result<Operation, Violation>,
    ) -> Result<Wish, Status> {
        let mut wish = Wish::parse(metadata, id, wish, operation)?;
        wish.saga_id = self.find(wish.saga_id).await?.saga_id;
        Ok(wish)
    }

    /// Returns the changed saga.
    async fn change(&self, wish: Wish) -> Result<Option<pb::Saga>, Status> {
        let saga_id = wish.saga_id;
        self.sagas.fulfil(wish).await?;
        Ok(Some(view(self.find(saga_id).await?)))
    }

    /// Finishes `query` even if the caller is dropped.
    async fn read<T: Send + 'static, F: Future<Output = sqlx::Result<T>> + Send + 'static>(
        &self,
        query: impl FnOnce(PoolConnection<Postgres>) -> F + Send + 'static,
    ) -> Result<T, Status> {
        let pool = self.pool.clone();
        match owned(async move { query(pool.acquire().await?).await }).await {
            Ok(Ok(found)) => Ok(found),
            Ok(Err(error)) if is_transient(&error) => Err(unavailable(ERRORS, &error).into()),
            Ok(Err(error)) => Err(internal(ERRORS, &error).into()),
            Err(aborted) => Err(unavailable(ERRORS, &aborted).into()),
        }
    }
}

#[tonic::async_trait]
impl<I: Intervene> SagaAdminService for SagaAdmin<I> {
    async fn list_sagas(
        &self,
        request: Request<pb::ListSagasRequest>,
    ) -> Result<Response<pb::ListSagasResponse>, Status> {
        let (request, mut violations) = (request.into_inner(), FieldViolations::default());
        let pb::ListSagasRequest {
            status,
            stuck_only,
            stuck_reason,
            step,
            ..
        } = &request;
        let mut selection = Selection::default();
        let name = violations.take("status", saga::Status::try_from(*status));
        selection.status =
            name.and_then(|it| it.as_str_name().strip_prefix("STATUS_")?.parse().ok());
        let filter = format!("ListSagas/{status}/{stuck_only}/{stuck_reason}/{step}");
        let page = Page::parse(
            &mut violations,
            filter,
            request.page_size,
            &request.page_token,
        );
        let mut text = |field, text: &str| {
            // An empty text matches everything.
            (!text.is_empty()).then(|| violations.take(field, remark(text)))?
        };
        selection.stuck_only = *stuck_only;
        selection.stuck_reason = text("stuck_reason", stuck_reason);
        selection.step = text("step", step);
        let page = complete(page, violations)?;
        let (sagas, next_page_token) = self.search(selection, Sort::NewestFirst, page).await?;
        Ok(Response::new(pb::ListSagasResponse {
            sagas,
            next_page_token,
        }))
    }

    async fn search_sagas(
        &self,
        request: Request<pb::SearchSagasRequest>,
    ) -> Result<Response<pb::SearchSagasResponse>, Status> {
        let (request, mut violations) = (request.into_inner(), FieldViolations::default());
        let (mut selection, text) =
            FilterParser::new(&mut violations, "filter").sagas(&request.filter.unwrap_or_default());
        let subject = Some(&request.subject_id).filter(|id| !id.is_empty());
        let subject = subject.map(|id| Uuid::try_parse(id).map_err(|_| "must be a UUID"));
        selection.subject_id = subject.and_then(|id| violations.take("subject_id", id));
        selection.definition_version = request.definition_version;
        let is_version = request
            .definition_version
            .is_none_or(|version| version >= 0);
        violations.check(is_version, "definition_version", "must not be negative");
        let sort = if request.oldest_first {
            Sort::OldestFirst
        } else {
            Sort::NewestFirst
        };
        // Absent values add nothing, so that a token stays valid across a rolling deployment.
        let version = request
            .definition_version
            .map(|version| format!("v{version}"));
        let version = version.unwrap_or_default();
        let filter = format!("SearchSagas/{sort:?}/{text}{}{version}", request.subject_id);
        let page = Page::parse(
            &mut violations,
            filter,
            request.page_size,
            &request.page_token,
        );
        let page = complete(page, violations)?;
        let (sagas, next_page_token) = self.search(selection, sort, page).await?;
        Ok(Response::new(pb::SearchSagasResponse {
            sagas,
            next_page_token,
        }))
    }

    async fn list_stuck_groups(
        &self,
        _: Request<pb::ListStuckGroupsRequest>,
    ) -> Result<Response<pb::ListStuckGroupsResponse>, Status> {
        let groups = self.read(async |mut conn| admin::stuck_groups(&mut conn, ALL).await);
        let groups = groups.await?.into_iter().map(group).collect();
        Ok(Response::new(pb::ListStuckGroupsResponse { groups }))
    }

    async fn list_live_versions(
        &self,
        _: Request<pb::ListLiveVersionsRequest>,
    ) -> Result<Response<pb::ListLiveVersionsResponse>, Status> {
        let versions = self.read(async |mut conn| admin::live_versions(&mut conn).await);
        let versions = versions.await?.into_iter().map(live_version).collect();
        Ok(Response::new(pb::ListLiveVersionsResponse { versions }))
    }

    async fn get_saga(
        &self,
        request: Request<pb::GetSagaRequest>,
    ) -> Result<Response<pb::GetSagaResponse>, Status> {
        let mut violations = FieldViolations::default();
        let id = violations.take("saga_id", parse_id(&request.get_ref().saga_id));
        let saga = self.find(complete(id, violations)?).await?;
        let (saga_id, shows_data) = (saga.saga_id, self.sagas.shows_data());
        let outline = self.sagas.outline(saga_id).await?.map(outline);
        let found = self.read(async move |mut conn| {
            let log = admin::timeline(&mut conn, &saga).await?;
            let interventions = admin::interventions(&mut conn, saga_id, ALL).await?;
            let details = admin::details(&mut conn, saga_id).await?;
            let mut response = pb::GetSagaResponse {
                saga: Some(view(saga)),
                log: log.into_iter().map(log_entry).collect(),
                interventions: interventions.into_iter().map(intervention).collect(),
                last_errors: details.last_errors.into_iter().collect(),
                failure_message: details
                    .failure
                    .map(|failure| failure.message)
                    .unwrap_or_default(),
                stuck_cause: details.stuck_cause.unwrap_or_default(),
                outline,
                ..Default::default()
            };
            if shows_data {
                let results = details.results.into_iter();
                response.results_json = results
                    .map(|(step, result)| (step, redacted_json(result)))
                    .collect();
                response.data_json = redacted_json(details.data);
            }
            Ok(response)
        });
        Ok(Response::new(found.await?))
    }

    async fn retry_saga(
        &self,
        request: Request<pb::RetrySagaRequest>,
    ) -> Result<Response<pb::RetrySagaResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let wish = self.resolve(
            &metadata,
            &request.saga_id,
            request.wish,
            Ok(Operation::Retry),
        );
        let saga = self.change(wish.await?).await?;
        Ok(Response::new(pb::RetrySagaResponse { saga }))
    }

    async fn turn_back_saga(
        &self,
        request: Request<pb::TurnBackSagaRequest>,
    ) -> Result<Response<pb::TurnBackSagaResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let wish = self.resolve(
            &metadata,
            &request.saga_id,
            request.wish,
            Ok(Operation::Compensate),
        );
        let saga = self.change(wish.await?).await?;
        Ok(Response::new(pb::TurnBackSagaResponse { saga }))
    }

    async fn skip_step(
        &self,
        request: Request<pb::SkipStepRequest>,
    ) -> Result<Response<pb::SkipStepResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let wish = self.resolve(
            &metadata,
            &request.saga_id,
            request.wish,
            Ok(Operation::Skip),
        );
        let saga = self.change(wish.await?).await?;
        Ok(Response::new(pb::SkipStepResponse { saga }))
    }

    async fn close_saga(
        &self,
        request: Request<pb::CloseSagaRequest>,
    ) -> Result<Response<pb::CloseSagaResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let operation = parse_end(&request).map(Operation::Close);
        let wish = self
            .resolve(&metadata, &request.saga_id, request.wish, operation)
            .await?;
        // If the saga moves on after this read, its version changes and the close is refused.
        let outline = self.sagas.outline(wish.saga_id).await?.map(outline);
        let outline = outline.unwrap_or_default();
        let not_run = match wish.operation {
            Operation::Close(EndState::Done) => outline.not_run_if_done,
            _ => outline.not_run_if_undone,
        };
        let saga = self.change(wish).await?;
        Ok(Response::new(pb::CloseSagaResponse { saga, not_run }))
    }
}
