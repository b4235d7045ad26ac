//! `OrderReportService`.

use tercet_contracts::{
    catalogue::BATCH_MAX,
    order::v1::{self as pb, order_report_service_server::OrderReportService},
};
use tonic::{Request, Response, Status};

use crate::{
    app::{App, ListOrders, back_office::reports::Reports},
    domain::{CustomerId, OrderId, Remark, Sku, Violation},
    grpc::{
        convert::{self, take},
        status, view,
    },
    store::{
        back_office::reports::{Minute, ORDERS_MAX, Sales},
        orders::Filter,
    },
};

/// The largest page.
const IDS_MAX: usize = 200;
/// Each page reads all open orders, so pages are large.
const UNSHIPPED_MAX: usize = 20_000;

#[derive(Debug)]
pub(crate) struct OrderReports(Reports);

impl OrderReports {
    pub(crate) fn new(app: App) -> Self {
        Self(Reports::new(app))
    }
}

#[tonic::async_trait]
impl OrderReportService for OrderReports {
    async fn search_orders(
        &self,
        request: Request<pb::SearchOrdersRequest>,
    ) -> Result<Response<pb::SearchOrdersResponse>, Status> {
        let request = request.into_inner();
        let mut violations = Vec::new();
        let selected = selection(&request, &mut violations);
        let customer = Some(&request.customer_id).filter(|id| !id.is_empty());
        let customer = customer.map(|id| CustomerId::parse(id)).transpose();
        let customer = take(&mut violations, "customer_id", customer);
        // Fields that are not set add nothing, so the page tokens of earlier releases stay valid.
        let mut parts = vec![format!(
            "SearchOrders/{}/{}",
            request.state, request.customer_id
        )];
        parts.extend(Some(request.query).filter(|query| !query.is_empty()));
        parts.extend(request.order_ids);
        let filter = parts.join("\n");
        let page = convert::page(
            &mut violations,
            &filter,
            request.page_size,
            &request.page_token,
        );
        let (Some(selected), Some(customer_id), Some((page_size, after))) =
            (selected, customer, page)
        else {
            return Err(status::invalid(violations));
        };
        let list = ListOrders {
            filter: selected,
            customer_id,
            after,
            page_size,
        };
        let page = self.0.app.list_orders(list).await?;
        let (orders, next_page_token) = view::page(page, &filter);
        Ok(Response::new(pb::SearchOrdersResponse {
            orders,
            next_page_token,
        }))
    }

    async fn list_unshipped_units(
        &self,
        request: Request<pb::ListUnshippedUnitsRequest>,
    ) -> Result<Response<pb::ListUnshippedUnitsResponse>, Status> {
        let (request, mut violations) = (request.into_inner(), Vec::new());
        let checked = if request.skus.len() > BATCH_MAX {
            Err(format!("must have at most {BATCH_MAX} SKUs"))
        } else {
            let mut skus = request.skus.iter();
            skus.try_for_each(|sku| Sku::parse(sku).map(drop).map_err(|error| error.to_string()))
        };
        take(&mut violations, "skus", checked).ok_or_else(|| status::invalid(violations))?;
        let (mut all, is_shipping_reported) = self.0.unshipped(request.skus).await?;
        let units = all.split_off(&request.from_sku).into_iter();
        let mut units = units.map(|(sku, quantity)| pb::Units { sku, quantity });
        Ok(Response::new(pb::ListUnshippedUnitsResponse {
            units: units.by_ref().take(UNSHIPPED_MAX).collect(),
            next_sku: units.next().unwrap_or_default().sku,
            is_shipping_reported,
        }))
    }

    async fn get_last_hour(
        &self,
        _: Request<pb::GetLastHourRequest>,
    ) -> Result<Response<pb::GetLastHourResponse>, Status> {
        let (minutes, last_day) = self.0.last_hour().await?;
        Ok(Response::new(pb::GetLastHourResponse {
            is_cut: minutes.iter().map(|minute| minute.placed).sum::<i32>() >= ORDERS_MAX,
            minutes: minutes.iter().map(minute).collect(),
            last_day: last_day.into_iter().map(sales).collect(),
        }))
    }
}

fn selection(request: &pb::SearchOrdersRequest, violations: &mut Vec<Violation>) -> Option<Filter> {
    let (has_query, has_ids) = (!request.query.is_empty(), !request.order_ids.is_empty());
    let state = match convert::state(request.state) {
        None if request.state != 0 || !(has_query || has_ids) => {
            Err("must be a state of an order; ListOrders lists all states")
        }
        state => Ok(state),
    };
    let query = has_query.then(|| Remark::parse(&request.query));
    let ids: Result<Vec<OrderId>, String> = if has_query && has_ids {
        Err("must be empty if query is set".to_owned())
    } else if request.order_ids.len() > IDS_MAX {
        Err(format!("must have at most {IDS_MAX} ids"))
    } else {
        let ids = request.order_ids.iter();
        ids.map(|id| OrderId::parse(id).map_err(|error| error.to_string()))
            .collect()
    };
    let state = take(violations, "state", state);
    let query = take(violations, "query", query.transpose());
    let ids = take(violations, "order_ids", ids);
    Some(Filter {
        state: state?,
        query: query?.map(|text| text.as_str().trim().to_owned()),
        ids: ids?.iter().map(|id| id.uuid()).collect(),
        ..Filter::default()
    })
}

fn minute(minute: &Minute) -> pb::Minute {
    pb::Minute {
        start_time: Some(minute.start.into()),
        confirmed_count: minute.confirmed,
        cancelled_count: minute.placed - minute.confirmed - minute.unfinished,
        unfinished_count: minute.unfinished,
        latency_p50_seconds: minute.latency_p50,
        latency_p99_seconds: minute.latency_p99,
        backlog_count: minute.backlog,
    }
}

fn sales(sales: Sales) -> pb::Sales {
    pb::Sales {
        currency: sales.currency,
        order_count: sales.orders,
        total_minor: sales.total_minor,
        is_cut: sales.is_cut,
    }
}
