//! Retry, skip a step of, compensate and close one saga.

use futures::FutureExt as _;
use tercet_client::{
    admin::End,
    call,
    failure::Failure,
    view::{PaymentView, SagaView, WholeSagaView, money},
};
use tercet_contracts::{
    inventory::v1::reservation::State as Reservation, payment::v1::payment::State as Payment,
    saga::v1 as pb,
};

use super::{Form, Outcome, Plan, payments::kept_minor, plan::Target};
use crate::{
    command::Command,
    pages::{optional, orders, payments},
    refusals::{
        close_as_undone_refusal, close_order_refusal, close_refusal, compensate_refusal,
        retry_refusal, skip_refusal,
    },
};

pub(super) async fn retry<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (whole, saga_id, wish) = fetch(form).await?;
    let request = pb::RetrySagaRequest {
        saga_id,
        wish: Some(wish),
    };
    let call = async move {
        call!(
            form.visit.remotes.order,
            saga_admin_service.retry_saga,
            request
        )
        .await
    };
    Ok(Plan {
        effect: "Sends the saga's outstanding command again now. It takes effect at most once."
            .into(),
        refusal: retry_refusal(&whole),
        ..plan(
            form,
            &whole,
            ("Retry the saga", Outcome::Running),
            "saga retry",
            call,
        )
    })
}

pub(super) async fn skip<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (whole, saga_id, wish) = fetch(form).await?;
    let call = form.visit.remotes.order.skip_step(saga_id, wish);
    let step = &whole.saga.step;
    let (title, effect) = if whole.saga.is_backward() {
        let effect = format!(
            "Leaves out the undo of {step}, and runs the earlier undos. What {step} did remains until you remove it at its participant. This cannot be undone."
        );
        ("Skip the undo", effect)
    } else {
        let effect = format!(
            "Continues the saga after {step}, without a result of that step. Its command is not sent again, but may still take effect unless it was refused. This cannot be undone."
        );
        ("Skip the step", effect)
    };
    Ok(Plan {
        effect,
        refusal: skip_refusal(&whole),
        confirmation: Some(step.clone()),
        ..plan(form, &whole, (title, Outcome::Running), "saga skip", call)
    })
}

pub(super) async fn compensate<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (whole, saga_id, wish) = fetch(form).await?;
    let request = pb::TurnBackSagaRequest {
        saga_id,
        wish: Some(wish),
    };
    let call = async move {
        call!(
            form.visit.remotes.order,
            saga_admin_service.turn_back_saga,
            request
        )
        .await
    };
    let effect = if form.visit.is_order(&whole.saga) {
        "Compensates the saga: any charge is refunded, the stock is released, and the order is cancelled."
    } else {
        "Compensates the saga: its steps are undone, the last one first."
    };
    Ok(Plan {
        effect: effect.into(),
        refusal: compensate_refusal(&whole),
        ..plan(
            form,
            &whole,
            ("Compensate the saga", Outcome::Running),
            "saga compensate",
            call,
        )
    })
}

pub(super) async fn close<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let end = match form.value {
        "done" | "confirmed" => End::Done,
        "undone" | "cancelled" => End::Undone,
        _ => return Err(Failure::usage("the saga must end as done or as undone")),
    };
    let (whole, saga_id, wish) = fetch(form).await?;
    let call = form.visit.remotes.order.close_saga(saga_id, wish, end);
    let mut plan = plan(
        form,
        &whole,
        ("Close the saga", Outcome::Done),
        "saga close",
        call,
    );
    let (saga, is_order) = (&whole.saga, form.visit.is_order(&whole.saga));
    plan.refusal = match end {
        _ if is_order => close_order_refusal(&whole, end),
        End::Done => close_refusal(&whole),
        End::Undone => close_as_undone_refusal(&whole),
    };
    let not_run = whole.close_warning(end);
    if is_order && !tercet_order_model::saga::is_returning(&saga.kind) {
        return close_order(form, saga, end, not_run, plan).await;
    }
    let end = match end {
        End::Done => "done",
        End::Undone => "undone",
    };
    let check = format!("First make sure at its participants that the steps are {end}.");
    Ok(Plan {
        effect: format!(
            "Ends the saga as FAILED, and treats its steps as {end}. No further command is sent. This cannot be undone."
        ),
        warning: warning([not_run, Some(check)]),
        confirmation: Some(saga.saga_id.clone()),
        command: plan.command.option("as", end),
        ..plan
    })
}

/// Shows money and stock, because closing settles neither. So it needs both participants.
async fn close_order<'a>(
    form: &Form<'_>,
    saga: &SagaView,
    end: End,
    not_run: Option<String>,
    mut plan: Plan<'a>,
) -> Result<Plan<'a>, Failure> {
    let value = match end {
        End::Done => "confirmed",
        End::Undone => "cancelled",
    };
    plan.command = plan.command.option("as", value);
    // The refusal must not wait for the participant that is down.
    if tercet_order_model::saga::awaits_answer(&saga.stuck_reason) {
        return Ok(plan);
    }
    let order = orders::fetch(form.visit, &saga.order_id).await?;
    let payment = optional(payments::fetch(form.visit, &order.payment_id).await)?;
    let payment = payment.map(|it| it.payment);
    let stock = orders::reservation_state(form.visit, &order).await?;
    let paid = payment.as_ref().map(PaymentView::payment_state);
    let is_settled = is_settled(end, paid, stock);
    let kept = payment.as_ref().map_or(0, kept_minor);
    let or_none = |state: Option<String>| state.unwrap_or_else(|| "none".to_owned());
    plan.facts.extend([
        ("Payment", or_none(payment.map(|it| it.state))),
        ("Money kept", money(kept, &order.currency)),
        ("Reservation", or_none(stock.map(orders::reservation_name))),
    ]);
    let unsettled = format!("Money or stock is not what a {value} order needs. Settle it first.");
    // What payment-service still retries must not be settled by hand.
    let must_settle = !is_settled && saga.money_warning().is_none();
    Ok(Plan {
        effect: format!(
            "Ends the saga as FAILED and the order as {value}. No further command is sent. This cannot be undone."
        ),
        warning: warning([not_run, must_settle.then_some(unsettled)]),
        confirmation: Some(saga.order_id.clone()),
        ..plan
    })
}

fn warning(sentences: [Option<String>; 2]) -> Option<String> {
    let sentences = sentences.into_iter().flatten();
    sentences.reduce(|first, second| format!("{first} {second}"))
}

/// Whether money and stock are as an order with this end needs them.
fn is_settled(end: End, payment: Option<Payment>, stock: Option<Reservation>) -> bool {
    if end == End::Done {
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

/// The form's id may be a subject's, whose latest saga can change. So the call gets the id of the saga that is shown.
async fn fetch(form: &Form<'_>) -> Result<(WholeSagaView, String, pb::Wish), Failure> {
    let whole = form.visit.remotes.order.saga(form.id).await?;
    let wish = pb::Wish {
        actor: form.actor.clone(),
        reason: form.reason.clone(),
        expected_version: whole.saga.version,
    };
    let saga_id = whole.saga.saga_id.clone();
    Ok((whole, saga_id, wish))
}

fn plan<'a, T>(
    form: &Form<'_>,
    whole: &WholeSagaView,
    (title, outcome): (&'static str, Outcome),
    command: &'static str,
    call: impl Future<Output = Result<T, Failure>> + Send + 'a,
) -> Plan<'a> {
    let saga = &whole.saga;
    let SagaView {
        status,
        command_id,
        stuck_reason,
        epoch,
        ..
    } = saga;
    let command = Command::new(command).argument(&saga.saga_id);
    let (subject, back) = if form.visit.is_order(saga) {
        ("Order", format!("/orders/{}", saga.order_id))
    } else {
        ("Subject", format!("/sagas/{}", saga.saga_id))
    };
    Plan {
        facts: vec![
            (subject, saga.subject_id().to_owned()),
            ("Saga", format!("{}, {status}", saga.kind)),
            (
                "Step",
                format!("{} {}", saga.step, saga.direction.to_lowercase()),
            ),
            ("Stuck reason", whole.stuck_cause.clone()),
            (
                "Last error",
                whole
                    .last_errors
                    .get(&saga.step)
                    .cloned()
                    .unwrap_or_default(),
            ),
            ("Waiting reason", saga.waiting_reason.clone()),
        ],
        // Not the version: it rises whenever a timer resends the command, also while a reason is typed.
        state: format!("{status} {command_id} {stuck_reason} {epoch}"),
        ..Plan::followed(
            title,
            command,
            (Target::Versioned, back),
            call.map(move |answer| answer.map(|_| outcome)),
        )
    }
}
