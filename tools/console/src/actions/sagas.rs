//! Retry, compensate and close one saga.

use tercet_client::{
    call,
    failure::Failure,
    remote::required,
    view::{PaymentView, SagaView, money},
};
use tercet_contracts::{
    inventory::v1::reservation::State as Reservation,
    payment::v1::payment::State as Payment,
    saga::v1::{self as pb, close_saga_request::OrderEnd},
};

use super::{Form, Plan, payments::kept_minor};
use crate::{
    command::Command,
    pages::{optional, orders, payments},
    refusals::{close_refusal, compensate_refusal, retry_refusal},
};

pub(super) async fn retry<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (saga, saga_id, wish) = fetch(form).await?;
    let call = async move {
        call!(
            form.visit.remotes.order,
            sagas.retry_saga,
            pb::RetrySagaRequest { saga_id, wish }
        )
        .await
    };
    Ok(Plan {
        effect: "Sends the saga's outstanding command again now. It takes effect at most once."
            .into(),
        refusal: retry_refusal(&saga),
        ..plan(&saga, "Retry the saga", "saga retry", call)
    })
}

pub(super) async fn compensate<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (saga, saga_id, wish) = fetch(form).await?;
    let request = pb::TurnBackSagaRequest { saga_id, wish };
    let call = async move { call!(form.visit.remotes.order, sagas.turn_back_saga, request).await };
    let effect = if saga.is_of_an_order() {
        "Compensates the saga: any charge is refunded, the stock is released, and the order is cancelled."
    } else {
        "Compensates the saga: its steps are undone, the last one first."
    };
    Ok(Plan {
        effect: effect.into(),
        refusal: compensate_refusal(&saga),
        ..plan(&saga, "Compensate the saga", "saga compensate", call)
    })
}

/// Shows money and stock, because closing settles neither. So it needs both participants.
pub(super) async fn close<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let end = match form.value {
        "confirmed" => OrderEnd::Confirmed,
        "cancelled" => OrderEnd::Cancelled,
        _ => {
            return Err(Failure::usage(
                "the order must end as confirmed or as cancelled",
            ));
        }
    };
    let (saga, saga_id, wish) = fetch(form).await?;
    let request = pb::CloseSagaRequest {
        saga_id,
        wish,
        order_end: end.into(),
    };
    let call = async move { call!(form.visit.remotes.order, sagas.close_saga, request).await };
    let mut plan = plan(&saga, "Close the saga", "saga close", call);
    let is_return = tercet_order_model::saga::is_returning(&saga.kind);
    if is_return || !saga.is_of_an_order() {
        let end = if is_return || end == OrderEnd::Confirmed {
            "done"
        } else {
            "undone"
        };
        return Ok(Plan {
            effect: format!(
                "Ends the saga as FAILED, and treats its steps as {end}. No further command is sent. This cannot be undone."
            ),
            warning: Some(format!(
                "First make sure at its participants that the steps are {end}."
            )),
            refusal: close_refusal(&saga),
            confirmation: Some(saga.saga_id),
            command: plan.command.option("as", end),
            ..plan
        });
    }
    let order = orders::fetch(form.visit, &saga.order_id).await?;
    let payment = optional(payments::fetch(form.visit, &order.payment_id).await)?;
    let payment = payment.map(|it| it.payment);
    let stock = orders::reservation_state(form.visit, &order).await?;
    let is_settled = is_settled(end, payment.as_ref().map(PaymentView::state), stock);
    let kept = payment.as_ref().map_or(0, kept_minor);
    let or_none = |state: Option<String>| state.unwrap_or_else(|| "none".to_owned());
    plan.facts.extend([
        ("Payment", or_none(payment.map(|it| it.state))),
        ("Money kept", money(kept, &order.currency)),
        ("Reservation", or_none(stock.map(orders::reservation_name))),
    ]);
    let value = form.value;
    Ok(Plan {
        effect: format!(
            "Ends the saga as FAILED and the order as {value}. No further command is sent. This cannot be undone."
        ),
        warning: (!is_settled)
            .then(|| format!("Money or stock is not what a {value} order needs. Settle it first.")),
        refusal: close_refusal(&saga),
        confirmation: Some(saga.order_id),
        command: plan.command.option("order", value),
        ..plan
    })
}

/// Whether money and stock are as an order with this end needs them.
fn is_settled(end: OrderEnd, payment: Option<Payment>, stock: Option<Reservation>) -> bool {
    if end == OrderEnd::Confirmed {
        return payment == Some(Payment::Charged) && stock == Some(Reservation::Committed);
    }
    let unpaid = [Payment::Declined, Payment::Voided, Payment::Refunded];
    let unsold = [
        Reservation::Refused,
        Reservation::Released,
        Reservation::Expired,
        Reservation::Returned,
    ];
    payment.is_none_or(|it| unpaid.contains(&it)) && stock.is_none_or(|it| unsold.contains(&it))
}

async fn fetch(form: &Form<'_>) -> Result<(SagaView, String, Option<pb::Wish>), Failure> {
    let request = pb::GetSagaRequest {
        saga_id: form.id.to_owned(),
    };
    let answer = call!(form.visit.remotes.order, sagas.get_saga, request).await?;
    let saga = SagaView::from(required(answer.saga, "saga")?);
    let wish = pb::Wish {
        actor: form.actor.clone(),
        reason: form.reason.clone(),
        expected_version: saga.version,
    };
    let saga_id = saga.saga_id.clone();
    Ok((saga, saga_id, Some(wish)))
}

fn plan<'a, T>(
    saga: &SagaView,
    title: &'static str,
    command: &'static str,
    call: impl Future<Output = Result<T, Failure>> + Send + 'a,
) -> Plan<'a> {
    let SagaView {
        status,
        command_id,
        stuck_reason,
        epoch,
        ..
    } = saga;
    let command = Command::new(command).argument(&saga.saga_id);
    let (subject, back) = if saga.is_of_an_order() {
        ("Order", format!("/orders/{}", saga.order_id))
    } else {
        ("Subject", format!("/sagas/{}", saga.saga_id))
    };
    Plan {
        facts: vec![
            (subject, saga.order_id.clone()),
            ("Saga", format!("{}, {status}", saga.kind)),
            (
                "Step",
                format!("{} {}", saga.step, saga.direction.to_lowercase()),
            ),
            ("Stuck reason", stuck_reason.clone()),
            ("Waiting reason", saga.waiting_reason.clone()),
        ],
        // Not the version: it rises whenever a timer resends the command, also while a reason is typed.
        seen: format!("{status} {command_id} {stuck_reason} {epoch}"),
        ..Plan::new(title, command, back, call)
    }
}
