//! Refund a part of a payment, record a repayment, or reopen a payment that was closed without money.

use tercet_client::{
    amount, call,
    failure::Failure,
    view::{PaymentView, money},
};
use tercet_contracts::payment::v1::{self as pb, payment::State};

use super::{Form, Plan};
use crate::{command::Command, pages::payments};

pub(super) async fn refund<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let payment = payments::fetch(form.visit, form.id).await?.payment;
    let amount = amount::parse(form.value, &payment.currency)?;
    let request = pb::RefundPartRequest {
        refund_id: form.request_id.clone(),
        payment_id: payment.payment_id.clone(),
        amount_minor: amount.minor,
        currency: payment.currency.clone(),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call = async move {
        call!(
            form.visit.remotes.payment,
            payment_service.refund_part,
            request
        )
        .await
    };
    let command = Command::new("payment refund")
        .argument(form.id)
        .argument(form.value);
    let mut plan = plan(&payment, "Refund the payment", command, call);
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

pub(super) async fn record_repayment<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let payment = payments::fetch(form.visit, form.id).await?.payment;
    let request = pb::RecordRepaymentRequest {
        payment_id: payment.payment_id.clone(),
        amount_minor: payment.owed_minor,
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
    };
    let owed = money(payment.owed_minor, &payment.currency);
    let amount = owed.split(' ').next().unwrap_or_default();
    let command = Command::new("payment repaid")
        .argument(form.id)
        .argument(amount);
    Ok(Plan {
        effect: format!(
            "Records that the customer got {owed} without the card processor. It moves no money, and cannot be undone."
        ),
        refusal: (payment.owed_minor == 0).then_some("Nothing is owed to the customer."),
        ..plan(&payment, "Record the repayment", command, call)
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
    };
    let command = Command::new("payment reopen").argument(form.id);
    let is_closed = matches!(payment.payment_state(), State::Declined | State::Voided);
    Ok(Plan {
        effect: "Queries the card processor again. If it has captured money, that is refunded."
            .into(),
        refusal: (!is_closed).then_some("Only a DECLINED or VOIDED payment can be reopened."),
        ..plan(&payment, "Reopen the payment", command, call)
    })
}

/// The amount that the customer has paid and not got back.
pub(super) fn kept_minor(it: &PaymentView) -> i64 {
    (it.captured_minor - it.refunded_minor - it.repaid_minor - it.charged_back_minor).max(0)
}

fn plan<'a, T>(
    it: &PaymentView,
    title: &'static str,
    command: Command,
    call: impl Future<Output = Result<T, Failure>> + Send + 'a,
) -> Plan<'a> {
    Plan {
        seen: format!("{} {} {}", it.state, kept_minor(it), it.owed_minor),
        facts: vec![
            ("Payment", it.payment_id.clone()),
            ("State", it.state.clone()),
            ("Captured", money(it.captured_minor, &it.currency)),
            ("Refunded", money(it.refunded_minor, &it.currency)),
        ],
        ..Plan::new(title, command, format!("/payments/{}", it.payment_id), call)
    }
}
