//! `InboxAdminService`: operators list, inspect and redrive dead letters.

use tercet_admin::dead_letters::{view, whole_view};
use tercet_contracts::inbox::v1::{self as pb, inbox_admin_service_server::InboxAdminService};
use tercet_service_kit::access;
use tonic::{Request, Response, Status};

use crate::{
    app::{
        App,
        back_office::dead_letters::{ListDeadLetters, RedriveDeadLetter},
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
        let redrive = redrive(&request.into_inner())?;
        let letter = self.app.redrive_dead_letter(redrive).await?;
        Ok(Response::new(pb::RedriveDeadLetterResponse {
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

fn redrive(request: &pb::RedriveDeadLetterRequest) -> Result<RedriveDeadLetter, Status> {
    let mut violations = Vec::new();
    let actor = convert::take(
        &mut violations,
        "actor",
        Remark::parse(&access::actor(&request.actor)),
    );
    let reason = convert::take(&mut violations, "reason", Remark::parse(&request.reason));
    match (actor, reason) {
        (Some(actor), Some(reason)) => Ok(RedriveDeadLetter {
            id: request.dead_letter_id,
            actor,
            reason,
        }),
        _ => Err(status::invalid(violations)),
    }
}
