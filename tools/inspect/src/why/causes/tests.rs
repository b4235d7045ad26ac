//! The rules over a table of facts: each cause alone, and the first of several that hold.

mod closed;
mod facts;
mod processor;
mod table;

use clap::ValueEnum as _;
use tercet_client::service::Service;
use tercet_order_model::domain::{AfterSale, Return};
use uuid::Uuid;

use self::{facts::*, table::TABLE};
use super::{add_after_sale, diagnose};
use crate::{
    fixture::{self, EVENT, ORDER, at, event, pending},
    records::{Event, MissingLine, Pending},
    why::{
        cause::Cause,
        facts::{Facts, Lock, Rows},
        report::Diagnosis,
    },
};

fn after(change: impl FnOnce(&mut Facts)) -> Diagnosis {
    let mut facts = charging();
    change(&mut facts);
    diagnose(&facts)
}

#[test]
fn each_cause_is_found_from_its_facts() {
    for (row, (cause, change)) in TABLE.iter().enumerate() {
        let diagnosis = after(change);
        assert_eq!(diagnosis.cause, *cause, "row {row}: {diagnosis:#?}");
        let sentence = &diagnosis.sentence;
        assert!(
            sentence.contains(&ORDER.to_string()),
            "row {row}: {sentence}"
        );
        let has_next = !diagnosis.next.is_empty() || !diagnosis.advice.is_empty();
        assert!(has_next, "row {row}");
    }
}

#[test]
fn outcome_under_a_former_prefix_names_its_topic() {
    let former = Event {
        topic: "former.payment.events.v1".to_owned(),
        written: at(-8_000),
        ..event(1, "PaymentCharged")
    };
    let diagnosis = after(|facts| decided(facts, former));
    let sentence = &diagnosis.sentence;
    assert!(sentence.contains("former.payment.events.v1"), "{sentence}");
}

#[test]
fn expired_order_is_called_refunded_only_if_it_is() {
    for (status, is_refunded) in [("REFUNDED", true), ("VOIDED", false)] {
        let diagnosis = after(|facts| {
            cancelled(facts, "HOLD_EXPIRED");
            *payment(facts) = fixture::payment(status, 0);
        });
        assert_eq!(diagnosis.cause, Cause::HoldExpired);
        let sentence = &diagnosis.sentence;
        assert_eq!(sentence.contains("was refunded"), is_refunded, "{sentence}");
    }
}

#[test]
fn refund_of_a_part_is_not_named_with_the_whole_amount() {
    for (step, refunded_minor, is_whole) in [
        ("refund-payment", 0, true),
        ("refund-payment", 200, false),
        ("refund-return", 0, false),
    ] {
        let diagnosis = after(|facts| {
            saga(facts).step = step.to_owned();
            *payment(facts) = fixture::payment("REFUNDING", 500);
            payment(facts).refunded_minor = refunded_minor;
            facts.parts.gateway = Err("connection refused".to_owned());
        });
        assert_eq!(diagnosis.cause, Cause::GatewayDown);
        let sentence = &diagnosis.sentence;
        assert_eq!(sentence.contains("5.00 EUR"), is_whole, "{sentence}");
    }
}

#[test]
fn every_cause_has_a_row() {
    for cause in Cause::value_variants() {
        assert!(TABLE.iter().any(|(known, _)| known == cause), "{cause:?}");
    }
}

/// Every two rows together, in both orders: the first cause comes before the others in [`Cause`]. Only an
/// event that nothing waits for comes after all others.
#[test]
fn causes_are_reported_in_their_order() {
    let may_come_late = [
        Cause::QuarantinedEvent,
        Cause::RelayStopped,
        Cause::BrokerDown,
        Cause::RelayBehind,
    ];
    let mut pairs = 0;
    for (_, first) in TABLE {
        for (_, second) in TABLE {
            let diagnosis = after(|facts| {
                first(facts);
                second(facts);
            });
            let mut causes = vec![diagnosis.cause];
            causes.extend(diagnosis.also.iter().map(|also| also.cause));
            pairs += usize::from(causes.len() > 1);
            while causes.len() > 1 && causes.last().is_some_and(|it| may_come_late.contains(it)) {
                causes.pop();
            }
            assert!(causes.is_sorted(), "{diagnosis:#?}");
            let text = format!("{diagnosis:?}");
            assert!(!text.contains(&Uuid::nil().to_string()), "{text}");
        }
    }
    assert!(pairs > 200, "{pairs} pairs hold together");
}

#[test]
fn participant_that_has_decided_is_not_waited_for() {
    let diagnosis = after(|facts| {
        let unpublished = Event {
            pending: Some(pending(-3_000)),
            ..event(1, "PaymentCharged")
        };
        decided(facts, unpublished);
        facts.parts.services.payment = Err(refused());
        facts.parts.gateway = Err(refused());
    });
    assert_eq!(
        (diagnosis.cause, diagnosis.also),
        (Cause::RelayStopped, vec![])
    );
}

#[test]
fn other_causes_stand_beside_the_first() {
    let pairs: &[(Change, Cause, &[Cause])] = &[
        (
            |facts| {
                rows(facts, Service::Order).locks = vec![lock(9_000)];
                facts.parts.services.payment = Err(refused());
            },
            Cause::LockHeld,
            &[Cause::ParticipantDown],
        ),
        (
            |facts| {
                undoing(facts);
                saga(facts).stuck_reason = Some("NO_ACK".to_owned());
                facts.parts.services.payment = Err(refused());
                facts.parts.gateway = Err(refused());
            },
            Cause::StuckUndo,
            &[Cause::ParticipantDown, Cause::GatewayDown],
        ),
        (
            |facts| {
                facts.parts.services.order = Err(refused());
                facts.parts.services.payment = Err(refused());
            },
            Cause::OrchestratorDown,
            &[Cause::ParticipantDown],
        ),
        (
            |facts| {
                rows(facts, Service::Order).events = vec![Event {
                    pending: Some(pending(4_000)),
                    ..event(1, "OrderPlaced")
                }];
                facts.parts.broker = Err(refused());
                call(facts, "CONFIRM", "TIMED_OUT", "no answer in time");
                rows(facts, Service::Inventory).reservation = Some(reservation("EXPIRED", -5_000));
            },
            Cause::OutcomeUnknown,
            &[Cause::HoldExpired, Cause::BrokerDown],
        ),
    ];
    for (change, first, others) in pairs {
        let diagnosis = after(change);
        assert_eq!(diagnosis.cause, *first);
        let also: Vec<Cause> = diagnosis.also.iter().map(|also| also.cause).collect();
        assert_eq!(also, *others);
    }
}

#[test]
fn step_of_another_version_is_attributed_to_no_service() {
    let diagnosis = after(|facts| {
        let saga = saga(facts);
        (saga.step, saga.wait) = ("wrap-gift".to_owned(), "NO_ACK".to_owned());
        saga.attempt = 3;
    });
    assert_eq!(diagnosis.cause, Cause::NoAck);
    let expected = "waits for its step wrap-gift, and the step's participant has not acknowledged";
    assert!(diagnosis.sentence.contains(expected), "{diagnosis:#?}");
}

#[test]
fn dispute_is_not_called_unknown_while_the_payment_database_is_down() {
    let cause = |asked: &str| {
        let diagnosis = after(|facts| {
            (facts.asked, facts.found) = (asked.to_owned(), None);
            facts.databases.payment = no_answer();
        });
        diagnosis.cause
    };
    assert_eq!(cause("dp_3M"), Cause::DatabaseDown);
    assert_eq!(cause("a-key"), Cause::UnknownId);
}

#[test]
fn id_behind_a_lock_is_not_called_unknown() {
    let diagnosis = after(|facts| {
        facts.found = None;
        facts.databases.order = Ok(Rows {
            locks: vec![lock(3_000)],
            ..Rows::default()
        });
    });
    assert_eq!(diagnosis.also, []);
}

#[test]
fn id_of_the_card_processor_is_unknown_only_if_it_says_so() {
    let asked = |gateway| {
        after(|facts| {
            facts.asked = "pi_3M".to_owned();
            facts.found = None;
            facts.parts.gateway = gateway;
        })
    };
    assert_eq!(asked(Ok(())).cause, Cause::UnknownId);
    assert_eq!(asked(Err(refused())).cause, Cause::GatewayDown);
}

#[test]
fn event_behind_a_quarantined_one_names_it() {
    let first = Uuid::from_u128(9);
    let diagnosis = after(|facts| {
        let quarantined = Pending {
            attempts: 10,
            quarantined: Some(at(-50)),
            last_error: Some("Broker: Message size too large".to_owned()),
            ..pending(4_000)
        };
        finished(facts, "CANCELLED");
        rows(facts, Service::Payment).events = vec![
            Event {
                id: first,
                pending: Some(quarantined),
                ..event(1, "PaymentCharged")
            },
            Event {
                pending: Some(pending(4_000)),
                ..event(2, "PaymentRefunded")
            },
        ];
        facts.found.as_mut().unwrap().asked = Some(EVENT);
    });
    assert_eq!(diagnosis.cause, Cause::QuarantinedEvent);
    let sentence = &diagnosis.sentence;
    for part in [
        "its event PaymentRefunded (and 1 more",
        "Kafka refuses PaymentCharged, which comes before it",
    ] {
        assert!(sentence.contains(part), "{sentence}");
    }
    assert!(diagnosis.advice[0].contains(&first.to_string()));
}

#[test]
fn lost_dispute_is_in_the_first_sentence() {
    let diagnosis = after(|facts| {
        finished(facts, "CONFIRMED");
        (
            payment(facts).captured_minor,
            payment(facts).charged_back_minor,
        ) = (500, 500);
    });
    let lost = "a lost dispute took 5.00 EUR back";
    assert!(diagnosis.sentence.contains(lost), "{}", diagnosis.sentence);
}

#[test]
fn order_that_could_not_be_cancelled_says_why() {
    let diagnosis = after(|facts| {
        finished(facts, "CONFIRMED");
        saga(facts).step = "mark-cancelling".to_owned();
        saga(facts).failure_reason = Some("CHARGE_DISPUTED".to_owned());
    });
    assert_eq!(diagnosis.cause, Cause::Confirmed);
    let why = "its refund was refused (CHARGE_DISPUTED)";
    assert!(diagnosis.sentence.contains(why), "{}", diagnosis.sentence);
}

/// A database does not answer, was queried too late, or has a locked table.
#[test]
fn order_without_enough_stock_says_what_was_missing() {
    let diagnosis = after(|facts| {
        cancelled(facts, "OUT_OF_STOCK");
        let order = rows(facts, Service::Order).order.as_mut().unwrap();
        let line = MissingLine {
            sku: "CUP".to_owned(),
            requested: 5,
            available: 2,
        };
        order.cancel_reason.as_mut().unwrap().missing_lines = vec![line];
    });
    let sentence = diagnosis.sentence;
    assert!(sentence.contains("CUP: 5 wanted, 2 there"), "{sentence}");
}

#[test]
fn rows_that_were_not_read_are_not_called_missing() {
    let locked = || {
        let table = Lock {
            row: None,
            ..lock(20)
        };
        Ok(Rows {
            locks: vec![table],
            ..Rows::default()
        })
    };
    for rows in [no_answer, not_read, locked] {
        let diagnosis = after(|facts| {
            finished(facts, "CONFIRMED");
            (facts.databases.payment, facts.databases.inventory) = (rows(), rows());
        });
        assert_eq!(diagnosis.cause, Cause::Confirmed);
        let evidence = diagnosis.evidence;
        for unknown in ["payment: not read: ", "reservation: not read: "] {
            let is_shown = evidence.iter().any(|it| it.fact.starts_with(unknown));
            assert!(is_shown, "{unknown}{evidence:#?}");
        }
        let nothing = evidence.iter().find(|it| it.fact.contains("nothing"));
        assert_eq!(nothing, None);
    }
}

#[test]
fn missing_rows_limit_what_is_said_about_blocks() {
    let sentence = after(|facts| facts.databases.payment = not_read()).sentence;
    assert!(
        sentence.contains("nothing that could be read blocks it"),
        "{sentence}"
    );
}

#[test]
fn unknown_group_members_are_not_called_missing() {
    for (state, members) in [
        ("", "its members are not known"),
        ("Empty", "it has no members"),
    ] {
        let sentence = after(|facts| {
            let old = Event {
                written: at(-8_000),
                ..event(1, "PaymentCharged")
            };
            decided(facts, old);
            let group = group(facts);
            group.members.clear();
            group.state = state.to_owned();
            group.lag.insert(TOPIC.to_owned(), 37);
        })
        .sentence;
        assert!(sentence.contains(members), "{sentence}");
    }
}

#[test]
fn part_that_does_not_answer_is_evidence() {
    let diagnosis = after(|facts| {
        facts.databases.inventory = no_answer();
        facts.parts.gateway = Err(refused());
    });
    let facts: Vec<&str> = diagnosis
        .evidence
        .iter()
        .map(|it| it.fact.as_str())
        .collect();
    for fact in [
        "reservation: not read: the inventory database does not answer: connection refused",
        "card processor does not answer: connection refused",
    ] {
        assert!(facts.contains(&fact), "{facts:#?}");
    }
}

#[test]
fn captured_money_is_unknown_until_the_processor_has_answered() {
    let unknown = "whether money was captured is not known yet";
    for (state, fact) in [
        ("CHARGING", unknown),
        ("OUTCOME_UNKNOWN", unknown),
        ("DECLINED", "captured 0.00 EUR, refunded 0.00 EUR"),
    ] {
        let evidence = after(|facts| *payment(facts) = fixture::payment(state, 0)).evidence;
        let is_shown = evidence.iter().any(|it| it.fact.ends_with(fact));
        assert!(is_shown, "{evidence:#?}");
    }
}

#[test]
fn overload_explains_a_waiting_order_and_an_unknown_key() {
    let overloaded = |facts: &mut Facts| {
        let lacks = vec!["admission: new orders are refused".to_owned()];
        facts.parts.services[Service::Order] = Ok(crate::health::Health { lacks });
    };
    let waiting = after(overloaded);
    assert_eq!(waiting.cause, Cause::Running);
    let behind = "it waits behind other orders, and new orders are refused.";
    assert!(waiting.sentence.ends_with(behind), "{waiting:#?}");

    let refused = after(|facts| {
        overloaded(facts);
        (facts.asked, facts.found) = ("cart-17".to_owned(), None);
    });
    assert_eq!(refused.cause, Cause::UnknownId);
    assert!(refused.sentence.contains("OVERLOADED"), "{refused:#?}");
}

#[test]
fn time_budget_is_named_with_its_end_and_its_setting() {
    for (step, direction, words) in [
        (
            "reserve-stock",
            "FORWARD",
            "30 s (the default of ORDER_RESERVE_BUDGET_SECONDS) ends at 14:03:49Z (in 29 s); then the order is cancelled",
        ),
        (
            "charge-payment",
            "FORWARD",
            "5 min (the default of ORDER_CHARGE_BUDGET_SECONDS) ends at 14:08:19Z",
        ),
        (
            "charge-payment",
            "BACKWARD",
            "5 min (it has no setting) ends at 14:08:19Z (in 4 min); from then on the saga is marked STUCK",
        ),
    ] {
        let diagnosis = after(|facts| {
            *saga(facts) = fixture::saga(step, direction);
            saga(facts).wait = "CANNOT_CONNECT".to_owned();
        });
        let next = diagnosis.next.join("\n");
        assert!(next.contains(words), "{next}");
    }
}

#[test]
fn unpublished_challenge_names_kafka_and_not_the_processor() {
    let diagnosis = after(|facts| {
        *saga(facts) = fixture::saga("hold-payment", "FORWARD");
        payment(facts).changed = at(-60_000);
        rows(facts, Service::Payment).events = vec![Event {
            pending: Some(pending(3_000)),
            ..event(1, "PaymentChallenged")
        }];
        facts.parts.broker = Err(refused());
    });
    assert_eq!(
        (diagnosis.cause, diagnosis.also),
        (Cause::BrokerDown, vec![])
    );
}

#[test]
fn refund_that_failed_after_its_return_is_shown_as_owed() {
    let mut taken = Return::default();
    (taken.amount_minor, taken.refunded_minor) = (500, Some(500));
    let mut sale = AfterSale::default();
    sale.returns.push(taken);
    sale.refunds.get_or_insert_default().owed_minor = 500;
    let mut diagnosis = after(|_| {});
    add_after_sale(&mut diagnosis, &fixture::order("CONFIRMED"), &sale);
    assert_eq!(
        diagnosis.evidence.last().unwrap().fact,
        "after the sale: 0.00 EUR refunded; 5.00 EUR owed"
    );
}

#[test]
fn lock_of_unknown_age_is_no_cause_for_a_step_that_has_just_begun() {
    let diagnosis = after(|facts| {
        saga(facts).step_since = at(-20);
        rows(facts, Service::Order).locks = vec![Lock {
            since: None,
            ..lock(0)
        }];
    });
    assert_ne!(diagnosis.cause, Cause::LockHeld);
}
