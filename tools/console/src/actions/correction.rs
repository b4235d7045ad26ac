//! What an operator has typed for an action, as a form in which they can correct it.

use serde_json::{Value, json};
use tercet_client::failure::Failure;

use super::after_sale::UNITS;
use crate::{page::Page, visit::Visit};

/// The fields that every confirmation adds.
const OF_CONFIRMATION: [&str; 6] = [
    "seen",
    "request_id",
    "confirmation",
    "accept-restored",
    "actor",
    "reason",
];

/// For an action that has no plan, because of a mistake or a service that is down.
pub(super) fn page(visit: &Visit, action: &str, failure: Failure) -> Page {
    let data =
        json!({ "action": action, "title": "Nothing was done", "typed": fields(visit, action) });
    Page::new("action.html", data).failed(failure)
}

/// The action's own parameters. One without a label is not shown.
pub(super) fn fields(visit: &Visit, action: &str) -> Vec<Value> {
    let blanks = visit
        .blanks
        .iter()
        .filter(|(name, _)| name.starts_with(UNITS));
    let own = visit
        .parameters
        .iter()
        .chain(blanks)
        .filter(|(name, _)| !OF_CONFIRMATION.contains(&name.as_str()));
    let field = |(name, value): &(String, String)| json!({ "name": name, "value": value, "label": label(action, name) });
    own.map(field).collect()
}

fn label<'a>(action: &str, name: &'a str) -> Option<&'a str> {
    Some(match (name, action) {
        ("id", "adjust-stock" | "count-stock" | "shard-stock" | "create-product") => "SKU",
        ("value", "refund") | ("amount", _) => "Amount",
        ("value", "create-product" | "reprice-product") => "Price",
        ("value", "rename-product") | ("name", _) => "Name",
        ("value", "adjust-stock") => "Change",
        ("value", "count-stock") => "Count",
        ("value", "shard-stock") => "Shards",
        ("value", "start-job") => "Items per second",
        ("value", "replace-order") => "Other products",
        ("currency", _) => "Currency",
        ("tracking", _) => "Tracking number",
        _ => name.strip_prefix(UNITS)?,
    })
}
