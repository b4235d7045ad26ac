//! A payment that was charged twice: how the audit and `tercet why` name the charge that must go back.

use tercet_client::view::money;
use tercet_processor::{ExtraCharge, History};

/// Takes the extra charges that have gone back out of a payment's intents, and returns the others. If none of the
/// `recorded` intents has captured the payment, it is unknown which charge is extra.
pub(crate) fn remove_refunded(intents: &mut Vec<History>, recorded: &[String]) -> Vec<ExtraCharge> {
    let mut all = intents.iter().map(|it| &it.intent);
    let Some(own) = all.find(|it| it.is_captured() && recorded.contains(&it.id)) else {
        return Vec::new();
    };
    let own = own.id.clone();
    intents.retain(|it| it.as_extra_charge(&own).is_none_or(|it| it.kept_minor > 0));
    intents
        .iter()
        .filter_map(|it| it.as_extra_charge(&own))
        .collect()
}

pub(crate) fn describe(charges: &[ExtraCharge]) -> String {
    let each = charges.iter().map(|it| {
        let kept = money(it.kept_minor, &it.currency);
        format!("the extra charge {} keeps {kept}", it.intent_id)
    });
    each.collect::<Vec<_>>().join(", and ")
}

pub(crate) fn ids(charges: &[ExtraCharge]) -> String {
    let ids: Vec<_> = charges.iter().map(|it| it.intent_id.as_str()).collect();
    ids.join(", ")
}

/// `tercet payment refund` would refund the rightful charge. No record says whether an earlier one was meant for this.
pub(crate) fn remedy(ids: &str) -> String {
    format!(
        "on the card processor's page, refund {ids} and no other charge, unless a refund of the rightful charge has paid it back: tercet order get shows that as withdrawn"
    )
}
