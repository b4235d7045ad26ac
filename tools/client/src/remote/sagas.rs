//! The calls to an orchestrator that the commands and the web console share.

use tercet_contracts::saga::v1::{self as pb, close_saga_request};
use uuid::Uuid;

use super::{Remote, required};
use crate::{
    admin::{End, SagaSearch},
    call,
    failure::Failure,
    references,
    view::{ClosedSagaView, LiveVersionView, SagaView, WholeSagaView},
};

impl Remote {
    /// By its own id or its subject's.
    pub async fn saga(&self, id: &str) -> Result<WholeSagaView, Failure> {
        let request = pb::GetSagaRequest {
            saga_id: id.to_owned(),
        };
        WholeSagaView::new(call!(self, saga_admin_service.get_saga, request).await?)
    }

    /// One page, and the token of the next.
    pub async fn search_sagas(
        &self,
        search: &SagaSearch,
        oldest_first: bool,
        page_size: i32,
        page_token: String,
    ) -> Result<(Vec<SagaView>, String), Failure> {
        let subject_id = match &search.subject {
            Some(text) => {
                let id = references::order_id_or_itself(self, text).await?;
                let what = format!(
                    "--subject must be a UUID or a known reference or short name, not {text:?}"
                );
                Uuid::try_parse(&id)
                    .map_err(|_| Failure::usage(what))?
                    .to_string()
            }
            None => String::new(),
        };
        let request = pb::SearchSagasRequest {
            page_size,
            page_token,
            filter: Some(search.filter.clone().into()),
            oldest_first,
            subject_id,
            definition_version: search.definition_version,
        };
        let page = call!(self, saga_admin_service.search_sagas, request).await?;
        let sagas = page.sagas.into_iter().map(SagaView::from).collect();
        Ok((sagas, page.next_page_token))
    }

    /// The versions of definitions that have live sagas.
    pub async fn live_versions(&self) -> Result<Vec<LiveVersionView>, Failure> {
        let request = pb::ListLiveVersionsRequest::default();
        let answer = call!(self, saga_admin_service.list_live_versions, request).await?;
        Ok(answer.versions.into_iter().map(Into::into).collect())
    }

    /// Leaves out the stuck undo, or the stuck step after the pivot.
    pub async fn skip_step(&self, saga_id: String, wish: pb::Wish) -> Result<SagaView, Failure> {
        let request = pb::SkipStepRequest {
            saga_id,
            wish: Some(wish),
        };
        let answer = call!(self, saga_admin_service.skip_step, request).await?;
        Ok(required(answer.saga, "saga")?.into())
    }

    /// Ends a stuck saga without a further command.
    pub async fn close_saga(
        &self,
        saga_id: String,
        wish: pb::Wish,
        end: End,
    ) -> Result<ClosedSagaView, Failure> {
        let end = match end {
            End::Done => close_saga_request::End::Done,
            End::Undone => close_saga_request::End::Undone,
        };
        let request = pb::CloseSagaRequest {
            saga_id,
            wish: Some(wish),
            end: end.into(),
            ..Default::default()
        };
        let answer = call!(self, saga_admin_service.close_saga, request).await?;
        Ok(ClosedSagaView {
            saga: required(answer.saga, "saga")?.into(),
            not_run: answer.not_run,
        })
    }
}
