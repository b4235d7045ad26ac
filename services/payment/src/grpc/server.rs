//! One function for each RPC: convert the request, call the use case, convert the result.

use secrecy::ExposeSecret as _;
use tercet_admin::{accepts_restored, reason_with_override};
use tercet_contracts::{
    ERRORS,
    access::OPERATOR,
    payment::v1::{self as pb, payment_service_server::PaymentService},
};
use tercet_participant::protocol::command_ack;
use tercet_service_kit::{
    access::Caller,
    server::{internal, unavailable},
};
use tonic::{Request, Response, Status, metadata::MetadataMap};

use super::{convert, status};
use crate::{
    app::{App, ChallengeSecrets},
    domain::Remark,
    gateway::{HoldState, HttpProcessor},
};

#[derive(Debug, Clone)]
pub(crate) struct Server {
    pub(super) app: App,
    gateway: HttpProcessor,
    secrets: ChallengeSecrets,
}

impl Server {
    pub(crate) fn new(app: App, gateway: HttpProcessor) -> Self {
        let secrets = ChallengeSecrets::default();
        Self {
            app,
            gateway,
            secrets,
        }
    }

    /// Refuses an operator's call under the mark, or adds its override to `reason`.
    async fn check_recovered(
        &self,
        metadata: &MetadataMap,
        reason: &mut Remark,
    ) -> Result<(), Status> {
        if accepts_restored(metadata) {
            let noted = Remark::parse(&reason_with_override(reason.as_str()));
            *reason = noted.map_err(|error| internal(ERRORS, &error))?;
        } else if self.app.is_marked().await? {
            return Err(status::recovery_pending());
        }
        Ok(())
    }

    async fn page(&self, query: convert::Query) -> Result<pb::ListPaymentsResponse, Status> {
        let listed = self
            .app
            .load_payments(query.filter, query.after, query.limit);
        let (payments, more) = listed.await?;
        Ok(convert::page(payments, more, query.filter))
    }
}

#[tonic::async_trait]
impl PaymentService for Server {
    async fn charge_payment(
        &self,
        request: Request<pb::ChargePaymentRequest>,
    ) -> Result<Response<pb::ChargePaymentResponse>, Status> {
        let command = convert::charge_payment(&request)?;
        let ack = self.app.open_payment(command).await?;
        let ack = Some(command_ack(ack));
        Ok(Response::new(pb::ChargePaymentResponse { ack }))
    }

    async fn hold_payment(
        &self,
        request: Request<pb::HoldPaymentRequest>,
    ) -> Result<Response<pb::HoldPaymentResponse>, Status> {
        let command = convert::hold_payment(&request)?;
        let (id, command_id) = (command.payment_id, command.command.command_id.clone());
        let ack = self.app.open_payment(command).await?;
        let progress = self.app.explain_ack(&ack, id, command_id).await?;
        Ok(Response::new(pb::HoldPaymentResponse {
            ack: Some(command_ack(ack)),
            waiting_reason: progress.reason,
        }))
    }

    async fn capture_payment(
        &self,
        request: Request<pb::CapturePaymentRequest>,
    ) -> Result<Response<pb::CapturePaymentResponse>, Status> {
        let (command, id) = convert::capture_payment(&request)?;
        let ack = Some(command_ack(self.app.capture_payment(command, id).await?));
        Ok(Response::new(pb::CapturePaymentResponse { ack }))
    }

    async fn get_payment_challenge(
        &self,
        request: Request<pb::GetPaymentChallengeRequest>,
    ) -> Result<Response<pb::GetPaymentChallengeResponse>, Status> {
        let id = convert::payment_id(&request.get_ref().payment_id)?;
        let mut response = pb::GetPaymentChallengeResponse::default();
        if let Some((intent, until)) = self.app.find_challenge(id).await? {
            let state = self.secrets.read(&self.gateway, id, &intent, until).await;
            if let HoldState::Challenged {
                client_secret,
                redirect_url,
            } = state.map_err(|failure| unavailable(ERRORS, &failure))?
            {
                response.client_secret = client_secret.expose_secret().into();
                response.redirect_url = redirect_url.unwrap_or_default().expose_secret().into();
                response.expire_time = Some(until.into());
            }
        }
        Ok(Response::new(response))
    }

    async fn refund_return(
        &self,
        request: Request<pb::RefundReturnRequest>,
    ) -> Result<Response<pb::RefundReturnResponse>, Status> {
        let command = convert::refund_return(&request)?;
        let (id, command_id) = (command.payment_id, command.command.command_id.clone());
        let ack = self.app.refund_return(command).await?;
        let progress = self.app.explain_ack(&ack, id, command_id).await?;
        Ok(Response::new(pb::RefundReturnResponse {
            ack: Some(command_ack(ack)),
            waiting_reason: progress.reason,
        }))
    }

    async fn refund_payment(
        &self,
        request: Request<pb::RefundPaymentRequest>,
    ) -> Result<Response<pb::RefundPaymentResponse>, Status> {
        let command = convert::refund_payment(&request)?;
        let (id, command_id) = (command.payment_id, command.command.command_id.clone());
        let ack = self.app.refund_payment(command).await?;
        let progress = self.app.explain_ack(&ack, id, command_id).await?;
        let ack = Some(command_ack(ack));
        let mut response = pb::RefundPaymentResponse {
            ack,
            ..Default::default()
        };
        if progress.is_refusal {
            response.stuck_reason = progress.reason;
        } else {
            response.waiting_reason = progress.reason;
        }
        Ok(Response::new(response))
    }

    async fn get_ended_waits(
        &self,
        request: Request<pb::GetEndedWaitsRequest>,
    ) -> Result<Response<pb::GetEndedWaitsResponse>, Status> {
        let commands = convert::waiting_commands(request.get_ref())?;
        let command_ids = self.app.find_ended_waits(commands).await?;
        Ok(Response::new(pb::GetEndedWaitsResponse { command_ids }))
    }

    async fn refund_part(
        &self,
        request: Request<pb::RefundPartRequest>,
    ) -> Result<Response<pb::RefundPartResponse>, Status> {
        let metadata = request.metadata();
        let mut request = convert::refund_part(request.get_ref())?;
        self.check_recovered(metadata, &mut request.action.reason)
            .await?;
        let refund = self.app.refund_part(request).await?;
        let refund = Some(convert::refund(&refund));
        Ok(Response::new(pb::RefundPartResponse { refund }))
    }

    async fn doubt_payment(
        &self,
        request: Request<pb::DoubtPaymentRequest>,
    ) -> Result<Response<pb::DoubtPaymentResponse>, Status> {
        let (id, action) = convert::reopen_payment(request.get_ref())?;
        let payment = self.app.reopen_closed_payment(id, action).await?;
        let payment = Some(convert::payment(payment));
        Ok(Response::new(pb::DoubtPaymentResponse { payment }))
    }

    async fn record_repayment(
        &self,
        request: Request<pb::RecordRepaymentRequest>,
    ) -> Result<Response<pb::RecordRepaymentResponse>, Status> {
        let metadata = request.metadata();
        let mut request = convert::record_repayment(request.get_ref())?;
        self.check_recovered(metadata, &mut request.action.reason)
            .await?;
        let payment = self.app.save_repayment(request).await?;
        let payment = Some(convert::payment(payment));
        Ok(Response::new(pb::RecordRepaymentResponse { payment }))
    }

    async fn get_payment(
        &self,
        request: Request<pb::GetPaymentRequest>,
    ) -> Result<Response<pb::GetPaymentResponse>, Status> {
        let id = convert::payment_id(&request.get_ref().payment_id)?;
        let details = self.app.load_payment(id).await?;
        let is_operator = Caller::current().is_none_or(|caller| caller.has_any(&[OPERATOR]));
        Ok(Response::new(convert::details(details, is_operator)))
    }

    async fn list_payments(
        &self,
        request: Request<pb::ListPaymentsRequest>,
    ) -> Result<Response<pb::ListPaymentsResponse>, Status> {
        let query = convert::list_payments(request.get_ref())?;
        Ok(Response::new(self.page(query).await?))
    }

    async fn list_failed_refunds(
        &self,
        request: Request<pb::ListFailedRefundsRequest>,
    ) -> Result<Response<pb::ListFailedRefundsResponse>, Status> {
        let query = convert::list_failed_refunds(request.into_inner())?;
        let page = self.page(query).await?;
        Ok(Response::new(pb::ListFailedRefundsResponse {
            payments: page.payments,
            next_page_token: page.next_page_token,
        }))
    }
}
