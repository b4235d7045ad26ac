//! The RPCs that show operators what the card processor has reported.

use tercet_contracts::payment::v1::{
    self as pb, dispute::State, payment_admin_service_server::PaymentAdminService,
};
use tercet_grpc_status::FieldViolations;
use tercet_participant::protocol::complete;
use tercet_service_kit::page_token::{self, PageError};
use tonic::{Request, Response, Status};

use crate::{
    app::ProcessorDetails,
    domain::DisputeState,
    grpc::{Server, convert},
    store::disputes::{Position, StoredDispute},
};

#[tonic::async_trait]
impl PaymentAdminService for Server {
    async fn list_disputes(
        &self,
        request: Request<pb::ListDisputesRequest>,
    ) -> Result<Response<pb::ListDisputesResponse>, Status> {
        let (state, after, limit) = query(request.get_ref())?;
        let (disputes, more) = self.app.list_disputes(state, after, limit).await?;
        let last = disputes.last().filter(|_| more);
        let next = last.map(|stored| page_token::encode(&token_scope(state), &stored.position()));
        Ok(Response::new(pb::ListDisputesResponse {
            disputes: disputes.into_iter().map(dispute).collect(),
            next_page_token: next.unwrap_or_default(),
        }))
    }

    async fn get_processor_details(
        &self,
        request: Request<pb::GetProcessorDetailsRequest>,
    ) -> Result<Response<pb::GetProcessorDetailsResponse>, Status> {
        let id = convert::payment_id(&request.get_ref().payment_id)?;
        let found = self.app.get_processor_details(id).await?;
        Ok(Response::new(details(found)))
    }

    async fn check_payment(
        &self,
        request: Request<pb::CheckPaymentRequest>,
    ) -> Result<Response<pb::CheckPaymentResponse>, Status> {
        let id = convert::payment_id(&request.get_ref().payment_id)?;
        let is_queued = self.app.request_check(id).await?;
        Ok(Response::new(pb::CheckPaymentResponse { is_queued }))
    }
}

fn query(
    request: &pb::ListDisputesRequest,
) -> Result<(Option<DisputeState>, Option<Position>, u32), Status> {
    let mut violations = FieldViolations::default();
    let size = page_token::size(request.page_size, convert::PAGE_DEFAULT, convert::PAGE_MAX);
    let limit = violations.take("page_size", size);
    let known = State::try_from(request.state).map_err(|_| "is not a state of a dispute");
    let wanted = violations.take("state", known);
    let mut states = DisputeState::ALL.into_iter();
    let state = states.find(|state| Some(convert::dispute_state(*state)) == wanted);
    let after = match page_token::decode::<Position>(&token_scope(state), &request.page_token) {
        // PostgreSQL rejects such a text.
        Ok(Some((_, id))) if id.contains('\0') => Err(PageError::Malformed),
        decoded => decoded,
    };
    let after = violations.take("page_token", after);
    let parsed = after.zip(limit).map(|(after, limit)| (state, after, limit));
    complete(parsed, violations)
}

fn token_scope(state: Option<DisputeState>) -> String {
    format!("disputes state={}", state.map_or("", DisputeState::as_str))
}

fn dispute(stored: StoredDispute) -> pb::DisputeDetails {
    let dispute = stored.dispute;
    let processor_status = dispute.processor_status.as_ref().map(ToString::to_string);
    pb::DisputeDetails {
        payment_id: stored.payment_id.to_string(),
        order_id: stored.order_id.to_string(),
        currency: dispute.amount.currency().to_string(),
        withdrawn_minor: dispute.withdrawn_minor(),
        reinstated_minor: dispute.reinstated_minor(),
        processor_status: processor_status.unwrap_or_default(),
        dispute: Some(convert::dispute(dispute)),
    }
}

fn details(details: ProcessorDetails) -> pb::GetProcessorDetailsResponse {
    let pending_refund = details.pending_refund.map(|refund| pb::PendingRefund {
        refund_id: refund.id.to_string(),
        amount_minor: refund.amount_minor,
        pending_reason: refund.reason.unwrap_or_default(),
        pending_time: Some(refund.since.into()),
    });
    pb::GetProcessorDetailsResponse {
        disputes: details.disputes.into_iter().map(dispute).collect(),
        pending_refund,
        gateway_call_count: details.call_count,
        is_check_queued: details.is_check_queued,
    }
}
