//! `InboxAdminService`: operators list, inspect, redrive and discard dead letters.

use tercet_admin::dead_letters::{view, whole_view};
use tercet_contracts::inbox::v1::{self as pb, inbox_admin_service_server::InboxAdminService};
use tercet_service_kit::access;
use tonic::{Request, Response, Status};

use crate::{
    app::{
        App,
        back_office::dead_letters::{DeadLetterAction, ListDeadLetters},
    },
    domain::Remark,
    grpc::{convert, status},
};

#[derive(Clone, Debug)]
pub(crate) struct InboxAdmin {
    pub(crate) app: App,
}

#[tonic::async_trait]
impl InboxAdminService for InboxAdmin {
    async fn list_dead_letters(
        &self,
        request: Request<pb::ListDeadLettersRequest>,
    ) -> Result<Response<pb::ListDeadLettersResponse>, Status> {
        let request = request.into_inner();
        let filter = format!("ListDeadLetters/{}", request.include_redriven);
        let list = list(&request, &filter)?;
        let page = self.app.list_dead_letters(list).await?;
        Ok(Response::new(pb::ListDeadLettersResponse {
            next_page_token: convert::next_page_token(&filter, page.next.as_ref()),
            dead_letters: page.dead_letters.iter().map(view).collect(),
        }))
    }

    async fn get_dead_letter(
        &self,
        request: Request<pb::GetDeadLetterRequest>,
    ) -> Result<Response<pb::GetDeadLetterResponse>, Status> {
        let id = request.into_inner().dead_letter_id;
        let (letter, log) = self.app.get_dead_letter(id).await?;
        Ok(Response::new(whole_view(letter, log)))
    }

    async fn redrive_dead_letter(
        &self,
        request: Request<pb::RedriveDeadLetterRequest>,
    ) -> Result<Response<pb::RedriveDeadLetterResponse>, Status> {
        let request = request.into_inner();
        let redrive = action(request.dead_letter_id, &request.actor, &request.reason)?;
        let letter = self.app.redrive_dead_letter(redrive).await?;
        Ok(Response::new(pb::RedriveDeadLetterResponse {
            dead_letter: Some(view(&letter)),
        }))
    }

    async fn discard_dead_letter(
        &self,
        request: Request<pb::DiscardDeadLetterRequest>,
    ) -> Result<Response<pb::DiscardDeadLetterResponse>, Status> {
        let request = request.into_inner();
        let discard = action(request.dead_letter_id, &request.actor, &request.reason)?;
        let letter = self.app.discard_dead_letter(discard).await?;
        Ok(Response::new(pb::DiscardDeadLetterResponse {
            dead_letter: Some(view(&letter)),
        }))
    }
}

fn list(request: &pb::ListDeadLettersRequest, filter: &str) -> Result<ListDeadLetters, Status> {
    let mut violations = Vec::new();
    let page = convert::page(
        &mut violations,
        filter,
        request.page_size,
        &request.page_token,
    );
    let (page_size, after) = page.ok_or_else(|| status::invalid(violations))?;
    Ok(ListDeadLetters {
        include_redriven: request.include_redriven,
        after,
        page_size,
    })
}

fn action(id: i64, actor: &str, reason: &str) -> Result<DeadLetterAction, Status> {
    let mut violations = Vec::new();
    let actor = convert::take(
        &mut violations,
        "actor",
        Remark::parse(&access::actor(actor)),
    );
    let reason = convert::take(&mut violations, "reason", Remark::parse(reason));
    match (actor, reason) {
        (Some(actor), Some(reason)) => Ok(DeadLetterAction { id, actor, reason }),
        _ => Err(status::invalid(violations)),
    }
}
