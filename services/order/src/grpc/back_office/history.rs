//! `OrderHistoryService`.

use tercet_contracts::order::v1::{self as pb, order_history_service_server::OrderHistoryService};
use tercet_service_kit::access;
use time::OffsetDateTime;
use tonic::{Request, Response, Status};

use crate::{
    app::App,
    domain::{OrderId, Remark, back_office::history::Entry},
    grpc::{
        convert::{self, take},
        status,
    },
    store::back_office::activity::Activity,
};

#[derive(Clone, Debug)]
pub(crate) struct OrderHistory(pub(crate) App);

#[tonic::async_trait]
impl OrderHistoryService for OrderHistory {
    async fn get_order_history(
        &self,
        request: Request<pb::GetOrderHistoryRequest>,
    ) -> Result<Response<pb::GetOrderHistoryResponse>, Status> {
        let id = convert::order_id(&request.get_ref().order_id)?;
        let history = status::or_archived(&self.0, self.0.get_order_history(id).await).await?;
        Ok(Response::new(pb::GetOrderHistoryResponse {
            events: history.entries.into_iter().map(event).collect(),
            waiting_count: history.waiting.try_into().unwrap_or(i32::MAX),
        }))
    }

    async fn rebuild_order_history(
        &self,
        request: Request<pb::RebuildOrderHistoryRequest>,
    ) -> Result<Response<pb::RebuildOrderHistoryResponse>, Status> {
        let request = request.into_inner();
        let mut violations = Vec::new();
        let actor = take(
            &mut violations,
            "actor",
            Remark::parse(&access::actor(&request.actor)),
        );
        let reason = take(&mut violations, "reason", Remark::parse(&request.reason));
        let (actor, reason) = actor
            .zip(reason)
            .ok_or_else(|| status::invalid(violations))?;
        self.0.rebuild_order_history(actor, reason).await?;
        Ok(Response::new(pb::RebuildOrderHistoryResponse::default()))
    }

    async fn list_activity(
        &self,
        request: Request<pb::ListActivityRequest>,
    ) -> Result<Response<pb::ListActivityResponse>, Status> {
        let request = request.into_inner();
        let mut violations = Vec::new();
        let cursor = request.cursor_time.map(|timestamp| {
            let time = OffsetDateTime::try_from(timestamp)
                .ok()
                .filter(|_| timestamp.seconds >= 0);
            time.ok_or("must be a time in the years 1970 to 9999")
        });
        let cursor = take(&mut violations, "cursor_time", cursor.transpose());
        let order = (!request.order_id.is_empty()).then(|| OrderId::parse(&request.order_id));
        let order = take(&mut violations, "order_id", order.transpose());
        let (cursor, order) = cursor
            .zip(order)
            .ok_or_else(|| status::invalid(violations))?;
        let page = self.0.list_activity(cursor, order).await?;
        Ok(Response::new(pb::ListActivityResponse {
            activities: page.activities.into_iter().map(activity).collect(),
            cursor_time: Some(page.cursor.into()),
            more: page.has_more,
        }))
    }
}

fn event((Entry { event, is_late, .. }, missing_before): (Entry, i64)) -> pb::HistoryEvent {
    pb::HistoryEvent {
        event_time: Some(event.position.occurred_at.into()),
        service: event.position.service,
        aggregate_id: event.position.aggregate_id.to_string(),
        version: event.position.version,
        event_id: event.id.to_string(),
        event_type: event.name,
        payload: event.payload,
        missing_before,
        late: is_late,
    }
}

fn activity(activity: Activity) -> pb::Activity {
    pb::Activity {
        event_time: Some(activity.occurred_at.into()),
        order_id: activity
            .order_id
            .map(|id| id.to_string())
            .unwrap_or_default(),
        source: activity.source,
        name: activity.name,
        detail: activity.detail,
    }
}
