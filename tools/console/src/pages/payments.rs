//! The payments, the disputes, and one payment with its disputes and its calls to the card processor.

use axum::extract::Path;
use serde_json::json;
use tercet_client::{
    admin::{DisputeFilter, PaymentFilter},
    call,
    failure::Failure,
    view::{DisputeDetailsView, PaymentDetails, PaymentView, ProcessorView},
};
use tercet_contracts::payment::v1 as pb;

use super::{keep, orders, views};
use crate::{
    command::Command,
    page::{Answer, Page},
    visit::Visit,
};

pub(crate) async fn list(visit: Visit) -> Answer {
    let (remote, page_token) = (&visit.remotes.payment, visit.get("page").to_owned());
    let mut command = Command::new("payment list");
    let (payments, next) = if visit.get("failed-refunds").is_empty() {
        let request = visit
            .options::<PaymentFilter>(&mut command)?
            .request(0, page_token);
        let page = call!(remote, payment_service.list_payments, request).await?;
        (page.payments, page.next_page_token)
    } else {
        command = Command::new("payment failed-refunds");
        let request = pb::ListFailedRefundsRequest {
            page_size: 0,
            page_token,
        };
        let page = call!(remote, payment_service.list_failed_refunds, request).await?;
        (page.payments, page.next_page_token)
    };
    let mut failures = Vec::new();
    let order_ids = payments.iter().map(|it| it.order_id.clone()).collect();
    let orders = orders::by_id(&visit, order_ids, &mut failures).await;
    let data = json!({
        "orders": orders,
        "states": PaymentFilter::STATES,
        "payments": views::<PaymentView, _>(payments),
        "next": visit.link_with("page", &next),
    });
    Ok(Page::new("payments.html", data)
        .command(&command)
        .failures(failures))
}

pub(crate) async fn disputes(visit: Visit) -> Answer {
    let mut command = Command::new("payment disputes");
    let filter = visit.options::<DisputeFilter>(&mut command)?;
    let request = filter.request(0, visit.get("page").to_owned());
    let page = call!(
        visit.remotes.payment,
        payment_admin_service.list_disputes,
        request
    )
    .await?;
    let mut failures = Vec::new();
    let order_ids = page.disputes.iter().map(|it| it.order_id.clone()).collect();
    let orders = orders::by_id(&visit, order_ids, &mut failures).await;
    let data = json!({
        "orders": orders,
        "states": DisputeFilter::STATES,
        "disputes": views::<DisputeDetailsView, _>(page.disputes),
        "next": visit.link_with("page", &page.next_page_token),
    });
    Ok(Page::new("disputes.html", data)
        .command(&command)
        .failures(failures))
}

pub(crate) async fn show(visit: Visit, Path(id): Path<String>) -> Answer {
    let payment = fetch(&visit, &id).await?;
    let request = pb::GetProcessorDetailsRequest {
        payment_id: id.clone(),
    };
    let processor = call!(
        visit.remotes.payment,
        payment_admin_service.get_processor_details,
        request
    );
    let mut failures = Vec::new();
    let processor = keep(processor.await, &mut failures).map(ProcessorView::from);
    let is_running = matches!(
        payment.payment.payment_state(),
        pb::payment::State::Charging
            | pb::payment::State::OutcomeUnknown
            | pb::payment::State::Refunding
    );
    let data = json!({
        "it": payment, "processor": processor, "notices": payment.payment.notices(),
        "is_live": is_running, "is_running": is_running,
    });
    let command = Command::new("payment get").argument(&id);
    Ok(Page::new("payment.html", data)
        .command(&command)
        .failures(failures))
}

pub(crate) async fn fetch(visit: &Visit, id: &str) -> Result<PaymentDetails, Failure> {
    let request = pb::GetPaymentRequest {
        payment_id: id.to_owned(),
    };
    Ok(
        call!(visit.remotes.payment, payment_service.get_payment, request)
            .await?
            .into(),
    )
}
