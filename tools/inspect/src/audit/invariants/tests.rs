//! One thing is wrong at a time: the invariant that forbids it must be broken, and no other.

mod fixture;

use std::time::Duration;

use tercet_client::service::Service;
use tercet_order_model::domain::Return;
use uuid::Uuid;

use self::fixture::*;
use crate::{
    audit::{Evidence, Publication, Topics, judge, topics::FormerTopics},
    fixture::pending,
    models::Sales,
    records::{Event, Payment, Reservation, Saga},
};

const SETTLE: Duration = Duration::from_secs(10);
const NONE: [&str; 0] = [];

/// The invariants that are broken after `change`.
fn broken_by(change: impl FnOnce(&mut Evidence)) -> Vec<&'static str> {
    let mut evidence = sound();
    change(&mut evidence);
    let report = judge(&evidence, SETTLE);
    let mut names: Vec<_> = report.findings().map(|(name, _)| name).collect();
    names.dedup();
    names
}

#[test]
fn sound_evidence_has_no_findings() {
    assert_eq!(broken_by(|_| ()), NONE);
}

#[test]
fn live_saga_must_make_progress_or_be_stuck() {
    let idle = |change: fn(&mut Saga)| {
        broken_by(|it| {
            order(it, CONFIRMED).state = "PENDING".into();
            let saga = saga(it, CONFIRMED);
            saga.status = "RUNNING".into();
            saga.command_id = Some("c".into());
            change(saga);
        })
    };
    assert_eq!(idle(|_| ()), ["SAGA_ENDS_OR_IS_STUCK"]);
    assert_eq!(idle(|saga| saga.stuck_reason = Some("NO_ACK".into())), NONE);
    let pending_refund = idle(|saga| {
        saga.waiting_reason = Some("REFUND_PENDING".into());
        saga.next_action = Some(ago(YOUNG));
    });
    assert_eq!(pending_refund, NONE);
    let timer_is_overdue = idle(|saga| {
        saga.waiting_reason = Some("REFUND_PENDING".into());
        saga.next_action = Some(ago(OLD));
    });
    assert_eq!(timer_is_overdue, ["SAGA_ENDS_OR_IS_STUCK"]);
    let without_command = idle(|saga| {
        saga.command_id = None;
        saga.changed = ago(YOUNG);
    });
    assert_eq!(without_command, ["SAGA_HAS_TIMER_OR_COMMAND"]);
}

#[test]
fn saga_and_order_must_agree() {
    let names = broken_by(|it| saga(it, CONFIRMED).status = "COMPENSATED".into());
    assert_eq!(names, ["SAGA_AGREES_WITH_ITS_ORDER"]);
    let names = broken_by(|it| {
        it.sagas.remove(&saga_id(CANCELLED));
    });
    assert_eq!(names, ["SAGA_AGREES_WITH_ITS_ORDER"]);
}

/// The second order was cancelled after it was confirmed, by a saga of its own.
fn cancel_after_confirmation(evidence: &mut Evidence) {
    let cancel = Saga {
        id: saga_id(9),
        status: "COMPLETED".into(),
        ..saga(evidence, CANCELLED).clone()
    };
    saga(evidence, CANCELLED).status = "COMPLETED".into();
    evidence.sagas.insert(saga_id(9), cancel);
    order(evidence, CANCELLED).cancel_saga_id = Some(saga_id(9));
    reservation(evidence, CANCELLED).state = "RETURNED".into();
}

#[test]
fn cancelling_a_confirmed_order_must_be_complete() {
    assert_eq!(broken_by(cancel_after_confirmation), NONE);
    let still_sold = broken_by(|it| {
        cancel_after_confirmation(it);
        reservation(it, CANCELLED).state = "COMMITTED".into();
    });
    assert_eq!(still_sold, ["CANCELLED_HOLDS_NOTHING"]);
    let not_cancelled = broken_by(|it| {
        cancel_after_confirmation(it);
        saga(it, 9).status = "COMPENSATED".into();
    });
    assert_eq!(not_cancelled, ["SAGA_AGREES_WITH_ITS_ORDER"]);
    let idle = broken_by(|it| {
        cancel_after_confirmation(it);
        saga(it, 9).status = "RUNNING".into();
        saga(it, 9).next_action = Some(ago(OLD));
        order(it, CANCELLED).state = "CANCELLING".into();
    });
    assert_eq!(idle, ["SAGA_ENDS_OR_IS_STUCK"]);
}

#[test]
fn confirmed_order_must_be_paid_exactly_once() {
    let unpaid = broken_by(|it| account(it, CONFIRMED).charges.clear());
    let broken = ["CONFIRMED_IS_PAID_ONCE", "PAYMENTS_EQUAL_THE_BOOKS"];
    assert_eq!(unpaid, broken);
    let twice = broken_by(|it| {
        let account = account(it, CONFIRMED);
        account.charges.push(account.charges[0].clone());
    });
    assert_eq!(
        twice,
        [
            "CONFIRMED_IS_PAID_ONCE",
            "PAYMENT_CHARGED_ONCE",
            "PAYMENTS_EQUAL_THE_BOOKS"
        ]
    );
    let wrong_sum = broken_by(|it| order(it, CONFIRMED).total_minor = 501);
    assert_eq!(wrong_sum, ["CONFIRMED_IS_PAID_ONCE"]);
    let refunded = broken_by(|it| {
        let key = payment_id(CONFIRMED).to_string();
        account(it, CONFIRMED).refunds.push(refund("re_1", &key));
    });
    assert_eq!(refunded, broken);
}

#[test]
fn confirmed_order_must_have_its_stock() {
    let names = broken_by(|it| reservation(it, CONFIRMED).state = "EXPIRED".into());
    assert_eq!(names, ["CONFIRMED_HAS_ITS_GOODS"]);
    let names = broken_by(|it| {
        reservation(it, CONFIRMED).lines.insert("CUP".into(), 2);
    });
    assert_eq!(names, ["CONFIRMED_HAS_ITS_GOODS"]);
}

#[test]
fn cancelled_order_must_keep_neither_money_nor_stock() {
    let kept = broken_by(|it| account(it, CANCELLED).refunds.clear());
    assert_eq!(
        kept,
        [
            "CANCELLED_GAVE_MONEY_BACK",
            "CAPTURED_IS_CONFIRMED",
            "PAYMENTS_EQUAL_THE_BOOKS"
        ]
    );
    let open = broken_by(|it| payment(it, CANCELLED).state = "REFUNDING".into());
    assert_eq!(open, ["CANCELLED_GAVE_MONEY_BACK"]);
    let reserved = broken_by(|it| reservation(it, CANCELLED).state = "COMMITTED".into());
    assert_eq!(reserved, ["CANCELLED_HOLDS_NOTHING"]);
}

#[test]
fn refund_must_happen_once_and_under_the_payment_id() {
    let twice = broken_by(|it| {
        let key = payment_id(CANCELLED).to_string();
        account(it, CANCELLED).refunds.push(refund("re_3", &key));
    });
    assert!(twice.contains(&"PAYMENT_REFUNDED_ONCE"), "{twice:?}");
    let wrong_key = broken_by(|it| {
        account(it, CANCELLED).refunds[0].idempotency_key = Some("k".into());
    });
    assert_eq!(wrong_key, ["REFUND_UNDER_THE_PAYMENT_ID"]);
    let after_a_refusal = broken_by(|it| {
        let key = format!("{}:r1", payment_id(CANCELLED));
        let refunds = &mut account(it, CANCELLED).refunds;
        refunds[0].status = "failed".into();
        refunds.push(refund("re_3", &key));
    });
    assert_eq!(after_a_refusal, NONE);
}

#[test]
fn refund_that_has_just_failed_is_in_flight() {
    let failed = |ago| {
        broken_by(|it| {
            account(it, CANCELLED).refunds[0].status = "failed".into();
            account(it, CANCELLED).unchanged_for = Some(ago);
        })
    };
    assert_eq!(failed(YOUNG), NONE);
    assert!(failed(OLD).contains(&"PAYMENTS_EQUAL_THE_BOOKS"));
}

#[test]
fn operator_may_refund_no_more_than_was_captured() {
    let refund_part = |minor: i64| {
        broken_by(|it| {
            let mut part = refund("re_1", "refund:7");
            part.amount = minor;
            account(it, CONFIRMED).refunds.push(part);
            payment(it, CONFIRMED).refunded_minor = minor;
            enter(it, CONFIRMED, 2, -minor);
        })
    };
    for part_or_all in [499, 500] {
        assert_eq!(refund_part(part_or_all), NONE);
    }
    assert_eq!(refund_part(501), ["PAYMENT_REFUNDED_ONCE"]);
}

#[test]
fn charge_must_have_its_key_and_its_payment() {
    let names = broken_by(|it| account(it, CONFIRMED).charges[0].idempotency_key = None);
    assert_eq!(names, ["PAYMENT_CHARGED_ONCE"]);
    let names = broken_by(|it| it.books.strays.push("ch_9".into()));
    assert_eq!(names, ["CAPTURED_IS_CONFIRMED"]);
}

#[test]
fn ledger_must_balance_and_agree_with_the_payments() {
    let amount = broken_by(|it| it.ledger[0].amount_minor = 499);
    assert_eq!(
        amount,
        ["LEDGER_SUMS_TO_ZERO", "LEDGER_EQUALS_THE_PAYMENTS"]
    );
    let both_sides = broken_by(|it| {
        it.ledger[0].amount_minor = 499;
        it.ledger[1].amount_minor = -499;
    });
    assert_eq!(both_sides, ["LEDGER_EQUALS_THE_PAYMENTS"]);
    let account = broken_by(|it| it.ledger[0].account = "ORDERS".into());
    assert_eq!(account, ["LEDGER_EQUALS_THE_PAYMENTS"]);
    let unknown_payment = broken_by(|it| enter(it, 9, 1, 500));
    assert_eq!(unknown_payment, ["LEDGER_EQUALS_THE_PAYMENTS"]);
}

#[test]
fn stock_must_agree_with_its_journal_and_reservations() {
    let lost = broken_by(|it| it.stock.get_mut("CUP").unwrap().on_hand = 8);
    assert_eq!(lost, ["STOCK_EQUALS_ITS_JOURNAL"]);
    let forgotten = broken_by(|it| it.shards[0].pending = 1);
    assert_eq!(forgotten, ["RESERVED_EQUALS_THE_HOLDS"]);
    let oversold = broken_by(|it| {
        let shard = &mut it.shards[0];
        (shard.reserved, shard.pending) = (10, 10);
    });
    assert_eq!(oversold, ["STOCK_IS_NEVER_OVERSOLD"]);
    let expired = broken_by(|it| {
        let expired = Reservation {
            id: reservation_id(9),
            order_id: order_id(9),
            state: "PENDING".into(),
            expires: Some(ago(OLD)),
            ..reservation(it, CONFIRMED).clone()
        };
        it.reservations.insert(expired.id, expired);
    });
    assert_eq!(expired, ["HOLDS_END"]);
}

#[test]
fn events_must_be_published_in_order() {
    let late = broken_by(|it| {
        it.outboxes[0].events[0].pending = Some(pending(0));
    });
    assert_eq!(late, ["EVENTS_ARE_PUBLISHED"]);
    let gap = broken_by(|it| it.outboxes[1].events[1].version = 3);
    assert_eq!(gap, ["VERSIONS_HAVE_NO_GAPS"]);
    let two_outcomes = broken_by(|it| {
        let events = &mut it.outboxes[1].events;
        events[1].outcome_of = events[0].outcome_of.clone();
    });
    assert_eq!(two_outcomes, ["COMMANDS_HAVE_ONE_OUTCOME"]);
    let lost = broken_by(|it| {
        it.topics.partitions[2].pop();
    });
    assert_eq!(lost, ["TOPICS_HOLD_EVERY_EVENT"]);
    let discarded = broken_by(|it| {
        let stand_in = Uuid::from_u128(998);
        it.outboxes[2].events[3].stand_in = Some(stand_in);
        it.topics.partitions[2][3].event_id = stand_in;
    });
    assert_eq!(discarded, NONE);
    let swapped = broken_by(|it| it.topics.partitions[2].swap(0, 1));
    assert_eq!(swapped, ["TOPICS_ARE_IN_VERSION_ORDER"]);
    let repeated = broken_by(|it| {
        let first = it.topics.partitions[2][0].clone();
        it.topics.partitions[2].push(first);
    });
    assert_eq!(repeated, NONE, "events are published at least once");
    let republished = broken_by(|it| {
        let second = it.topics.partitions[2][1].clone();
        it.topics.partitions[2].insert(0, second);
    });
    assert_eq!(republished, NONE, "it is repeated in its place");
    let purged = broken_by(|it| {
        it.outboxes[2].events.remove(0);
        it.topics.partitions[2].remove(0);
    });
    assert_eq!(purged, NONE, "it could not be republished");
}

#[test]
fn purged_versions_may_be_elsewhere_but_not_swapped() {
    let findings = |versions: &[i64]| {
        let mut evidence = sound();
        evidence.outboxes[1].events[0].version = 4;
        let record = evidence.topics.partitions[1][0].clone();
        let records = versions.iter().map(|&version| Publication {
            version,
            ..record.clone()
        });
        evidence.topics.partitions = vec![records.collect()];
        super::topics::in_version_order(&evidence, &Sales::default(), SETTLE).len()
    };
    assert_eq!(findings(&[1, 3, 4]), 0);
    assert_eq!(findings(&[1, 3, 2, 4]), 1);
}

#[test]
fn each_topic_has_its_own_order_of_versions() {
    // Versions 1 and 4 are on today's topic, and 2 and 3 on the former one.
    let findings = |current: [i64; 2], former: [i64; 2]| {
        let mut evidence = sound();
        let record = evidence.topics.partitions[1][0].clone();
        let stored = evidence.outboxes[1].events[0].clone();
        let events = (1..).zip(["tercet", "former", "former", "tercet"]);
        let events = events.map(|(version, prefix)| Event {
            version,
            topic: Service::Payment.topic(prefix),
            ..stored.clone()
        });
        evidence.outboxes[1].events = events.collect();
        let topics = |versions: [i64; 2]| {
            let records = versions.map(|version| Publication {
                version,
                ..record.clone()
            });
            Topics {
                partitions: vec![records.into()],
                incomplete: None,
            }
        };
        evidence.topics = topics(current);
        let former = FormerTopics {
            topics: topics(former),
            unread: [].into(),
        };
        let sales = Sales {
            former_topics: [("former".to_owned(), former)].into(),
            ..Sales::default()
        };
        super::topics::in_version_order(&evidence, &sales, SETTLE).len()
    };
    assert_eq!(findings([1, 4], [2, 3]), 0);
    assert_eq!(findings([4, 1], [2, 3]), 1);
    assert_eq!(findings([1, 4], [3, 2]), 1);
}

#[test]
fn one_id_may_name_different_things_in_two_services() {
    let mut evidence = sound();
    let id = order_id(CONFIRMED);
    let mut payment = payment(&mut evidence, CONFIRMED).clone();
    payment.version = 7;
    evidence.payments.insert(id, payment);
    let services = [Service::Order, Service::Payment, Service::Inventory];
    let versions = services.map(|service| evidence.version_of(service, &id.to_string()));
    assert_eq!(versions, [Some(2), Some(7), None]);
}

#[test]
fn restored_database_has_forgotten_published_events() {
    let older = broken_by(|it| {
        payment(it, CONFIRMED).version = 1;
        it.outboxes[1].events.remove(1);
    });
    assert_eq!(older, ["PUBLISHED_IS_REMEMBERED"]);
    let newer = broken_by(|it| {
        let mut event = it.topics.partitions[1][1].clone();
        (event.version, event.came_first) = (3, false);
        it.topics.partitions[1].push(event);
    });
    assert_eq!(newer, NONE, "published after the databases were read");
    let some_records = broken_by(|it| {
        it.topics.incomplete = Some("retention".into());
        it.topics.partitions[1].remove(0);
        it.payments.remove(&payment_id(CANCELLED));
        it.outboxes[1].events.truncate(2);
    });
    assert_eq!(some_records, ["PUBLISHED_IS_REMEMBERED"]);
}

#[test]
fn finished_saga_s_commands_must_have_an_outcome() {
    let names = broken_by(|it| it.outboxes[1].guards[0].outcome_type = None);
    assert_eq!(names, ["COMMANDS_ARE_DECIDED"]);
    let undone_first = broken_by(|it| {
        let guard = &mut it.outboxes[1].guards[0];
        (guard.outcome_type, guard.is_undone) = (None, true);
    });
    assert_eq!(undone_first, NONE);
}

#[test]
fn recent_changes_are_not_judged() {
    let names = broken_by(|it| {
        saga(it, CONFIRMED).changed = ago(YOUNG);
        account(it, CONFIRMED).charges.clear();
        payment(it, CONFIRMED).changed = ago(YOUNG);
        reservation(it, CONFIRMED).state = "PENDING".into();
    });
    assert_eq!(names, NONE);
}

#[test]
fn amount_of_a_return_must_be_paid_or_owed() {
    let findings = |change: fn(&mut Payment)| {
        let mut evidence = sound();
        change(payment(&mut evidence, CONFIRMED));
        let unpaid = Return {
            amount_minor: 200,
            refunded_minor: Some(0),
            ..Return::default()
        };
        let mut sales = Sales::default();
        let after = sales.orders.entry(order_id(CONFIRMED)).or_default();
        after.returns.push(unpaid);
        super::after_sale::refunded_once(&evidence, &sales, SETTLE).len()
    };
    assert_eq!(findings(|_| ()), 1);
    assert_eq!(findings(|payment| payment.owed_minor = 199), 1);
    assert_eq!(findings(|payment| payment.owed_minor = 200), 0);
    assert_eq!(findings(|payment| payment.repaid_minor = 200), 0);
    assert_eq!(findings(|payment| payment.charged_back_minor = 500), 0);
}
