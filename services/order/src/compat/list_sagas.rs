//! List sagas, and show one with its timeline, for programs that use the app. The RPCs are in `tercet-sdk`.

use tercet_saga::Status;
use tercet_saga_postgres::admin::{self, InterventionView, LogLine, SagaView, Selection, Sort};
use tercet_service_kit::page_token::TimePosition;
use uuid::Uuid;

use super::app::{App, Error, SagaError};
use crate::layers::app::split_page;

#[derive(Clone, Debug)]
pub struct ListSagas {
    pub status: Option<Status>,
    pub stuck_only: bool,
    pub stuck_reason: Option<String>,
    pub step: Option<String>,
    pub after: Option<TimePosition>,
    pub page_size: u32,
}

#[derive(Clone, Debug)]
pub struct SagaPage {
    pub sagas: Vec<SagaView>,
    /// Where the next page starts; `None` on the last page.
    pub next: Option<TimePosition>,
}

#[derive(Clone, Debug)]
pub struct SagaTimeline {
    pub saga: SagaView,
    /// Oldest first.
    pub log: Vec<LogLine>,
    /// Operators' actions, oldest first.
    pub interventions: Vec<InterventionView>,
}

impl App {
    pub async fn list_sagas(&self, request: ListSagas) -> Result<SagaPage, Error> {
        let mut selection = Selection::default();
        (selection.status, selection.step) = (request.status, request.step);
        (selection.stuck_only, selection.stuck_reason) = (request.stuck_only, request.stuck_reason);
        let (sort, page_size, after) = (Sort::NewestFirst, request.page_size, request.after);
        let list = self.live.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let (after, limit) = (after.map(|it| (it.at, it.id)), i64::from(page_size) + 1);
            let sagas = admin::search(&mut conn, &selection, sort, after, limit).await?;
            let (sagas, has_more) = split_page(sagas, page_size);
            let last = sagas.last().filter(|_| has_more);
            let position = |saga: &SagaView| TimePosition {
                at: saga.started_at,
                id: saga.saga_id,
            };
            Ok(SagaPage {
                next: last.map(position),
                sagas,
            })
        });
        Ok(list.await?)
    }

    /// `id` is a saga's or an order's.
    pub async fn get_saga(&self, id: Uuid) -> Result<SagaTimeline, Error> {
        let get = self.live.run_to_completion(move |app| async move {
            let mut conn = app.pool.acquire().await?;
            let found = admin::find(&mut conn, id).await?;
            let saga = found.ok_or(SagaError::NotFound(id))?;
            let log = admin::timeline(&mut conn, &saga).await?;
            let interventions = admin::interventions(&mut conn, saga.saga_id, i64::MAX).await?;
            Ok(SagaTimeline {
                saga,
                log,
                interventions,
            })
        });
        Ok(get.await?)
    }
}
