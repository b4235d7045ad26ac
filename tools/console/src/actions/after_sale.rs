//! Claim an order, give it back, report a parcel, take a return, and send a replacement. The form's value has
//! the lines.

use tercet_client::{
    after_sale::{ParcelOptions, ReturnAmount, ReturnOptions, parse_units, replacement},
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
    let remote = &form.visit.remotes.order;
    let order = WholeOrderView::fetch(remote, form.id.to_owned()).await?;
    let accept_withdrawn = !form.visit.get("accept-withdrawn").is_empty();
    let message = message!(pb::ClaimOrderRequest {
        order_id: form.id.to_owned(),
        accept_withdrawn
    });
    let request = signed(form, remote.request(message));
    let call = async move { send!(remote, order_service.claim_order, request).await };
    let effect = "Takes the order for packing. It can no longer be cancelled.";
    let command = Command::new("order claim").argument(form.id);
    let mut plan = plan_for(&order, ("Claim the order", effect), command, call);
    if accept_withdrawn {
        plan.command = plan.command.flag("accept-withdrawn");
        // The operator accepts the amount that the preview has shown, and no other.
        plan.seen = order.withdrawn_minor.to_string();
    }
    if order.withdrawn_minor > 0 {
        plan.warning = Some(format!(
            "A dispute or a refund has withdrawn {} of the payment.",
            order.withdrawn()
        ));
    }
    Ok(plan)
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
        ("Replaces", message.replaces_tracking_number.clone()),
        (
            "Reported as",
            state(message.state().as_str_name(), "STATE_"),
        ),
    ];
    let effect = if message.extra || !message.replaces_tracking_number.is_empty() {
        "Records a further parcel, which takes none of the units that are left. This cannot be undone."
    } else {
        "Records the parcel. Without lines, a new one has all that is left. This cannot be undone."
    };
    let request = signed(form, remote.request(message));
    let call = async move { send!(remote, order_service.report_shipment, request).await };
    let mut plan = plan(form, ("Report the parcel", effect), command, call).await?;
    plan.facts.extend(facts);
    Ok(plan)
}

pub(super) async fn take_back<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, (mut command, lines)) = (&form.visit.remotes.order, lines(form, "order return")?);
    let mut message = form
        .visit
        .options::<ReturnOptions>(&mut command)?
        .request(form.id.to_owned(), lines);
    let amount = form.visit.options::<ReturnAmount>(&mut command)?;
    message.amount_minor = amount.minor(remote, form.id).await?;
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

pub(super) async fn replace<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let remote = &form.visit.remotes.order;
    let (command, lines) = lines(form, "order replace")?;
    let order = WholeOrderView::fetch(remote, form.id.to_owned()).await?;
    let message = replacement(&order, lines);
    let mut quote = message.clone();
    quote.validate_only = true;
    let effect = match call!(remote, order_service.place_order, quote).await {
        Ok(quote) => format!(
            "Places a free order of {} for the same customer. It takes stock, and waits for the warehouse.",
            WholeOrderView::of(quote.order)?.basket()
        ),
        Err(failure) if form.request_id.is_empty() => return Err(failure),
        // The form may be sent a second time, and then its key decides.
        Err(_) => String::new(),
    };
    let call = async move {
        let request = signed(form, remote.keyed(message, &form.request_id)?);
        send!(remote, order_service.place_order, request).await
    };
    Ok(Plan {
        // The new order has no id yet, and this list begins with the newest. Placing writes no audit row, so
        // `placed` makes the page say where it is recorded.
        back: "/orders?placed=1".to_owned(),
        ..plan_for(&order, ("Send the replacement", &effect), command, call)
    })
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
    title_and_effect: (&'static str, &str),
    command: Command,
    call: impl Future<Output = Result<T, Failure>> + Send + 'a,
) -> Result<Plan<'a>, Failure> {
    let order = WholeOrderView::fetch(&form.visit.remotes.order, form.id.to_owned()).await?;
    Ok(plan_for(&order, title_and_effect, command, call))
}

fn plan_for<'a, T>(
    order: &WholeOrderView,
    (title, effect): (&'static str, &str),
    command: Command,
    call: impl Future<Output = Result<T, Failure>> + Send + 'a,
) -> Plan<'a> {
    Plan {
        effect: effect.to_owned(),
        facts: vec![
            ("Order", order.order_id.clone()),
            ("Basket", order.basket()),
            ("Stage", order.stage.clone()),
        ],
        ..Plan::new(title, command, format!("/orders/{}", order.order_id), call)
    }
}
