//! Draws histories. An operation's weight depends only on whether the earlier ones have made it possible.

use rand::{
    RngExt as _,
    rngs::StdRng,
    seq::{IndexedRandom as _, SliceRandom as _},
};
use tercet_order_model::Service;

use super::history::{Decision, History, Operation as Op, Phase, Restore, Step};
use crate::{
    fixture::{PRICE_MINOR, checkout::CHALLENGED},
    recover::scene::VISA,
};

const REFUNDS_PEND: &str = "pm_sim_refund_held";
pub(super) const CHARGE_WAITS: &str = "pm_sim_confirm_held";
pub(super) const REFUNDS_ARE_REFUSED: &str = "pm_sim_refund_refused";
/// With their weights.
const CARDS: [(&str, u32); 9] = [
    (CHARGE_WAITS, 5),
    (REFUNDS_ARE_REFUSED, 2),
    (VISA, 16),
    (CHALLENGED, 11),
    (REFUNDS_PEND, 6),
    ("pm_sim_refund_fails", 3),
    ("pm_sim_refund_fails_once", 2),
    ("pm_card_chargeDeclined", 1),
    ("pm_sim_capture_refused", 1),
];
const OPERATION_KINDS: usize = 19;

pub(super) fn restore(random: &mut StdRng, databases: &[Service]) -> Restore {
    let mut start_order = Service::ALL.to_vec();
    start_order.shuffle(random);
    let mut databases = databases.to_vec();
    databases.shuffle(random);
    Restore {
        has_late_backup: databases.len() > 1 && random.random_bool(0.5),
        databases,
        start_order,
        is_recovery_late: random.random_bool(0.75),
    }
}

pub(super) fn history(random: &mut StdRng, has_restore: bool) -> History {
    let card = CARDS.choose_weighted(random, |it| it.1).unwrap().0;
    let quantity: i64 = random.random_range(1..=6);
    let operations = operations(random, card, quantity);
    let step = |operation| Step {
        phase: Phase::BeforeBackup,
        operation,
        is_awaited: random.random_bool(0.85),
    };
    let mut steps: Vec<_> = operations.into_iter().map(step).collect();
    if has_restore {
        set_phases(random, &mut steps);
    }
    History {
        card,
        has_hold: card == CHALLENGED || random.random_bool(0.4),
        quantity,
        steps,
        decision: pick(random, &[Decision::Except, Decision::RefundShipped]),
    }
}

/// Each history lacks some kinds of operations, so that the others meet more often (swarm testing).
fn operations(random: &mut StdRng, card: &str, quantity: i64) -> Vec<Op> {
    let enabled = [0.7; OPERATION_KINDS].map(|share| random.random_bool(share));
    let mut all = vec![Op::Place];
    for _ in 0..random.random_range(4..=11_u32) {
        let mut choices = Vec::new();
        if card == CHALLENGED && !all.iter().any(|it| matches!(it, Op::Authenticate(_))) {
            let result = pick(random, &["succeeded", "succeeded", "succeeded", "failed"]);
            choices.push((Op::Authenticate(result), 50));
        }
        match card {
            _ if all.contains(&Op::Unblock) => {}
            CHARGE_WAITS => choices.push((Op::Unblock, 40)),
            REFUNDS_ARE_REFUSED => choices.push((Op::Unblock, 4)),
            _ => {}
        }
        let others = weighted(random, card, quantity, &all)
            .into_iter()
            .zip(enabled);
        choices.extend(others.filter(|it| it.1).map(|it| it.0));
        if let Ok(choice) = choices.choose_weighted(random, |it| it.1) {
            all.push(choice.0);
        }
    }
    all
}

/// One operation of each kind, with its weight after the `earlier` ones.
fn weighted(
    random: &mut StdRng,
    card: &str,
    quantity: i64,
    earlier: &[Op],
) -> [(Op, u32); OPERATION_KINDS] {
    let after = |is_cause: fn(&Op) -> bool| u32::from(earlier.iter().any(is_cause));
    let claimed = after(|it| matches!(it, Op::Claim | Op::Ship { .. }));
    let shipped = after(|it| matches!(it, Op::Ship { .. }));
    let refunded = after(|it| {
        matches!(
            it,
            Op::Cancel
                | Op::Return { .. }
                | Op::DropUnits(_)
                | Op::Refund(_)
                | Op::RefundOutside(_)
        )
    });
    let failed = after(|it| {
        matches!(
            it,
            Op::FailRefunds | Op::SettleRefunds("failed") | Op::Dispute("won")
        )
    });
    let pending = refunded * u32::from(card == REFUNDS_PEND);
    let units = pick(random, &[1_i64, 1, 1, 2]).min(quantity);
    let minor = pick(random, &[250, PRICE_MINOR, quantity * PRICE_MINOR]);
    let ship = Op::Ship {
        units: pick(random, &[units, quantity]),
        is_reported: random.random_bool(0.7),
    };
    let (is_delivered, is_unsellable) = (random.random_bool(0.7), random.random_bool(0.25));
    [
        (Op::Cancel, 2 + 10 * failed * (1 - shipped)),
        (Op::Claim, 1),
        (Op::Release, claimed),
        (ship, 6),
        (Op::WarehouseReport, shipped),
        (Op::ExtraParcel, shipped),
        (Op::CarrierReport { is_delivered }, 4 * shipped),
        (
            Op::Return {
                units,
                is_unsellable,
                fee_minor: pick(random, &[0, 0, 0, 0, 200, PRICE_MINOR]),
            },
            8 * shipped,
        ),
        (Op::DropUnits(units), 6),
        (Op::Refund(minor), 1),
        (Op::RefundOutside(minor), 1),
        (
            Op::SettleRefunds(pick(random, &["succeeded", "failed"])),
            5 * pending,
        ),
        (Op::FailRefunds, 6 * refunded),
        dispute(random, earlier),
        (Op::Repay, 8 * failed),
        (Op::RefundDebt, failed),
        (Op::ShopDown, 2),
        (Op::ShopUp, after(|it| *it == Op::ShopDown)),
        (Op::HoursPass, 1),
    ]
}

/// The next status of the charge's one dispute. A lost one is won if the bank reverses the chargeback.
fn dispute(random: &mut StdRng, earlier: &[Op]) -> (Op, u32) {
    let latest = earlier.iter().rfind(|it| matches!(it, Op::Dispute(_)));
    match latest {
        None => (Op::Dispute(pick(random, &["needs_response", "lost"])), 3),
        Some(Op::Dispute("needs_response")) => (Op::Dispute(pick(random, &["won", "lost"])), 5),
        Some(Op::Dispute("lost")) => (Op::Dispute("won"), 5),
        Some(_) => (Op::Dispute("won"), 0),
    }
}

/// The backup tends to be early and the restore late, so that most histories lose several steps. Many backups have
/// only the first step, because an order is then most often unfinished.
fn set_phases(random: &mut StdRng, steps: &mut Vec<Step>) {
    let count = steps.len();
    let is_backup_first = random.random_bool(0.25);
    let mut from = |first: usize| -> usize { random.random_range(first..=count) };
    let backup = if is_backup_first {
        1
    } else {
        from(0).min(from(1))
    };
    let restore = from(backup).max(from(backup));
    let recovery = from(restore);
    let (is_backup_busy, is_relay_late) = (random.random_bool(0.3), random.random_bool(0.5));
    for (at, step) in steps.iter_mut().enumerate() {
        step.phase = match at {
            _ if at < backup => Phase::BeforeBackup,
            _ if at >= recovery => Phase::AfterRecovery,
            _ if at >= restore => Phase::BeforeRecovery,
            _ if at == backup && is_backup_busy => Phase::DuringBackup,
            _ if at + 1 == restore && is_relay_late => Phase::Unpublished,
            _ => Phase::AfterBackup,
        };
    }
    if restore > 0 && random.random_bool(0.5) {
        let outage = Step {
            phase: Phase::Outage,
            operation: Op::HoursPass,
            is_awaited: false,
        };
        steps.insert(restore, outage);
    }
}

fn pick<T: Copy>(random: &mut StdRng, values: &[T]) -> T {
    *values.choose(random).unwrap()
}

#[cfg(test)]
mod tests {
    use std::{
        collections::{BTreeSet, HashSet},
        mem::discriminant,
    };

    use rand::SeedableRng as _;

    use super::*;

    fn histories(seed: u64) -> Vec<History> {
        let mut random = StdRng::seed_from_u64(seed);
        (0..500).map(|_| history(&mut random, true)).collect()
    }

    #[test]
    fn same_seed_gives_the_same_histories() {
        assert_eq!(histories(1), histories(1));
        assert_ne!(histories(1), histories(2));
    }

    #[test]
    fn history_begins_with_its_order_and_keeps_the_order_of_phases() {
        for history in histories(1) {
            assert_eq!(history.steps[0].operation, Op::Place, "{history}");
            assert!(history.steps.is_sorted_by_key(|it| it.phase), "{history}");
        }
    }

    /// The longest chain of causes: a refund, its failure, its repayment, and a cancel that must respect that.
    #[test]
    fn repaid_debt_meets_a_cancel() {
        let is_met = |history: &History| {
            let steps = history.steps.iter().map(|it| it.operation);
            let unshipped = steps.take_while(|it| !matches!(it, Op::Ship { .. }));
            let mut after_repayment = unshipped.skip_while(|it| *it != Op::Repay);
            after_repayment.any(|it| it == Op::Cancel)
        };
        assert!(histories(1).iter().any(is_met));
    }

    #[test]
    fn every_operation_and_every_phase_is_drawn() {
        let steps: Vec<_> = histories(1).into_iter().flat_map(|it| it.steps).collect();
        let kinds: HashSet<_> = steps.iter().map(|it| discriminant(&it.operation)).collect();
        let phases: BTreeSet<_> = steps.iter().map(|it| it.phase).collect();
        // `Place`, `Authenticate` and `Unblock` are always enabled.
        assert_eq!((kinds.len(), phases.len()), (OPERATION_KINDS + 3, 7));
    }
}
