//! Adjust the stock of a SKU, or change the number of its shards.

use tercet_client::{failure::Failure, remote::with_operator, send};
use tercet_contracts::inventory::v1 as pb;

use super::{Form, Plan};
use crate::{
    command::Command,
    pages::stock,
    visit::{encode, number},
};

pub(super) async fn adjust<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, delta) = (
        &form.visit.remotes.inventory,
        number(form.value, "the change")?,
    );
    let found = stock::fetch(form.visit, form.id).await?;
    let message = pb::AdjustStockRequest {
        sku: form.id.to_owned(),
        on_hand_delta: delta,
        reason: form.reason.clone(),
        adjustment_id: form.request_id.clone(),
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
        facts: vec![
            ("SKU", form.id.to_owned()),
            ("On hand", format!("{on_hand} → {after}")),
            ("Reserved", reserved.to_string()),
        ],
        warning: found
            .is_none()
            .then(|| "This SKU has never had stock. Check its spelling.".into()),
        refusal: (delta == 0 || after < reserved)
            .then_some("The change must not be zero, and must leave at least the reserved stock."),
        ..Plan::new("Adjust the stock", command, back(form), call)
    })
}

pub(super) async fn shard<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, shards) = (
        &form.visit.remotes.inventory,
        number(form.value, "the number of shards")?,
    );
    let found = stock::fetch(form.visit, form.id).await?;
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

fn back(form: &Form<'_>) -> String {
    format!("/stock?sku={}", encode(form.id))
}
