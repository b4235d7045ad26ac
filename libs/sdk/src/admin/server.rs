//! The RPCs: operators list, inspect and change sagas.

use sqlx::{PgPool, Postgres, pool::PoolConnection};
use tercet_grpc_status::FieldViolations;
use tercet_protocol::{
    ERRORS,
    v1::{
        self as pb, close_saga_request::OrderEnd, saga, saga_admin_service_server::SagaAdminService,
    },
};
use tercet_saga::EndState;
use tercet_saga_postgres::admin::{self, Selection, Sort};
use tercet_service_kit::{
    database::is_transient,
    owned,
    page_token::{self, TimePosition},
    server::{internal, unavailable},
};
use tonic::{Request, Response, Status};
use uuid::Uuid;

use super::{
    filter::{FilterParser, remark},
    intervene::{Intervene, Operation, Why, Wish, problem},
    views::{group, intervention, log_entry, view},
};
use crate::protocol::server::complete;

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
    /// `sagas` is the engine, or something with further rules.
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

    /// Returns the changed saga.
    async fn change(&self, wish: Wish) -> Result<Option<pb::Saga>, Status> {
        let saga_id = wish.saga_id;
        self.sagas.fulfil(wish).await?;
        let saga = self.read(async move |mut conn| admin::find(&mut conn, saga_id).await);
        Ok(saga.await?.map(view))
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
        let (selection, text) =
            FilterParser::new(&mut violations, "filter").sagas(&request.filter.unwrap_or_default());
        let sort = if request.oldest_first {
            Sort::OldestFirst
        } else {
            Sort::NewestFirst
        };
        let filter = format!("SearchSagas/{sort:?}/{text}");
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

    async fn get_saga(
        &self,
        request: Request<pb::GetSagaRequest>,
    ) -> Result<Response<pb::GetSagaResponse>, Status> {
        let mut violations = FieldViolations::default();
        let id = Uuid::try_parse(&request.into_inner().saga_id);
        let id = id.map_err(|_| "must be the UUID of a saga or of its subject, such as an order");
        let id = complete(violations.take("saga_id", id), violations)?;
        let found = self.read(async move |mut conn| {
            let Some(saga) = admin::find(&mut conn, id).await? else {
                return Ok(None);
            };
            let log = admin::timeline(&mut conn, &saga).await?;
            let interventions = admin::interventions(&mut conn, saga.saga_id, ALL).await?;
            Ok(Some(pb::GetSagaResponse {
                saga: Some(view(saga)),
                log: log.into_iter().map(log_entry).collect(),
                interventions: interventions.into_iter().map(intervention).collect(),
            }))
        });
        let message = format!("{id} is neither a saga nor the subject of one, such as an order");
        let unknown = || problem(id, Why::NotFound, &message);
        Ok(Response::new(found.await?.ok_or_else(unknown)?))
    }

    async fn retry_saga(
        &self,
        request: Request<pb::RetrySagaRequest>,
    ) -> Result<Response<pb::RetrySagaResponse>, Status> {
        let request = request.into_inner();
        let wish = Wish::parse(&request.saga_id, request.wish, Some(Operation::Retry))?;
        let saga = self.change(wish).await?;
        Ok(Response::new(pb::RetrySagaResponse { saga }))
    }

    async fn turn_back_saga(
        &self,
        request: Request<pb::TurnBackSagaRequest>,
    ) -> Result<Response<pb::TurnBackSagaResponse>, Status> {
        let request = request.into_inner();
        let wish = Wish::parse(&request.saga_id, request.wish, Some(Operation::Compensate))?;
        let saga = self.change(wish).await?;
        Ok(Response::new(pb::TurnBackSagaResponse { saga }))
    }

    async fn close_saga(
        &self,
        request: Request<pb::CloseSagaRequest>,
    ) -> Result<Response<pb::CloseSagaResponse>, Status> {
        let request = request.into_inner();
        let end = match request.order_end() {
            OrderEnd::Confirmed => Some(EndState::Done),
            OrderEnd::Cancelled => Some(EndState::Undone),
            OrderEnd::Unspecified => None,
        };
        let wish = Wish::parse(&request.saga_id, request.wish, end.map(Operation::Close))?;
        let saga = self.change(wish).await?;
        Ok(Response::new(pb::CloseSagaResponse { saga }))
    }
}
