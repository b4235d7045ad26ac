//! The calls to an orchestrator that the commands and the web console share. An orchestrator of an earlier release
//! ignores the fields that it does not have, so each call checks for that or also sends the former field.

use tercet_contracts::{
    current::saga::v1::{
        self as pb,
        close_saga_request::{self, OrderEnd},
    },
    message,
};
use uuid::Uuid;

use super::{Remote, required};
use crate::{
    admin::{End, SagaSearch},
    call,
    failure::{Exit, Failure},
    references,
    view::{ClosedSagaView, LiveVersionView, SagaView, WholeSagaView},
};

impl Remote {
    /// By its own id or its subject's.
    pub async fn saga(&self, id: &str) -> Result<WholeSagaView, Failure> {
        let request = message!(pb::GetSagaRequest {
            saga_id: id.to_owned()
        });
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
        let request = message!(pb::SearchSagasRequest {
            page_size,
            page_token,
            filter: Some(search.filter.clone().into()),
            oldest_first,
            subject_id,
            definition_version: search.definition_version,
        });
        let page = call!(self, saga_admin_service.search_sagas, request).await?;
        let is_older_server = page.sagas.iter().any(|saga| saga.subject_id.is_empty());
        if is_older_server && !search.fits_a_bulk_job() {
            let service = self.service;
            let what = format!("{service} cannot select sagas by subject or definition version");
            return Err(Failure::new(Exit::Failed, what).advise(format!(
                "{service} is of an older release than this command: leave out these options, or upgrade it"
            )));
        }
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
        let request = message!(pb::SkipStepRequest {
            saga_id,
            wish: Some(wish)
        });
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
        let (end, order_end) = match end {
            End::Done => (close_saga_request::End::Done, OrderEnd::Confirmed),
            End::Undone => (close_saga_request::End::Undone, OrderEnd::Cancelled),
        };
        let request = message!(pb::CloseSagaRequest {
            saga_id,
            wish: Some(wish),
            order_end: order_end.into(),
            end: end.into(),
        });
        let answer = call!(self, saga_admin_service.close_saga, request).await?;
        Ok(ClosedSagaView {
            saga: required(answer.saga, "saga")?.into(),
            not_run: answer.not_run,
        })
    }
}
