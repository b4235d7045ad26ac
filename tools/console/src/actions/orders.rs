//! Cancel an order, and rebuild the history of all orders.

use tercet_client::{
    call,
    failure::Failure,
    remote::with_operator,
    send,
    view::{OrderView, money},
};
use tercet_contracts::order::v1::{self as pb, order::State};

use super::{Form, Plan};
use crate::{command::Command, wording};

pub(super) async fn cancel<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let remote = &form.visit.remotes.order;
    let order = OrderView::fetch(remote, form.id.to_owned()).await?;
    let claimed = order
        .is_with_warehouse()
        .then_some("The warehouse has the order. Take a return instead.");
    let cancelled = matches!(order.order_state(), State::Cancelling | State::Cancelled)
        .then_some("The order is cancelled already, or being cancelled.");
    let call = async move {
        let request = remote.keyed(
            pb::CancelOrderRequest {
                order_id: form.id.to_owned(),
            },
            &form.request_id,
        )?;
        send!(
            remote,
            order_service.cancel_order,
            with_operator(request, &form.actor, &form.reason)
        )
        .await
    };
    let (command, back) = (
        Command::new("order cancel").argument(form.id),
        format!("/orders/{}", order.order_id),
    );
    Ok(Plan {
        effect: "Cancels the order in the name of the shop: any charge is refunded, and the stock is returned.".into(),
        facts: vec![
            ("Order", wording::name(&order)),
            ("Customer", order.customer_id.clone()),
            ("Total", money(order.total_minor, &order.currency)),
            ("Goods", wording::all_goods(&order)),
            ("State", order.state.clone()),
        ],
        refusal: cancelled.or(claimed),
        seen: order.state,
        ..Plan::new("Cancel the order", command, back, call)
    })
}

pub(super) fn rebuild_history<'a>(form: &'a Form<'a>) -> Plan<'a> {
    let request = pb::RebuildOrderHistoryRequest {
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call = async move {
        call!(
            form.visit.remotes.order,
            order_history_service.rebuild_order_history,
            request
        )
        .await
    };
    let command = Command::new("order rebuild-history").flag("yes");
    Plan {
        effect: "Deletes the events in the timelines of all orders, and reads them from Kafka again. No order changes.".into(),
        warning: Some("Events that the topics no longer hold are lost from the history.".into()),
        confirmation: Some("rebuild".into()),
        ..Plan::new("Rebuild the order history", command, "/bulk-jobs".into(), call)
    }
}
