//! Adjust or count the stock of a SKU, or change the number of its shards.

use tercet_client::{
    failure::Failure,
    remote::with_operator,
    send,
    stock::{self, Count, CountOptions},
};
use tercet_contracts::inventory::v1 as pb;

use super::{Form, Plan, plan::Target};
use crate::{
    command::Command,
    visit::{encode, number},
};

pub(super) async fn adjust<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, delta) = (
        &form.visit.remotes.inventory,
        number(form.value, "the change")?,
    );
    let found = stock::find(remote, form.id).await?;
    if found.is_none() {
        stock::check_has_product(&form.visit.remotes.order, form.id).await?;
    }
    let message = pb::AdjustStockRequest {
        sku: form.id.to_owned(),
        on_hand_delta: delta,
        reason: form.reason.clone(),
        adjustment_id: form.key.clone(),
    };
    let request = with_operator(remote.request(message), &form.actor, "");
    let call = async move { send!(remote, stock.adjust_stock, request).await };
    let command = Command::new("stock adjust")
        .argument(form.id)
        .argument(&delta.to_string());
    let (on_hand, reserved) = found
        .as_ref()
        .map_or((0, 0), |it| (it.on_hand, it.reserved));
    let after = on_hand.saturating_add(delta);
    Ok(Plan {
        effect: format!("Changes the stock on hand by {delta:+}, whatever is sold meanwhile."),
        facts: vec![("SKU", form.id.to_owned())],
        figures: vec![
            ("On hand", format!("{on_hand} → {after}")),
            ("Reserved", reserved.to_string()),
        ],
        refusal: (delta == 0 || after < reserved)
            .then_some("The change must not be zero, and must leave at least the reserved stock."),
        ..Plan::new("Adjust the stock", command, back(form), call)
    })
}

pub(super) async fn count<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remotes, units) = (&form.visit.remotes, number(form.value, "the count")?);
    let mut command = Command::new("stock count")
        .argument(form.id)
        .argument(form.value);
    let options = form.visit.options::<CountOptions>(&mut command)?;
    let count = Count::plan(
        (&remotes.order, &remotes.inventory),
        form.id,
        units,
        options,
    )
    .await?;
    let facts = vec![
        ("SKU", form.id.to_owned()),
        ("Counted", units.to_string()),
        ("Sold and not shipped", count.unshipped.to_string()),
        ("On hand", format!("{} → {}", count.before, count.after)),
    ];
    let warning = count.warning();
    let call = async move {
        count
            .write(&remotes.inventory, form.actor.clone(), form.reason.clone())
            .await
    };
    Ok(Plan {
        effect: "Sets the stock on hand, which is what can still be sold.".into(),
        facts,
        warning,
        ..Plan::new("Set the stock", command, back(form), call)
    })
}

pub(super) async fn shard<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, shards) = (
        &form.visit.remotes.inventory,
        number(form.value, "the number of shards")?,
    );
    let found = stock::find(remote, form.id).await?;
    let message = pb::ShardStockRequest {
        sku: form.id.to_owned(),
        shards,
    };
    let request = with_operator(remote.request(message), &form.actor, &form.reason);
    let call = async move { send!(remote, stock.shard_stock, request).await };
    let command = Command::new("stock shard")
        .argument(form.id)
        .argument(&shards.to_string());
    let before = found.as_ref().map_or(1, |it| it.shards.max(1));
    Ok(Plan {
        effect: "Distributes the stock over this many rows, so that its orders do not wait for each other.".into(),
        facts: vec![("SKU", form.id.to_owned()), ("Shards", format!("{before} → {shards}"))],
        refusal: match found {
            None => Some("This SKU has never had stock."),
            Some(_) => (before == shards).then_some("It has this many shards already."),
        },
        ..Plan::new("Shard the stock", command, back(form), call)
    })
}

fn back<'a>(form: &'a Form<'a>) -> (Target<'a>, String) {
    let target = Target::Logged(&form.visit.remotes.inventory, form.id.to_owned());
    (target, format!("/stock?sku={}", encode(form.id)))
}
