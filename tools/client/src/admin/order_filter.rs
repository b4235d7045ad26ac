//! The options that select orders.

use clap::Args;
use tercet_contracts::order::v1::{self as pb, order::State};

use crate::{call, failure::Failure, remote::Remote, settings::parse_name};

#[derive(Debug, Clone, Args)]
pub struct OrderFilter {
    /// Only this customer's
    #[arg(long, value_name = "ID", value_parser = parse_name)]
    customer: Option<String>,
    /// Only orders in this state; not for customers
    #[arg(long, value_parser = Self::STATES, ignore_case = true)]
    state: Option<String>,
    /// Only those with this number of the shop
    #[arg(long, value_name = "TEXT", value_parser = parse_name)]
    reference: Option<String>,
    /// Only those with this customer, reference, tracking number or title in the console, in any case; not for customers
    #[arg(long, value_name = "TEXT", conflicts_with = "reference", value_parser = parse_name)]
    search: Option<String>,
}

impl OrderFilter {
    pub const STATES: [&str; 4] = ["pending", "confirmed", "cancelling", "cancelled"];

    /// A page of orders, and the token of the next.
    pub async fn list(
        &self,
        remote: &Remote,
        page_size: i32,
        page_token: String,
    ) -> Result<(Vec<pb::Order>, String), Failure> {
        let customer_id = self.customer.clone().unwrap_or_default();
        let name = self
            .state
            .as_ref()
            .map(|it| format!("STATE_{}", it.to_uppercase()));
        let state = name
            .and_then(|it| State::from_str_name(&it))
            .unwrap_or_default();
        let query = self.search.clone().unwrap_or_default();
        if self.reference.is_none() && (self.state.is_some() || !query.is_empty()) {
            let request = pb::SearchOrdersRequest {
                page_size,
                page_token,
                state: state.into(),
                customer_id,
                query,
                ..Default::default()
            };
            let page = call!(remote, order_report_service.search_orders, request).await?;
            return Ok((page.orders, page.next_page_token));
        }
        let request = pb::ListOrdersRequest {
            page_size,
            page_token,
            customer_id,
            state: state.into(),
            reference: self.reference.clone().unwrap_or_default(),
            ..Default::default()
        };
        let page = call!(remote, order_service.list_orders, request).await?;
        Ok((page.orders, page.next_page_token))
    }
}
