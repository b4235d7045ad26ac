//! Claim an order, give it back, report a parcel, and take a return. The form's value has the lines.

use tercet_client::{
    after_sale::{ParcelOptions, ReturnOptions, parse_units},
    call,
    failure::Failure,
    remote::{required, with_operator},
    send,
    view::{ReturnView, WholeOrderView, money, state},
};
use tercet_contracts::{current::order::v1 as pb, message};
use tonic::Request;

use super::{Form, Plan};
use crate::command::Command;

pub(super) async fn claim<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, order_id) = (&form.visit.remotes.order, form.id.to_owned());
    let request = signed(
        form,
        remote.request(message!(pb::ClaimOrderRequest { order_id })),
    );
    let call = async move { send!(remote, order_service.claim_order, request).await };
    let effect = "Takes the order for packing. It can no longer be cancelled.";
    plan(
        form,
        ("Claim the order", effect),
        Command::new("order claim").argument(form.id),
        call,
    )
    .await
}

pub(super) async fn release<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, order_id) = (&form.visit.remotes.order, form.id.to_owned());
    let request = signed(
        form,
        remote.request(message!(pb::ReleaseClaimRequest { order_id })),
    );
    let call = async move { send!(remote, order_service.release_claim, request).await };
    let effect = "What is not shipped waits for the warehouse again, and the customer can drop it.";
    plan(
        form,
        ("Give the claim back", effect),
        Command::new("order release").argument(form.id),
        call,
    )
    .await
}

pub(super) async fn ship<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, (mut command, lines)) = (&form.visit.remotes.order, lines(form, "order ship")?);
    let message = form
        .visit
        .options::<ParcelOptions>(&mut command)?
        .request(form.id.to_owned(), lines);
    let facts = [
        ("Tracking number", message.tracking_number.clone()),
        ("Lines", form.value.to_owned()),
        (
            "Reported as",
            state(message.state().as_str_name(), "STATE_"),
        ),
    ];
    let request = signed(form, remote.request(message));
    let call = async move { send!(remote, order_service.report_shipment, request).await };
    let effect =
        "Records the parcel. Without lines, a new one has all that is left. This cannot be undone.";
    let mut plan = plan(form, ("Report the parcel", effect), command, call).await?;
    plan.facts.extend(facts);
    Ok(plan)
}

pub(super) async fn take_back<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, (mut command, lines)) = (&form.visit.remotes.order, lines(form, "order return")?);
    let message = form
        .visit
        .options::<ReturnOptions>(&mut command)?
        .request(form.id.to_owned(), lines);
    let mut quote = message.clone();
    quote.validate_only = true;
    let effect = match call!(remote, order_service.return_lines, quote).await {
        Ok(quote) => {
            let planned = ReturnView::from(required(quote.order_return, "return")?);
            let amount = money(
                planned.amount_minor,
                &required(quote.order, "order")?.currency,
            );
            format!(
                "Refunds {amount} for {}, or what is left of the charge if that is less. This cannot be undone.",
                planned.content()
            )
        }
        Err(failure) if form.request_id.is_empty() => return Err(failure),
        // The form may be sent a second time, and then its key decides.
        Err(_) => String::new(),
    };
    let call = async move {
        let request = signed(form, remote.keyed(message, &form.request_id)?);
        send!(remote, order_service.return_lines, request).await
    };
    plan(form, ("Take the return", &effect), command, call).await
}

fn signed<T>(form: &Form<'_>, request: Request<T>) -> Request<T> {
    with_operator(request, &form.actor, &form.reason)
}

fn lines(form: &Form<'_>, name: &'static str) -> Result<(Command, Vec<pb::Units>), Failure> {
    let words = form.value.split(',').flat_map(str::split_whitespace);
    let lines: Result<_, _> = words.clone().map(parse_units).collect();
    let command = words.fold(Command::new(name).argument(form.id), Command::argument);
    Ok((command, lines.map_err(Failure::usage)?))
}

async fn plan<'a, T>(
    form: &Form<'_>,
    (title, effect): (&'static str, &str),
    command: Command,
    call: impl Future<Output = Result<T, Failure>> + Send + 'a,
) -> Result<Plan<'a>, Failure> {
    let order = WholeOrderView::fetch(&form.visit.remotes.order, form.id.to_owned()).await?;
    Ok(Plan {
        effect: effect.to_owned(),
        facts: vec![
            ("Order", order.order_id.clone()),
            ("Basket", order.basket()),
            ("Stage", order.stage),
        ],
        ..Plan::new(title, command, format!("/orders/{}", order.order_id), call)
    })
}
