//! `WebhookService`: operators list failed deliveries, and send them again.

use tercet_admin::OperatorAction;
use tercet_contracts::order::v1::{self as pb, webhook_service_server::WebhookService};
use tercet_grpc_status::FieldViolations;
use tonic::{Request, Response, Status};

use crate::{
    app::back_office::webhooks::Webhooks,
    domain::OrderId,
    gateway::back_office::webhooks::is_name,
    grpc::{
        convert::{next_page_token, page_of},
        status::complete,
    },
    store::back_office::webhooks::{Delivery, Resend},
};

const FILTER: &str = "ListFailedDeliveries";

#[tonic::async_trait]
impl WebhookService for Webhooks {
    async fn list_failed_deliveries(
        &self,
        request: Request<pb::ListFailedDeliveriesRequest>,
    ) -> Result<Response<pb::ListFailedDeliveriesResponse>, Status> {
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let page = page_of(
            &mut violations,
            FILTER,
            request.page_size,
            &request.page_token,
        );
        let (size, after) = complete(page, violations)?;
        let (found, has_more) = self.list_failed(after, size).await?;
        let last = found
            .last()
            .filter(|_| has_more)
            .map(|delivery| delivery.id);
        Ok(Response::new(pb::ListFailedDeliveriesResponse {
            deliveries: found.into_iter().map(view).collect(),
            next_page_token: next_page_token(FILTER, last.as_ref()),
        }))
    }

    async fn resend_deliveries(
        &self,
        request: Request<pb::ResendDeliveriesRequest>,
    ) -> Result<Response<pb::ResendDeliveriesResponse>, Status> {
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let endpoint = request.endpoint.to_lowercase();
        let names = self.names();
        let rule = format!("must be one of ORDER_WEBHOOKS: [{}]", names.join(", "));
        violations.check(names.contains(&endpoint.as_str()), "endpoint", rule);
        let from = request.from_endpoint.to_lowercase();
        let is_former = is_name(&from) && !names.contains(&from.as_str());
        let rule = "must be the name of an endpoint that is no longer in ORDER_WEBHOOKS";
        violations.check(is_former, "from_endpoint", rule);
        let order_id = Some(request.order_id).filter(|id| !id.is_empty());
        let order_id = order_id.and_then(|id| violations.take("order_id", OrderId::parse(&id)));
        let operator = OperatorAction::parse(&mut violations, &request.actor, &request.reason);
        let operator = complete(Some(operator), violations)?;
        let which = Resend {
            endpoint,
            from_endpoint: Some(from).filter(|name| !name.is_empty()),
            order_id: order_id.map(OrderId::uuid),
        };
        let count = self.resend(which, operator).await?;
        Ok(Response::new(pb::ResendDeliveriesResponse { count }))
    }

    async fn discard_deliveries(
        &self,
        request: Request<pb::DiscardDeliveriesRequest>,
    ) -> Result<Response<pb::DiscardDeliveriesResponse>, Status> {
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let endpoint = request.endpoint.to_lowercase();
        let is_known = is_name(&endpoint) && self.is_registered(&endpoint).await?;
        let rule = "must be a name that is or was in ORDER_WEBHOOKS";
        violations.check(is_known, "endpoint", rule);
        let operator = OperatorAction::parse(&mut violations, &request.actor, &request.reason);
        let operator = complete(Some(operator), violations)?;
        let count = self.discard(endpoint, operator).await?;
        Ok(Response::new(pb::DiscardDeliveriesResponse { count }))
    }
}

fn view(delivery: Delivery) -> pb::Delivery {
    pb::Delivery {
        endpoint: delivery.endpoint,
        event_id: delivery.event_id.to_string(),
        event_type: delivery.event_type,
        order_id: delivery.order_id.to_string(),
        attempts: delivery.attempts,
        error: delivery.error.unwrap_or_default(),
        next_attempt_time: delivery.next_attempt_at.map(Into::into),
    }
}
