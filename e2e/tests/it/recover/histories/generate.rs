//! Draws histories. An operation's weight depends only on whether the earlier ones have made it possible.

use rand::{
    RngExt as _,
    rngs::StdRng,
    seq::{IndexedRandom as _, SliceRandom as _},
};
use tercet_order_model::Service;

use super::history::{
    Basket, Caller, Decision, History, Operation as Op, Phase, Setup, Step, Trouble,
};
use crate::{
    fixture::{PRICE_MINOR, checkout::CHALLENGED},
    recover::scene::VISA,
};

pub(super) const REFUNDS_PEND: &str = "pm_sim_refund_held";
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
const OPERATION_KINDS: usize = 34;

/// Batches with consecutive numbers take the troubles in turn, so that a short run has each.
pub(super) fn setup(random: &mut StdRng, databases: &[Service], number: u64) -> Setup {
    let mut start_order = Service::ALL.to_vec();
    start_order.shuffle(random);
    let mut databases = databases.to_vec();
    databases.shuffle(random);
    Setup {
        has_tokens: random.random_bool(0.5),
        order_instances: pick(random, &[1, 2]),
        trouble: match number % 3 {
            0 => None,
            1 => Some(Trouble::KafkaIsDown),
            _ => Some(Trouble::ConsumerLags),
        },
        has_late_backup: databases.len() > 1 && random.random_bool(0.5),
        databases,
        start_order,
        is_recovery_late: random.random_bool(0.75),
    }
}

pub(super) fn history(random: &mut StdRng, has_restore: bool) -> History {
    let card = CARDS.choose_weighted(random, |it| it.1).unwrap().0;
    let is_adjusted = random.random_bool(0.4);
    let basket = Basket {
        quantities: [random.random_range(1..=5), pick(random, &[0, 0, 0, 1, 2])],
        adjustment_minor: i64::from(is_adjusted)
            * pick(random, &[0, 190, 190, 190, -100, -100, -PRICE_MINOR]),
        is_adjusted_by_line: random.random_bool(0.5),
        shipping_minor: i64::from(is_adjusted) * pick(random, &[0, 500]),
    };
    let operations = operations(random, card, basket);
    let step = |operation| Step {
        caller: caller(random, operation, is_adjusted),
        phase: Phase::BeforeBackup,
        operation,
        is_awaited: random.random_bool(0.85),
    };
    let mut steps: Vec<_> = operations.into_iter().map(step).collect();
    set_phases(random, &mut steps);
    if !has_restore {
        steps.retain(|it| it.phase != Phase::Outage);
        for step in &mut steps {
            step.phase = match step.phase {
                Phase::BeforeBackup => Phase::BeforeBackup,
                Phase::BeforeRecovery | Phase::AfterRecovery => Phase::AfterRecovery,
                _ => Phase::AfterBackup,
            };
        }
    }
    History {
        card,
        has_hold: card == CHALLENGED || random.random_bool(0.4),
        basket,
        steps,
        decision: pick(random, &[Decision::Except, Decision::RefundShipped]),
    }
}

/// One of those who have the role for it.
fn caller(random: &mut StdRng, operation: Op, is_adjusted: bool) -> Caller {
    let is_for_customers = match operation {
        Op::Place => !is_adjusted,
        Op::DropUnits { fee_minor, .. } => fee_minor == 0,
        Op::Cancel | Op::CancelReplacement | Op::CheckChallenge => true,
        _ => false,
    };
    let callers = [Caller::Program, Caller::Staff, Caller::Customer];
    pick(random, &callers[..2 + usize::from(is_for_customers)])
}

/// Each history lacks some kinds of operations, so that the others meet more often (swarm testing).
fn operations(random: &mut StdRng, card: &str, basket: Basket) -> Vec<Op> {
    let enabled = [0.7; OPERATION_KINDS].map(|share| random.random_bool(share));
    let mut all = vec![Op::Place];
    for _ in 0..random.random_range(4..=13_u32) {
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
        let others = [
            of_goods(random, basket, &all),
            vec![exchange(random, basket, &all)],
            of_money(random, card, basket, &all),
            of_systems(random, &all),
        ]
        .concat()
        .into_iter()
        .zip(enabled);
        choices.extend(others.filter(|it| it.1).map(|it| it.0));
        if let Ok(choice) = choices.choose_weighted(random, |it| it.1) {
            all.push(choice.0);
        }
    }
    all
}

fn after(earlier: &[Op], is_cause: fn(&Op) -> bool) -> u32 {
    earlier.iter().any(is_cause).into()
}

/// One operation of each kind, with its weight after the `earlier` ones, like `of_money` and `of_systems`.
fn of_goods(random: &mut StdRng, basket: Basket, earlier: &[Op]) -> Vec<(Op, u32)> {
    let claimed = after(earlier, |it| {
        matches!(it, Op::Claim | Op::ClaimAnyway | Op::Ship { .. })
    });
    let shipped = after(earlier, |it| matches!(it, Op::Ship { .. }));
    let replaced = after(earlier, |it| {
        matches!(it, Op::Replace { .. } | Op::Exchange { .. })
    });
    let deducted = after(earlier, |it| {
        matches!(
            it,
            Op::Return { fee_minor: 1.., .. } | Op::DropUnits { fee_minor: 1.., .. }
        )
    });
    let line = usize::from(basket.quantities[1] > 0 && random.random_bool(0.5));
    let units = pick(random, &[1_i64, 1, 1, 2]).min(basket.quantities[line]);
    let unit_minor = basket.unit_minor();
    let fee_minor = pick(random, &[0, 0, 0, 0, 200, unit_minor, unit_minor]).min(unit_minor);
    let ship = Op::Ship {
        line,
        units: pick(random, &[units, basket.quantities[line]]),
        is_reported: random.random_bool(0.7),
    };
    let take_back = Op::Return {
        line,
        units,
        refunds_shipping: fee_minor == 0 && random.random_bool(0.3),
        is_unsellable: random.random_bool(0.25),
        fee_minor,
    };
    let (is_delivered, is_sold_out) = (random.random_bool(0.7), random.random_bool(0.25));
    vec![
        (Op::Claim, 1),
        (Op::ClaimAnyway, 1),
        (Op::Release, claimed),
        (ship, 8),
        (Op::WarehouseReport, shipped),
        (Op::ExtraParcel, shipped),
        (Op::Relabel, shipped),
        (Op::CarrierReport { is_delivered }, 4 * shipped),
        (take_back, 10 * shipped),
        (
            Op::DropUnits {
                line,
                units,
                fee_minor,
            },
            8,
        ),
        (Op::Replace { units, is_sold_out }, 2 + 10 * deducted),
        (Op::ShipReplacement, 6 * replaced),
        (Op::CancelReplacement, 10 * replaced),
        (
            Op::ReturnReplacement,
            4 * after(earlier, |it| *it == Op::ShipReplacement),
        ),
    ]
}

/// The new goods may be cheaper than the old ones, or more. A second exchange is likely, because only then can the
/// amounts be confused.
fn exchange(random: &mut StdRng, basket: Basket, earlier: &[Op]) -> (Op, u32) {
    let exchange = Op::Exchange {
        line: usize::from(basket.quantities[1] > 0 && random.random_bool(0.5)),
        new_units: pick(random, &[1, 1, 2]),
        paid_minor: basket.unit_minor() - pick(random, &[0, 0, 130, 430]),
        is_linked: random.random_bool(0.6),
    };
    let weight = 6 + 6 * after(earlier, |it| matches!(it, Op::Exchange { .. }));
    (exchange, weight * u32::from(basket.unit_minor() > 0))
}

fn of_money(random: &mut StdRng, card: &str, basket: Basket, earlier: &[Op]) -> Vec<(Op, u32)> {
    let unshipped = 1 - after(earlier, |it| matches!(it, Op::Ship { .. }));
    let entered = after(earlier, |it| {
        matches!(it, Op::Return { .. } | Op::DropUnits { .. } | Op::Refund(_))
    });
    let refunded = entered
        | after(earlier, |it| {
            matches!(it, Op::Cancel | Op::RefundOutside(_))
        });
    let failed = after(earlier, |it| {
        matches!(
            it,
            Op::FailRefunds | Op::SettleRefunds("failed") | Op::Dispute("won", _)
        )
    });
    let pending = refunded * u32::from(card == REFUNDS_PEND);
    let minor = pick(random, &[250, basket.unit_minor(), basket.total_minor()]);
    vec![
        (Op::Cancel, 4 + 10 * failed * unshipped),
        (Op::Refund(minor), 3),
        (Op::RefundOutside(minor), 2),
        (Op::EnterAgain, 8 * entered),
        (
            Op::SettleRefunds(pick(random, &["succeeded", "failed"])),
            8 * pending,
        ),
        (Op::FailRefunds, 8 * refunded),
        dispute(random, basket, earlier),
        (Op::Repay, 10 * failed),
        (Op::RefundDebt, 2 * failed),
    ]
}

fn of_systems(random: &mut StdRng, earlier: &[Op]) -> Vec<(Op, u32)> {
    vec![
        (Op::ShopDown, 2),
        (Op::ShopUp, after(earlier, |it| *it == Op::ShopDown)),
        (Op::HoursPass, 1),
        (Op::CheckChallenge, 1),
        (Op::CheckPayment, 1),
        (Op::ReopenPayment, 1),
        (Op::RetrySaga, 1),
        (Op::TurnBackSaga, 1),
        (Op::Deliver, 1),
        (Op::Shard(pick(random, &[1, 3])), 1),
    ]
}

/// The next status of the charge's one dispute. A lost one is won if the bank reverses the chargeback.
fn dispute(random: &mut StdRng, basket: Basket, earlier: &[Op]) -> (Op, u32) {
    let (statuses, weight) = match earlier.iter().rfind(|it| matches!(it, Op::Dispute(..))) {
        None => (["needs_response", "lost"], 4),
        Some(Op::Dispute("needs_response", _)) => (["won", "lost"], 7),
        Some(Op::Dispute("lost", _)) => (["won"; 2], 7),
        Some(_) => (["won"; 2], 0),
    };
    let minor = basket.total_minor() / pick(random, &[1, 1, 2]);
    (Op::Dispute(pick(random, &statuses), minor), weight)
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
            caller: Caller::Program,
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
