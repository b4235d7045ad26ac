//! Claim an order, give it back, report a parcel, take a return, and send a replacement.

use tercet_client::{
    after_sale::{
        ParcelOptions, ReturnAmount, ReturnOptions, is_replacement_confirmed, is_return_completed,
        parse_units, replacement,
    },
    call,
    failure::Failure,
    remote::{required, with_operator},
    send,
    view::{OrderView, ReturnView, money, state},
};
use tercet_contracts::order::v1 as pb;
use tercet_order_model::domain::is_same_tracking_number;
use tonic::Request;

use super::{Form, Outcome, Plan, plan::Target};
use crate::{
    command::Command,
    pages::{optional, orders, payments},
    visit::number,
    wording,
};

/// The start of the name of a line's number field. Its SKU follows.
pub(super) const UNITS: &str = "units.";
const REMEDY: &str = "Go back to the order, and replace it with something else. Or refund the customer: take a return, \
                      or refund the payment if the goods were already taken back with the amount 0.";

pub(super) async fn claim<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let remote = &form.visit.remotes.order;
    let order = orders::fetch(form.visit, form.id).await?;
    let accept_withdrawn = !form.visit.get("accept-withdrawn").is_empty();
    let message = pb::ClaimOrderRequest {
        order_id: form.id.to_owned(),
        accept_withdrawn,
        ..Default::default()
    };
    let request = signed(form, remote.request(message));
    let call = async move {
        send!(remote, order_service.claim_order, request)
            .await
            .map(|_| Outcome::Done)
    };
    let effect = "Takes the order for packing. It can no longer be cancelled.";
    let command = Command::new("order claim").argument(form.id);
    let mut plan = plan_for(form, &order, ("Claim the order", effect), command, call);
    plan.facts
        .push(("To ship", wording::goods(&order, &order.open)));
    plan.needs_reason = accept_withdrawn;
    if accept_withdrawn {
        plan.command = plan.command.flag("accept-withdrawn");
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
        remote.request(pb::ReleaseClaimRequest {
            order_id,
            ..Default::default()
        }),
    );
    let call = async move {
        send!(remote, order_service.release_claim, request)
            .await
            .map(|_| Outcome::Done)
    };
    let effect = "What is not shipped waits for the warehouse again, and any packer can claim it.";
    let command = Command::new("order release").argument(form.id);
    let order = orders::fetch(form.visit, form.id).await?;
    Ok(Plan {
        needs_reason: false,
        ..plan_for(form, &order, ("Give the claim back", effect), command, call)
    })
}

pub(super) async fn ship<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, (mut command, lines)) = (&form.visit.remotes.order, lines(form, "order ship")?);
    // Without lines, the service would take all that is left.
    if lines.is_empty() && !form.visit.get("by-line").is_empty() {
        return Err(Failure::usage(
            "the parcel is empty: enter how many units it has",
        ));
    }
    let order = orders::fetch(form.visit, form.id).await?;
    let mut message = form
        .visit
        .options::<ParcelOptions>(&mut command)?
        .request(form.id.to_owned(), lines);
    // One form has both kinds of further parcel.
    if !form.visit.get("further").is_empty() && message.replaces_tracking_number.is_empty() {
        (message.extra, command) = (true, command.flag("extra"));
    }
    let units = message
        .lines
        .iter()
        .map(|line| (line.sku.clone(), line.quantity));
    let (units, number) = (units.collect(), &message.tracking_number);
    let is_known = order.shipments.iter().any(|parcel| {
        is_same_tracking_number(&parcel.tracking_number, number)
            && (!number.is_empty() || parcel.lines == units)
    });
    let is_second =
        is_known && number.is_empty() && message.state() == pb::shipment::State::InTransit;
    let (effect, content) = if message.extra || !message.replaces_tracking_number.is_empty() {
        (
            "Records a further parcel, which takes none of the units that are left.",
            String::new(),
        )
    } else if is_known {
        (
            "Records the parcel's new state.",
            goods(&order, &message.lines),
        )
    } else if !message.lines.is_empty() {
        ("Records the parcel.", goods(&order, &message.lines))
    } else {
        (
            "Records a parcel with all that is left.",
            wording::goods(&order, &order.open),
        )
    };
    let facts = [
        ("In the parcel", content),
        ("Tracking number", message.tracking_number.clone()),
        ("Replaces", message.replaces_tracking_number.clone()),
        (
            "Reported as",
            state(message.state().as_str_name(), "STATE_"),
        ),
    ];
    let request = signed(form, remote.request(message));
    let call = async move {
        send!(remote, order_service.report_shipment, request)
            .await
            .map(|_| Outcome::Done)
    };
    let effect = format!("{effect} This cannot be undone.");
    let mut plan = plan_for(form, &order, ("Report the parcel", &effect), command, call);
    plan.facts.splice(..0, facts);
    plan.needs_reason = false;
    plan.refusal = is_second.then_some(
        "A parcel with these goods and without a tracking number is reported already. A second one needs a tracking number.",
    );
    Ok(plan)
}

pub(super) async fn take_back<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, (mut command, lines)) = (&form.visit.remotes.order, lines(form, "order return")?);
    let order = orders::fetch(form.visit, form.id).await?;
    let mut message = form
        .visit
        .options::<ReturnOptions>(&mut command)?
        .request(form.id.to_owned(), lines);
    if message.lines.is_empty() && !message.refund_shipping {
        return Err(Failure::usage(
            "the return is empty: enter how many units come back",
        ));
    }
    let amount = form.visit.options::<ReturnAmount>(&mut command)?;
    message.amount_minor = amount.minor(remote, form.id).await?;
    let mut quote = message.clone();
    quote.validate_only = true;
    let quote = call!(remote, order_service.return_lines, quote).await?;
    let amount = money(
        required(quote.order_return, "return")?.amount_minor,
        &order.currency,
    );
    let effect = format!(
        "Refunds {amount}, or what is left of the charge if that is less. This cannot be undone."
    );
    let if_set = |is_set: bool, text: &str| {
        if is_set {
            text.to_owned()
        } else {
            String::new()
        }
    };
    let facts = [
        ("Refund", amount),
        ("Comes back", goods(&order, &message.lines)),
        ("In exchange for", message.replacement_order_id.clone()),
        (
            "Stock",
            if_set(
                message.unsellable,
                "stays as it is: the goods are unsellable",
            ),
        ),
        (
            "Shipping costs",
            if_set(message.refund_shipping, "included"),
        ),
    ];
    let mut plan = plan_for(
        form,
        &order,
        ("Take the return", &effect),
        command,
        send_return(form, message, &form.key),
    );
    plan.facts.splice(..0, facts);
    add_earlier_refunds(form, &order, &mut plan).await?;
    Ok(plan)
}

/// Also waits a moment for the return's end.
pub(super) async fn send_return(
    form: &Form<'_>,
    message: pb::ReturnLinesRequest,
    key: &str,
) -> Result<Outcome, Failure> {
    let (remote, message) = (&form.visit.remotes.order, &message);
    let has_ended = move || async move {
        let request = signed(form, remote.keyed(message.clone(), key)?);
        let answer = send!(remote, order_service.return_lines, request).await?;
        is_return_completed(&ReturnView::from(required(answer.order_return, "return")?))
    };
    has_ended().await?;
    Outcome::follow(has_ended).await
}

/// The payment knows them before the order does.
async fn add_earlier_refunds(
    form: &Form<'_>,
    order: &OrderView,
    plan: &mut Plan<'_>,
) -> Result<(), Failure> {
    let Some(details) = optional(payments::fetch(form.visit, &order.payment_id).await)? else {
        return Ok(());
    };
    let (payment, sum) = (&details.payment, |minor| money(minor, &order.currency));
    let gone = payment.refunded_minor
        + payment.repaid_minor
        + payment.pending_refund_minor
        + payment.charged_back_minor
        + payment.owed_minor;
    let accepted = order.returns.iter().filter(|taken| taken.reason.is_empty());
    let by_returns: i64 = accepted.map(|taken| taken.amount_minor).sum();
    plan.facts.push((
        "Left of the charge",
        sum((payment.captured_minor - gone).max(0)),
    ));
    if gone > by_returns {
        let dispute = if payment.charged_back_minor > 0 {
            " A lost dispute that has paid for no earlier return counts as this refund in any case."
        } else {
            ""
        };
        plan.warning = Some(format!(
            "Without a return, the customer has already got or is owed {}. If that was for these goods, enter a lower amount.{dispute}",
            sum(gone - by_returns)
        ));
    }
    Ok(())
}

pub(super) async fn replace<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let remote = &form.visit.remotes.order;
    let (command, lines) = lines(form, "order replace")?;
    let order = orders::fetch(form.visit, form.id).await?;
    let message = replacement(&order, lines);
    let mut quote = message.clone();
    quote.validate_only = true;
    let quote = call!(remote, order_service.place_order, quote).await?;
    let effect = format!(
        "Places a free order of {} for the same customer. It takes stock, and waits for the warehouse. \
         For an exchange, send the replacement first, then take the old goods back in exchange for it, with the amount 0.",
        wording::all_goods(&OrderView::of(quote.order)?)
    );
    let call = async move {
        let request = signed(form, remote.keyed(message, &form.key)?);
        let placed = send!(remote, order_service.place_order, request).await?;
        let id = &OrderView::of(placed.order)?.order_id;
        Outcome::follow(move || async move {
            is_replacement_confirmed(&orders::fetch(form.visit, id).await?, REMEDY)
        })
        .await
    };
    Ok(plan_for(
        form,
        &order,
        ("Send the replacement", &effect),
        command,
        call,
    ))
}

pub(super) fn signed<T>(form: &Form<'_>, request: Request<T>) -> Request<T> {
    with_operator(request, &form.actor, &form.reason)
}

/// From the form's number fields, and from a value such as `MUG=1 TEA=2`.
pub(super) fn lines(
    form: &Form<'_>,
    name: &'static str,
) -> Result<(Command, Vec<pb::Units>), Failure> {
    let words = form.value.split(',').flat_map(str::split_whitespace);
    let mut words: Vec<String> = words.map(str::to_owned).collect();
    for (field, count) in &form.visit.parameters {
        if let Some(sku) = field.strip_prefix(UNITS)
            && number::<u64>(count, &format!("the number of {sku}"))? > 0
        {
            words.push(format!("{sku}={}", count.trim()));
        }
    }
    let lines: Result<_, _> = words.iter().map(|it| parse_units(it)).collect();
    let command = Command::new(name).argument(form.id);
    let command = words
        .iter()
        .fold(command, |command, word| command.argument(word));
    Ok((command, lines.map_err(Failure::usage)?))
}

pub(super) fn goods(order: &OrderView, lines: &[pb::Units]) -> String {
    wording::goods(order, lines.iter().map(|it| (&it.sku, &it.quantity)))
}

/// The facts have all that a program or a colleague can change of the order's goods.
pub(super) fn plan_for<'a>(
    form: &'a Form<'a>,
    order: &OrderView,
    (title, effect): (&'static str, &str),
    command: Command,
    call: impl Future<Output = Result<Outcome, Failure>> + Send + 'a,
) -> Plan<'a> {
    let target = Target::Logged(&form.visit.remotes.order, order.order_id.clone());
    let mut plan = Plan::followed(
        title,
        command,
        (target, format!("/orders/{}", order.order_id)),
        call,
    );
    let replacements = Some(order.replacement_order_ids.len()).filter(|count| *count > 0);
    effect.clone_into(&mut plan.effect);
    plan.facts = vec![
        ("Order", wording::name(order)),
        ("Customer", order.customer_id.clone()),
        ("Total", money(order.total_minor, &order.currency)),
        ("State", order.state.clone()),
        ("Shipped so far", wording::goods(order, &order.shipped)),
        ("Returned so far", wording::goods(order, &order.returned)),
        (
            "Replacements so far",
            replacements
                .map(|count| count.to_string())
                .unwrap_or_default(),
        ),
    ];
    plan.state = order.claimed.to_string();
    plan
}
