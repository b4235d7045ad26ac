//! Cancel an order, and rebuild the history of all orders.

use tercet_client::{
    call,
    failure::{Exit, Failure},
    send,
    view::OrderView,
    write_off::WriteOff,
};
use tercet_contracts::order::v1::{self as pb, order::State};

use super::{
    Form, Outcome, Plan,
    after_sale::{goods, lines, plan_for, send_return, signed},
    plan::Target,
};
use crate::{command::Command, pages::orders, wording};

pub(super) async fn cancel<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let remote = &form.visit.remotes.order;
    let (order, (_, unsellable)) = (orders::fetch(form.visit, form.id).await?, lines(form, "")?);
    let command = unsellable.iter().fold(
        Command::new("order cancel").argument(form.id),
        |command, line| command.option("unsellable", &format!("{}={}", line.sku, line.quantity)),
    );
    let facts = [
        ("Goods", wording::all_goods(&order)),
        ("Not restocked", goods(&order, &unsellable)),
    ];
    let first = (!unsellable.is_empty())
        .then(|| WriteOff::new(&order, unsellable))
        .transpose()?;
    let cancel = async move {
        let order_id = form.id.to_owned();
        let request = signed(
            form,
            remote.keyed(pb::CancelOrderRequest { order_id }, &form.key)?,
        );
        send!(remote, order_service.cancel_order, request).await?;
        Outcome::follow(
            move || async move { is_cancelled(&orders::fetch(form.visit, form.id).await?) },
        )
        .await
    };
    let call = async move {
        let Some(first) = first else {
            return cancel.await;
        };
        let outcome = send_return(form, first.request, &first.key).await;
        WriteOff::check(outcome.map(|outcome| outcome != Outcome::Running))?;
        cancel.await.map_err(WriteOff::stays)
    };
    let effect = "Cancels the order in the name of the shop: any charge is refunded, and the stock is returned.";
    let mut plan = plan_for(form, &order, ("Cancel the order", effect), command, call);
    plan.facts.extend(facts);
    if matches!(order.order_state(), State::Cancelling | State::Cancelled) {
        plan.refusal = Some("The order is cancelled already, or being cancelled.");
    } else if order.is_with_warehouse() {
        plan.refusal = Some("The warehouse has the order. Take a return instead.");
    } else if order.order_state() == State::Confirmed {
        plan.lines = wording::shown(&order)
            .get("lines")
            .cloned()
            .unwrap_or_default();
    }
    Ok(plan)
}

fn is_cancelled(order: &OrderView) -> Result<bool, Failure> {
    if order.order_state() != State::Confirmed {
        return Ok(order.has_ended());
    }
    let what = format!("the order stays as it is: {}", wording::words(&order.stage));
    Err(Failure::new(Exit::Refused, what))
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
        ..Plan::new("Rebuild the order history", command, (Target::Logged(&form.visit.remotes.order, String::new()), "/bulk-jobs".into()), call)
    }
}
