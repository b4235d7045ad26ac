//! The request for a page of payments, and that page with the token of the next.

use tercet_contracts::payment::v1::{self as pb, payment::State};
use tercet_grpc_status::FieldViolations;
use tercet_participant::protocol::complete;
use tercet_service_kit::page_token::{self, TimePosition};
use tonic::Status as GrpcStatus;

use crate::grpc::convert::responses::{payment, status_of};
use crate::{
    domain::{Status, payment::Payment},
    store::payments::Filter,
};

pub(crate) const PAGE_DEFAULT: u32 = 50;
pub(crate) const PAGE_MAX: u32 = 200;

/// One page of the list.
#[derive(Debug)]
pub(crate) struct Query {
    pub filter: Filter,
    pub after: Option<TimePosition>,
    pub limit: u32,
}

pub(crate) fn list_payments(request: &pb::ListPaymentsRequest) -> Result<Query, GrpcStatus> {
    query(request, false)
}

pub(crate) fn list_failed_refunds(
    request: pb::ListFailedRefundsRequest,
) -> Result<Query, GrpcStatus> {
    let request = pb::ListPaymentsRequest {
        page_size: request.page_size,
        page_token: request.page_token,
        state: State::Unspecified.into(),
    };
    query(&request, true)
}

fn query(request: &pb::ListPaymentsRequest, refund_failed: bool) -> Result<Query, GrpcStatus> {
    let mut violations = FieldViolations::default();
    let size = page_token::size(request.page_size, PAGE_DEFAULT, PAGE_MAX);
    let limit = violations.take("page_size", size);
    let known = State::try_from(request.state).map_err(|_| "is not a state of a payment");
    let status = violations.take("state", known).and_then(status_of);
    let filter = Filter {
        status,
        refund_failed,
    };
    let after = page_token::decode(&token_scope(filter), &request.page_token);
    let after = violations.take("page_token", after);
    let parsed = (|| {
        Some(Query {
            filter,
            after: after?,
            limit: limit?,
        })
    })();
    complete(parsed, violations)
}

fn token_scope(filter: Filter) -> String {
    let failed = if filter.refund_failed { " failed" } else { "" };
    let state = filter.status.map_or("", Status::as_str);
    format!("payments state={state}{failed}")
}

pub(crate) fn page(payments: Vec<Payment>, more: bool, filter: Filter) -> pb::ListPaymentsResponse {
    let last = payments.last().filter(|_| more);
    let next_page_token = last.map(|last| {
        let at = last.created_at;
        let id = last.id.uuid();
        page_token::encode(&token_scope(filter), &TimePosition { at, id })
    });
    pb::ListPaymentsResponse {
        next_page_token: next_page_token.unwrap_or_default(),
        payments: payments.into_iter().map(payment).collect(),
    }
}
