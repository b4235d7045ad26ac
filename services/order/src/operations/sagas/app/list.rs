//! List sagas, and show one with its timeline.

use sqlx::PgConnection;
use tercet_order_model::NOT_SHOWN;
use tercet_saga::{Entry, Status};
use tercet_saga_postgres::admin::{
    self, InterventionView, LogLine, SagaView, Selection, Sort, StuckGroup,
};
use tercet_service_kit::page_token::TimePosition;
use uuid::Uuid;

use crate::app::{App, Error, SagaError, split_page};

/// A saga whose participant comes and goes for days adds entries all the time. So many are shown.
const LOG_START: i64 = 100;
const LOG_END: u16 = 900;
/// For lists that stay short: what operators did, and the combinations of steps and reasons.
const ALL: i64 = i64::MAX;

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
        let page = (request.page_size, request.after);
        self.search_sagas(selection, Sort::NewestFirst, page).await
    }

    pub(crate) async fn search_sagas(
        &self,
        selection: Selection,
        sort: Sort,
        (page_size, after): (u32, Option<TimePosition>),
    ) -> Result<SagaPage, Error> {
        self.run_to_completion(|app| async move {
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
        })
        .await
    }

    pub(crate) async fn list_stuck_groups(&self) -> Result<Vec<StuckGroup>, Error> {
        self.run_to_completion(|app| async move {
            Ok(admin::stuck_groups(&mut *app.pool.acquire().await?, ALL).await?)
        })
        .await
    }

    /// `id` is a saga's or an order's.
    pub async fn get_saga(&self, id: Uuid) -> Result<SagaTimeline, Error> {
        self.run_to_completion(move |app| async move {
            let mut conn = app.pool.acquire().await?;
            let found = admin::find(&mut conn, id).await?;
            let saga = found.ok_or(SagaError::NotFound(id))?;
            let log = log(&mut conn, &saga).await?;
            let interventions = admin::interventions(&mut conn, saga.saga_id, ALL).await?;
            Ok(SagaTimeline {
                saga,
                log,
                interventions,
            })
        })
        .await
    }
}

/// Its start and its end, with a line that says what is left out, and with the present number of resends.
async fn log(conn: &mut PgConnection, saga: &SagaView) -> Result<Vec<LogLine>, Error> {
    let (id, is_live) = (saga.saga_id, saga.command_id.is_some());
    let mut log = admin::log(conn, id, LOG_START).await?;
    let after = log.last().map_or(0, |it| it.seq);
    let mut end = admin::log_end(conn, id, after, i64::from(LOG_END) + 1).await?;
    if end.len() > LOG_END.into()
        && let Some(line) = end.first_mut()
    {
        NOT_SHOWN.clone_into(&mut line.entry);
        line.detail = format!(
            "only the first {LOG_START} and the last {LOG_END} entries are shown; the table saga_log has all"
        );
    }
    log.extend(end);
    let resends = admin::resends(conn, id).await?;
    if is_live
        && resends.count_ones() > 1
        && let Some(last) = log.last()
    {
        log.push(LogLine {
            seq: last.seq + 1,
            at: saga.updated_at,
            entry: Entry::AskedAgain.as_str().to_owned(),
            step: saga.step.clone(),
            direction: saga.direction.clone(),
            command_id: saga.command_id.clone(),
            detail: format!("command of {} sent again ({resends})", saga.step),
        });
    }
    Ok(log)
}
