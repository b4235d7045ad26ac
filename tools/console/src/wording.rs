//! An order in the words of the people who pack it or answer its customer.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tercet_client::view::{CancelView, OrderView, basket};

/// Ids begin with their time, so only their ends differ. `SearchOrders` finds an order by so many characters.
const ID_CHARS_SHOWN: usize = 8;

/// Its reference, or else the end of its id.
pub(crate) fn name(order: &OrderView) -> String {
    if !order.reference.is_empty() {
        return order.reference.clone();
    }
    let start = order.order_id.len().saturating_sub(ID_CHARS_SHOWN);
    format!("…{}", order.order_id.get(start..).unwrap_or_default())
}

/// `2 × Green tea, 1 × Mug`.
pub(crate) fn goods<'a>(
    order: &'a OrderView,
    units: impl IntoIterator<Item = (&'a String, &'a i64)>,
) -> String {
    let named = |(sku, quantity)| (order.names.get(sku).unwrap_or(sku), quantity);
    basket(units.into_iter().map(named))
}

pub(crate) fn all_goods(order: &OrderView) -> String {
    goods(order, order.lines.iter().map(|it| (&it.sku, &it.quantity)))
}

/// What its stage adds to its state: `shipped` of `confirmed; shipped`.
fn progress(order: &OrderView) -> &str {
    let added = order.stage.strip_prefix(&order.state.to_lowercase());
    added.map_or(&order.stage, |it| {
        it.trim_start_matches([';', ':', ',', ' '])
    })
}

/// `CARD_DECLINED` as `Card declined`, and the same for a code in brackets at the end of a clause. Participants and the
/// card processor bring their own codes, so there is no table of them. Any other text stays as it is.
pub(crate) fn words(text: &str) -> String {
    if text.contains("; ") {
        return text.split("; ").map(words).collect::<Vec<_>>().join("; ");
    }
    let is_code = |code: &str| {
        code.starts_with(|it: char| it.is_ascii_uppercase())
            && code
                .chars()
                .all(|it| matches!(it, 'A'..='Z' | '0'..='9' | '_'))
    };
    let plain = |code: &str| code.to_lowercase().replace('_', " ");
    if is_code(text) {
        let (first, rest) = text.split_at(1);
        return format!("{first}{}", plain(rest));
    }
    match text.strip_suffix(')').and_then(|it| it.rsplit_once('(')) {
        Some((sentence, code)) if is_code(code) => format!("{sentence}({})", plain(code)),
        _ => text.to_owned(),
    }
}

/// Why it was cancelled.
pub(crate) fn because(cancel: &CancelView) -> String {
    let mut cancel = cancel.clone();
    cancel.reason = words(&cancel.reason);
    // Such a message only repeats its reason.
    if cancel.message.starts_with("cancelled by the ") {
        cancel.message.clear();
    }
    cancel.sentence()
}

/// The order for a template: its fields, and those of this module.
pub(crate) fn shown(order: &OrderView) -> Value {
    let mut fields: BTreeMap<String, Value> =
        serde_json::from_value(json!(order)).unwrap_or_default();
    let line = |it: &tercet_client::view::LineView| {
        let count = |units: &BTreeMap<String, i64>| units.get(&it.sku).copied().unwrap_or_default();
        json!({
            "sku": it.sku, "name": order.names.get(&it.sku).unwrap_or(&it.sku), "quantity": it.quantity,
            "price_minor": it.unit_price_minor, "total_minor": it.unit_price_minor.saturating_mul(it.quantity),
            "open": count(&order.open), "shipped": count(&order.shipped), "returned": count(&order.returned),
        })
    };
    let added = [
        ("name", json!(name(order))),
        ("has_ended", json!(order.has_ended())),
        ("progress", json!(words(progress(order)))),
        ("goods", json!(all_goods(order))),
        ("open_goods", json!(goods(order, &order.open))),
        ("lines", order.lines.iter().map(line).collect()),
        ("names", json!(order.names)),
    ];
    fields.extend(added.map(|(name, value)| (name.to_owned(), value)));
    json!(fields)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_become_words_and_other_texts_stay() {
        for (text, expected) in [
            ("CANCELLED_BY_CUSTOMER", "Cancelled by customer"),
            ("a refund failed (LOST_CARD)", "a refund failed (lost card)"),
            ("no TEA_1 (see Stock)", "no TEA_1 (see Stock)"),
            ("failed (NO_CARD); shipped", "failed (no card); shipped"),
            ("É", "É"),
            ("", ""),
        ] {
            assert_eq!(words(text), expected);
        }
    }
}
