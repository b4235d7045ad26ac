//! Refund a part of a payment, record a repayment, or reopen a payment that was closed without money.

use tercet_client::{
    amount, call,
    failure::{Exit, Failure},
    view::{PaymentView, money},
};
use tercet_contracts::payment::v1::{self as pb, payment::State, refund};

use super::{Form, Outcome, Plan, plan::Target};
use crate::{command::Command, pages::payments};

pub(super) async fn refund<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let payment = payments::fetch(form.visit, form.id).await?.payment;
    let amount = amount::parse(form.value, &payment.currency)?;
    let beyond_debt = !form.visit.get("beyond-debt").is_empty();
    let request = pb::RefundPartRequest {
        beyond_debt,
        refund_id: form.key.clone(),
        payment_id: payment.payment_id.clone(),
        amount_minor: amount.minor,
        currency: payment.currency.clone(),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call = async move {
        let request = &request;
        let has_ended = move || async move {
            let answer = call!(
                form.visit.remotes.payment,
                payment_service.refund_part,
                request.clone()
            )
            .await?;
            is_refunded(answer.refund.unwrap_or_default().state())
        };
        has_ended().await?;
        Outcome::follow(has_ended).await
    };
    let command = Command::new("payment refund")
        .argument(form.id)
        .argument(&amount.decimal());
    let mut plan = plan(form, &payment, "Refund the payment", command, call);
    if beyond_debt {
        plan.command = plan.command.flag("beyond-debt");
        plan.warning = Some("This may be more than the customer is owed.".to_owned());
    }
    let after = money(
        payment.refunded_minor.saturating_add(amount.minor),
        &payment.currency,
    );
    plan.facts.push(("Refunded afterwards", after));
    plan.effect = format!(
        "Refunds {amount} to the card. The order and its stock stay as they are. This cannot be undone."
    );
    plan.refusal = if payment.payment_state() != State::Charged {
        Some("Only a CHARGED payment can be refunded.")
    } else if amount.minor <= 0 || amount.minor > kept_minor(&payment) {
        Some("The amount must be more than zero, and at most what is left of the charge.")
    } else {
        None
    };
    Ok(plan)
}

fn is_refunded(state: refund::State) -> Result<bool, Failure> {
    let what = match state {
        refund::State::Refused => {
            "the refund was not made: the card processor has refused it, or the customer has the money already"
        }
        refund::State::Failed => "the refund has failed, and the customer is owed its amount",
        state => return Ok(state == refund::State::Succeeded),
    };
    Err(Failure::new(Exit::Refused, what)
        .advise("The payment's page has the card processor's answer."))
}

pub(super) async fn record_repayment<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let payment = payments::fetch(form.visit, form.id).await?.payment;
    let beyond_debt = !form.visit.get("beyond-debt").is_empty();
    let amount_minor = payment.owed_minor
        + if beyond_debt {
            payment.unclear_minor
        } else {
            0
        };
    let request = pb::RecordRepaymentRequest {
        beyond_debt,
        payment_id: payment.payment_id.clone(),
        amount_minor,
        currency: payment.currency.clone(),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call = async move {
        call!(
            form.visit.remotes.payment,
            payment_service.record_repayment,
            request
        )
        .await
        .map(|_| Outcome::Done)
    };
    let owed = money(amount_minor, &payment.currency);
    let amount = owed.split(' ').next().unwrap_or_default();
    let command = Command::new("payment repaid")
        .argument(form.id)
        .argument(amount);
    let command = if beyond_debt {
        command.flag("beyond-debt")
    } else {
        command
    };
    Ok(Plan {
        effect: format!(
            "Records that the customer got {owed} without the card processor. It moves no money, and cannot be undone."
        ),
        refusal: (amount_minor == 0).then_some("Nothing is owed to the customer."),
        ..plan(form, &payment, "Record the repayment", command, call)
    })
}

pub(super) async fn reopen<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let payment = payments::fetch(form.visit, form.id).await?.payment;
    let request = pb::DoubtPaymentRequest {
        payment_id: payment.payment_id.clone(),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call = async move {
        call!(
            form.visit.remotes.payment,
            payment_service.doubt_payment,
            request
        )
        .await
        .map(|_| Outcome::Running)
    };
    let command = Command::new("payment reopen").argument(form.id);
    let is_closed = matches!(payment.payment_state(), State::Declined | State::Voided);
    Ok(Plan {
        effect: "Queries the card processor again. If it has captured money, that is refunded."
            .into(),
        refusal: (!is_closed).then_some("Only a DECLINED or VOIDED payment can be reopened."),
        ..plan(form, &payment, "Reopen the payment", command, call)
    })
}

/// The amount that the customer has paid and not got back.
pub(super) fn kept_minor(it: &PaymentView) -> i64 {
    (it.captured_minor - it.refunded_minor - it.repaid_minor - it.charged_back_minor).max(0)
}

fn plan<'a>(
    form: &'a Form<'a>,
    payment: &PaymentView,
    title: &'static str,
    command: Command,
    call: impl Future<Output = Result<Outcome, Failure>> + Send + 'a,
) -> Plan<'a> {
    let sum = |minor| money(minor, &payment.currency);
    let mut facts = vec![
        ("Payment", payment.payment_id.clone()),
        ("State", payment.state.clone()),
        ("Captured", sum(payment.captured_minor)),
        ("Refunded", sum(payment.refunded_minor)),
    ];
    let others = [
        ("On its way", payment.pending_refund_minor),
        ("Owed", payment.owed_minor),
        ("Repaid", payment.repaid_minor),
        ("Disputed", payment.disputed_minor),
        ("Charged back", payment.charged_back_minor),
    ];
    facts.extend(
        others
            .into_iter()
            .filter(|(_, minor)| *minor > 0)
            .map(|(term, minor)| (term, sum(minor))),
    );
    let target = Target::Logged(&form.visit.remotes.payment, payment.payment_id.clone());
    Plan {
        facts,
        ..Plan::followed(
            title,
            command,
            (target, format!("/payments/{}", payment.payment_id)),
            call,
        )
    }
}
