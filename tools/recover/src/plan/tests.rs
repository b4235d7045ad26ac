use tercet_inventory_model::recovery::Reservation;
use tercet_order_model::{domain::Return, recovery::LiveSaga, saga::steps::RESERVE_STOCK};
use tercet_payment_model::recovery::Payment;
use uuid::Uuid;

use super::*;
use crate::{
    processor::Charge,
    topics::{Confirmation, Published, Story, Told},
};

const SAGA: Uuid = Uuid::from_u128(1);

/// A confirmed order, of which nothing is lost.
fn confirmed() -> Facts {
    let mut order = Order::default();
    (order.state, order.saga_status) = ("CONFIRMED".into(), "COMPLETED".into());
    (order.card_minor, order.currency, order.version) = (500, "EUR".into(), 2);
    (order.saga_ids, order.lines) = (vec![SAGA], [("CUP".into(), 2)].into());
    let mut payment = Payment::default();
    (payment.state, payment.currency) = ("CHARGED".into(), "EUR".into());
    (
        payment.amount_minor,
        payment.captured_minor,
        payment.version,
    ) = (500, 500, 1);
    (payment.intent_id, payment.charge_saga_id) = (Some("pi_1".into()), Some(SAGA));
    let mut reservation = Reservation::default();
    (reservation.state, reservation.saga_id) = ("COMMITTED".into(), Some(SAGA));
    Facts {
        order: Some(order),
        payment: Some(payment),
        reservation: Some(reservation),
        charges: vec![charge("pi_1")],
        ..Facts::default()
    }
}

fn charge(intent: &str) -> Charge {
    let mut charge = Charge::default();
    intent.clone_into(&mut charge.capture.intent_id);
    (charge.capture.amount_minor, charge.capture.currency) = (500, "EUR".into());
    charge
}

fn publish(facts: &mut Facts, service: Service, version: i64) -> &mut Published {
    let published = facts.published.entry(service).or_default();
    published.version = version;
    published
}

/// The order's topic, which shows it as confirmed.
fn story(facts: &mut Facts, version: i64) -> &mut Story {
    let story = publish(facts, Service::Order, version)
        .story
        .get_or_insert_default();
    story.lines = [("CUP".into(), 2)].into();
    story.confirmation = Some(Confirmation::default());
    story.finished_saga_ids.push(SAGA);
    story
}

fn told<T>(value: T, version: i64) -> Told<T> {
    let event_id = Uuid::from_u128(9);
    Told {
        value,
        version,
        event_id,
    }
}

/// A backup has the order at its first step.
fn pause(facts: &mut Facts) {
    let saga = LiveSaga {
        id: SAGA,
        ..LiveSaga::default()
    };
    let order = order(facts);
    (order.state, order.saga_status) = ("PENDING".into(), "RUNNING".into());
    (order.saga_step, order.version) = (RESERVE_STOCK.into(), 1);
    (order.is_paused, order.live_saga) = (true, Some(saga));
}

fn a_return(amount_minor: i64) -> Return {
    Return {
        id: Uuid::new_v5(&SAGA, b"return"),
        amount_minor,
        ..Return::default()
    }
}

fn order(facts: &mut Facts) -> &mut Order {
    facts.order.as_mut().unwrap()
}

fn payment(facts: &mut Facts) -> &mut Payment {
    facts.payment.as_mut().unwrap()
}

fn cancel(facts: &mut Facts) {
    order(facts).state = "CANCELLED".into();
    facts.reservation = None;
}

/// The names of the steps after a change, with two cups free.
fn after(change: impl FnOnce(&mut Facts)) -> String {
    let mut facts = confirmed();
    change(&mut facts);
    let steps = steps(&facts, &mut [("CUP".into(), 2)].into());
    let names: Vec<_> = steps.iter().map(Step::name).collect();
    names.join(" ")
}

#[test]
fn lost_charge_without_events_may_be_the_originals() {
    let mut case = Case {
        facts: confirmed(),
        steps: Vec::new(),
    };
    assert!(!case.is_unpublished_charge());
    (case.facts.order, case.facts.payment) = (None, None);
    assert!(case.is_unpublished_charge());
    publish(&mut case.facts, Service::Order, 1);
    assert!(!case.is_unpublished_charge());
}

#[test]
fn sound_moving_and_closed_orders_need_no_step() {
    assert_eq!(after(|_| {}), "");
    assert_eq!(after(|it| it.payment = None), "RESTORE_PAYMENT");
    assert_eq!(after(|it| (it.payment, it.is_moving) = (None, true)), "");
    let closed = after(|it| {
        cancel(it);
        order(it).saga_status = "FAILED".into();
    });
    assert_eq!(closed, "");
}

#[test]
fn lost_order_is_refunded_only_while_money_is_left() {
    let lost = |refunded, pending, has_failed| {
        after(|it| {
            (it.order, it.reservation) = (None, None);
            let charge = &mut it.charges[0];
            (charge.refunded_minor, charge.pending_minor) = (refunded, pending);
            charge.reversed_refunds = Vec::from_iter(has_failed);
        })
    };
    assert_eq!(lost(0, 0, None), "REFUND_PAYMENT");
    assert_eq!(lost(100, 0, None), "CHECK_PAYMENT");
    assert_eq!(lost(500, 0, None), "CHECK_PAYMENT");
    assert_eq!(lost(0, 500, None), "WAIT");
    assert_eq!(lost(0, 0, Some("re_1".to_owned())), "CHECK_PAYMENT");
}

#[test]
fn charge_without_rows_is_refunded_only_if_it_was_published() {
    let lose = |it: &mut Facts| (it.order, it.payment, it.reservation) = (None, None, None);
    assert_eq!(after(lose), "ASK_OPERATOR");
    let published = after(|it| {
        lose(it);
        publish(it, Service::Payment, 1);
    });
    assert_eq!(published, "REFUND_PAYMENT RECORD_LOST_EVENTS");
}

#[test]
fn voided_payment_with_a_capture_is_refunded() {
    let voided = |it: &mut Facts| {
        cancel(it);
        let payment = payment(it);
        (payment.state, payment.captured_minor, payment.intent_id) = ("VOIDED".into(), 0, None);
    };
    assert_eq!(after(voided), "REFUND_PAYMENT");
    let untouched = after(|it| {
        voided(it);
        it.charges.clear();
    });
    assert_eq!(untouched, "");
}

#[test]
fn refund_that_is_refused_again_is_left_to_an_operator() {
    for (refusals, is_paused, step) in [
        (1, false, "WAIT"),
        (2, false, "ASK_OPERATOR"),
        (2, true, "CHECK_PAYMENT"),
    ] {
        let steps = after(|it| {
            cancel(it);
            let payment = payment(it);
            payment.state = "REFUNDING".to_owned();
            (payment.open_refund_refusals, payment.is_paused) = (refusals, is_paused);
        });
        assert_eq!(steps, step);
    }
}

#[test]
fn doubtful_money_is_left_to_an_operator() {
    let changes: [fn(&mut Facts); 4] = [
        |it| it.charges.push(charge("pi_2")),
        |it| (it.payment, it.charges) = (None, Vec::new()),
        |it| (it.payment, it.charges[0].capture.amount_minor) = (None, 400),
        |it| {
            cancel(it);
            payment(it).disputed_minor = 500;
            it.charges[0].disputed_minor = 500;
        },
    ];
    for change in changes {
        assert_eq!(after(change), "ASK_OPERATOR");
    }
    let owed = after(|it| {
        cancel(it);
        payment(it).owed_minor = 500;
        order(it).has_refund_failure = true;
    });
    assert_eq!(owed, "", "it is no loss");
}

#[test]
fn lost_cancellation_is_found_by_each_of_its_traces() {
    let traces: [fn(&mut Facts); 3] = [
        |it| payment(it).refund_saga_id = Some(Uuid::from_u128(2)),
        |it| it.reservation.as_mut().unwrap().state = "RETURNED".into(),
        |it| story(it, 3).cancel_saga_id = Some(Uuid::from_u128(2)),
    ];
    for trace in traces {
        assert_eq!(after(trace), "CANCEL_ORDER");
    }
    assert_eq!(after(|it| payment(it).refund_saga_id = Some(SAGA)), "");
}

#[test]
fn lost_order_is_announced_once() {
    let lost = |recovered| {
        after(|it| {
            *it = Facts::default();
            story(it, 2);
            it.recovered.insert(Service::Order, recovered);
        })
    };
    assert_eq!([lost(0), lost(3)], ["ANNOUNCE_LOST_ORDER", ""]);
}

#[test]
fn free_stock_is_planned_for_one_order_only() {
    let mut facts = confirmed();
    facts.reservation = None;
    let cases = cases(vec![facts.clone(), facts], [("CUP".into(), 3)].into());
    let steps: Vec<_> = cases.iter().map(|it| it.steps[0].name()).collect();
    assert_eq!(steps, ["RESTORE_RESERVATION", "ASK_OPERATOR"]);
}

#[test]
fn sum_of_a_case_has_the_refunds_that_follow_from_its_steps() {
    let sum = |change: fn(&mut Facts)| {
        let mut facts = confirmed();
        change(&mut facts);
        let cases = cases(vec![facts], BTreeMap::new());
        cases[0].refund().map_or(0, |(minor, _)| minor)
    };
    assert_eq!(
        sum(|it| story(it, 3).cancel_saga_id = Some(Uuid::from_u128(2))),
        500
    );
    assert_eq!(
        sum(|it| (it.order, it.charges[0].refunded_minor) = (None, 100)),
        400
    );
    assert_eq!(
        sum(|it| {
            cancel(it);
            it.payment = None;
        }),
        500
    );
    assert_eq!(sum(|it| it.payment = None), 0);
    assert_eq!(sum(|it| it.charges[0].disputed_minor = 500), 0);
}

#[test]
fn shortages_name_each_later_order_once() {
    let order_of = |number, has_stock: bool| {
        let mut facts = confirmed();
        (facts.id, order(&mut facts).id) = (Uuid::from_u128(number), Uuid::from_u128(number));
        facts.reservation = facts.reservation.filter(|_| has_stock);
        facts
    };
    let all = [
        (1, true),
        (2, false),
        (3, false),
        (4, false),
        (5, true),
        (6, true),
    ];
    let cases = cases(
        all.map(|(number, has_stock)| order_of(number, has_stock))
            .into(),
        BTreeMap::new(),
    );
    let later = cases.iter().map(|it| match &it.steps[0] {
        Step::Shortage(it) => it.later_orders.iter().map(Uuid::as_u128).collect(),
        other => panic!("{other:?}"),
    });
    assert_eq!(later.collect::<Vec<Vec<_>>>(), [vec![6], vec![5], vec![]]);
}

#[test]
fn order_gets_the_withdrawn_amount_of_its_payment() {
    let disputed = |shown| {
        after(|facts| {
            payment(facts).disputed_minor = 300;
            facts.charges[0].disputed_minor = 300;
            order(facts).after_sale.withdrawn_minor = shown;
        })
    };
    assert_eq!([disputed(300), disputed(0)], ["", "CORRECT_ORDER"]);
    let told_otherwise = after(|facts| story(facts, 3).withdrawn_minor = Some(told(300, 3)));
    assert_eq!(told_otherwise, "CORRECT_ORDER");
}

#[test]
fn lost_claim_is_found_although_a_later_event_has_its_version() {
    let stored_as = |id| {
        after(|facts| {
            story(facts, 2).is_claimed = Some(told(true, 2));
            order(facts).event_ids = [(2, Uuid::from_u128(id))].into();
        })
    };
    assert_eq!([stored_as(9), stored_as(8)], ["", "CORRECT_ORDER"]);
}

#[test]
fn paused_saga_goes_on_only_when_its_participants_are_repaired() {
    assert_eq!(after(pause), "CONTINUE_SAGA");
    let without_stock = after(|facts| {
        pause(facts);
        story(facts, 2);
        facts.reservation = None;
    });
    assert_eq!(without_stock, "RESTORE_RESERVATION");
    let without_payment = after(|facts| {
        pause(facts);
        facts.payment = None;
    });
    assert_eq!(without_payment, "RESTORE_PAYMENT");
}

#[test]
fn saga_that_waits_for_its_participant_is_no_case_unless_it_had_finished() {
    let acked = |facts: &mut Facts| {
        pause(facts);
        order(facts).live_saga.as_mut().unwrap().is_acked = true;
    };
    assert_eq!(after(acked), "");
    let finished = after(|facts| {
        acked(facts);
        story(facts, 2);
    });
    assert_eq!(finished, "CONTINUE_SAGA");
}

#[test]
fn refund_of_a_shipped_order_returns_no_stock() {
    let shipped = |facts: &mut Facts| {
        facts.order = None;
        story(facts, 3).after_sale.is_claimed = true;
    };
    assert_eq!(after(shipped), "ASK_OPERATOR");
    let refunded = after(|facts| {
        shipped(facts);
        facts.may_refund_shipped = true;
    });
    assert_eq!(refunded, "REFUND_PAYMENT ANNOUNCE_LOST_ORDER");
    let without_stock = after(|facts| {
        shipped(facts);
        facts.reservation = None;
    });
    assert_eq!(without_stock, "RESTORE_RESERVATION ASK_OPERATOR");
}

#[test]
fn return_without_an_event_goes_to_an_operator() {
    let id = a_return(0).id;
    assert_eq!(
        after(|facts| facts.charges[0].refund_ids.push(id)),
        "ASK_OPERATOR"
    );
    let by_operator = after(|facts| {
        facts.charges[0].refund_ids.push(id);
        payment(facts).operator_refund_ids.push(id);
    });
    assert_eq!(by_operator, "");
    let without_a_refund = after(|facts| {
        let published = publish(facts, Service::Payment, 1);
        (published.return_ids, published.credited_minor) = (vec![id], 100);
    });
    assert_eq!(without_a_refund, "ASK_OPERATOR");
}

#[test]
fn return_is_not_repeated_while_its_refund_is_pending_behind_a_lost_dispute() {
    let repeats = |charged_back_minor, is_pending: bool| {
        let steps = after(|facts| {
            let taken = a_return(100);
            let charge = &mut facts.charges[0];
            charge.charged_back_minor = charged_back_minor;
            charge.pending_ids.extend(is_pending.then_some(taken.id));
            order(facts).after_sale.returns.push(taken);
        });
        steps.contains("REPEAT_RETURN")
    };
    assert!(!repeats(500, true));
    assert!(repeats(500, false));
    assert!(repeats(0, true));
}

#[test]
fn payment_gets_back_what_its_returns_and_its_topic_have_granted() {
    let credit = |returned_minor, published_minor| {
        let mut facts = confirmed();
        let mut taken = a_return(returned_minor);
        taken.refunded_minor = Some(0);
        order(&mut facts).after_sale.returns.push(taken);
        publish(&mut facts, Service::Payment, 1).credited_minor = published_minor;
        match steps(&facts, &mut BTreeMap::new()).pop()? {
            Step::RestoreCredit(due) => Some((due.returned, due.goodwill)),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(credit(0, 0), None);
    assert_eq!(credit(200, 0), Some((200, 0)));
    assert_eq!(credit(200, 300), Some((200, 100)));
}

#[test]
fn sum_has_the_cancellation_that_follows_a_correction() {
    let mut facts = confirmed();
    let story = story(&mut facts, 4);
    story.is_cancelled = true;
    story.after_sale.returns.push(a_return(100));
    let cases = cases(vec![facts], BTreeMap::new());
    assert_eq!(cases[0].steps[0].name(), "CORRECT_ORDER");
    assert_eq!(cases[0].refund(), Some((500, "EUR")));
}

#[test]
fn order_is_corrected_if_it_would_ignore_the_withdrawals_of_a_restored_payment() {
    let seen = |version| after(|facts| order(facts).after_sale.withdrawn_version = version);
    assert_eq!(seen(1), "");
    assert_eq!(seen(2), "CORRECT_ORDER");
}

#[test]
fn refund_before_the_confirmation_is_added_to_an_old_row() {
    let mut facts = confirmed();
    cancel(&mut facts);
    payment(&mut facts).refunded_minor = 500;
    let mut row = order(&mut facts).clone();
    assert_eq!(order::show_payment(&facts, &row), Some(Step::ShowPayment));

    let mut corrected = row.clone();
    corrected.after_sale = with_balance(&row.after_sale, payment(&mut facts));
    assert_eq!(order::show_payment(&facts, &corrected), None);
    // The estimate is right for an order that was cancelled after its confirmation.
    row.cancel_saga_id = Some(SAGA);
    assert_eq!(order::show_payment(&facts, &row), None);
}

#[test]
fn order_skips_the_events_from_before_a_restored_credit() {
    for (seen_version, expected) in [(0, "CORRECT_ORDER"), (1, "")] {
        let steps = after(|facts| {
            let mut taken = a_return(200);
            (taken.refunded_minor, taken.is_unsellable) = (Some(200), true);
            facts
                .reservation
                .as_mut()
                .unwrap()
                .return_ids
                .push(taken.id);
            facts.recovered.insert(Service::Payment, 0);
            (payment(facts).refunded_minor, payment(facts).returned_minor) = (200, 200);
            order(facts).after_sale.returns.push(taken);
            order(facts).after_sale.withdrawn_version = seen_version;
        });
        assert_eq!(steps, expected);
    }
}
