//! Stock is neither made nor lost, and never promised twice. All of it is read in one snapshot: at any age.

use std::time::Duration;

use tercet_inventory_model::State;

use crate::{
    audit::{Evidence, Finding},
    records::Shard,
};

pub(super) fn equals_journal(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (sku, stock) in &evidence.stock {
        for (column, is, expected) in [
            ("on_hand", stock.on_hand, stock.journal_on_hand),
            ("reserved", stock.reserved, stock.journal_reserved),
        ] {
            if is != expected {
                let sentence = format!("{column} is {is}, the journal adds up to {expected}");
                findings.push(Finding::about("sku", sku, sentence));
            }
        }
    }
    findings
}

pub(super) fn equals_pending(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    wrong_shards(
        evidence,
        |Shard {
             reserved, pending, ..
         }| {
            let sentence =
                format!("reserved is {reserved}, the PENDING reservations add up to {pending}");
            (reserved != pending).then_some(sentence)
        },
    )
}

pub(super) fn never_oversold(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    wrong_shards(
        evidence,
        |Shard {
             on_hand, reserved, ..
         }| {
            let is_wrong = *reserved < 0 || on_hand < reserved;
            is_wrong.then(|| format!("{on_hand} on hand, {reserved} reserved"))
        },
    )
}

/// By shard, because what is in one shard cannot be promised in another.
fn wrong_shards(evidence: &Evidence, wrong: fn(&Shard) -> Option<String>) -> Vec<Finding> {
    let shards = evidence.shards.iter();
    let findings = shards.filter_map(|shard| {
        let finding = Finding::about("sku", &shard.sku, wrong(shard)?);
        Some(finding.with("shard", shard.number))
    });
    findings.collect()
}

pub(super) fn expired_end(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    let pending = evidence.reservations.values();
    let pending = pending.filter(|reservation| reservation.state() == Some(State::Pending));
    let findings = pending.filter_map(|reservation| {
        let overdue = reservation.expires?.ago().filter(|ago| *ago > settle)?;
        let sentence = format!("still PENDING {} s after it expired", overdue.as_secs());
        let finding = Finding::about("reservation", reservation.id, sentence);
        Some(finding.with("order", reservation.order_id))
    });
    findings.collect()
}
