//! Malformed and missing answers of the processor, or of a proxy before it: how they are interpreted, and
//! that each charge is still captured and refunded once.

use std::time::Duration;

use tercet_testbed::eventually;
use tokio::time::timeout;
use uuid::Uuid;

use super::{
    faulty_gateway::{Call, Fault, FaultyGateway, Plan},
    fixture::{Fixture, SHORT_TIMEOUT, Saga, TIMEOUT, WITHIN},
    gateway::{gateway, new_intent},
    sim::Sim,
};
use crate::{
    domain::PaymentId,
    gateway::{CardKind, Failure, FailureCause, Gateway as _},
};

/// How the adapter interprets the answer.
fn expected_cause(fault: Fault) -> FailureCause {
    match fault {
        // The call may still be running.
        Fault::Reset | Fault::NoAnswer | Fault::Trickle | Fault::Truncated => {
            FailureCause::TimedOut
        }
        Fault::TooMany => FailureCause::Busy {
            retry_after: Duration::from_secs(2),
        },
        Fault::ServerError
        | Fault::KeyInUse
        | Fault::IncompleteJson
        | Fault::WebPage
        | Fault::Redirect
        | Fault::RedirectWithBody
        | Fault::OtherSucceeded
        | Fault::OtherDeclined
        | Fault::GzipBomb
        | Fault::Endless => FailureCause::Inconclusive,
    }
}

#[tokio::test]
async fn malformed_answers_are_unknown_outcomes_in_bounded_time_and_memory() {
    let sim = Sim::start().await;
    let faulty = FaultyGateway::start(sim.addr).await;
    let waiting = gateway(&faulty.url(), TIMEOUT);
    let impatient = gateway(&faulty.url(), SHORT_TIMEOUT);
    for fault in Fault::ALL {
        let payment = PaymentId::from(Uuid::now_v7());
        let intent = waiting
            .create_intent(&new_intent(payment))
            .await
            .unwrap()
            .id;
        let (call, is_executed) = (Call::Confirm, true);
        let plan = Plan {
            call,
            fault,
            is_executed,
        };
        faulty.plan(payment.uuid(), [plan]);

        let gateway = match fault {
            Fault::NoAnswer | Fault::Trickle => &impatient,
            _ => &waiting,
        };
        // The slowest answer would take half an hour.
        let answer = timeout(
            2 * WITHIN,
            gateway.confirm_intent(&intent, payment, 0, CardKind::OneTime),
        )
        .await;
        let answer = answer.unwrap_or_else(|_| panic!("{fault:?} is waited for"));
        let Err(Failure::Unknown { cause, detail }) = answer else {
            panic!("{fault:?} was interpreted as {answer:?}")
        };
        assert_eq!(cause, expected_cause(fault), "{fault:?}: {detail}");
    }
    assert_eq!(faulty.redirects_followed(), 0, "a redirect was followed");
    let read = eventually("the connection is closed", WITHIN, async || {
        faulty.endless_sent()
    })
    .await;
    assert!(read < 16 * 1024 * 1024, "{read} bytes of one answer");
}

/// Each fault replaces the answer to each call, with and without the effect of that call.
#[tokio::test]
#[ignore = "slow: make test-all"]
async fn malformed_answers_never_charge_or_refund_twice() {
    let mut fixture = Fixture::new().await;
    let faulty = FaultyGateway::start(fixture.sim.addr).await;
    let impatient = fixture.instance_with("a", &faulty.url(), 2 * SHORT_TIMEOUT);
    let app = fixture.run(impatient);
    let mut sagas = Vec::new();
    for (fault, is_executed) in Fault::ALL
        .into_iter()
        .flat_map(|it| [(it, false), (it, true)])
    {
        let faulty_answer = |call| Plan {
            call,
            fault,
            is_executed,
        };
        let no_answer = |call| Plan {
            call,
            fault: Fault::NoAnswer,
            is_executed,
        };
        // The service queries the intent after a 500, and the list after a refund without an answer.
        let server_error = Plan {
            fault: Fault::ServerError,
            ..no_answer(Call::Confirm)
        };
        for plans in [
            vec![faulty_answer(Call::Create)],
            vec![faulty_answer(Call::Confirm)],
            vec![server_error, faulty_answer(Call::Retrieve)],
            vec![faulty_answer(Call::Refund)],
            vec![no_answer(Call::Refund), faulty_answer(Call::ListRefunds)],
        ] {
            let saga = Saga::new();
            faulty.plan(saga.payment, plans);
            saga.send_charge(&app, "pm_card_visa").await;
            sagas.push(saga);
        }
    }
    fixture.wait_for_all(&sagas, "CHARGED").await;
    for &saga in &sagas {
        fixture.assert_charged_once(saga).await;
    }
    for &saga in &sagas {
        saga.send_refund(&app).await;
    }
    fixture.wait_for_all(&sagas, "REFUNDED").await;
    for &saga in &sagas {
        fixture.assert_refunded_once(saga).await;
        let mut events = fixture.event_names(saga).await;
        events.retain(|name| name != "RefundDelayed");
        assert_eq!(events, ["PaymentCharged", "PaymentRefunded"]);
    }
    assert_eq!(faulty.redirects_followed(), 0);
    let unused = faulty.unused();
    assert!(unused.is_empty(), "faults that did not happen: {unused:?}");
}

/// The answer to the charge is lost. Then the answer to the cancel, which undoes it, is faulty, too.
#[tokio::test]
#[ignore = "slow: make test-all"]
async fn malformed_answers_to_a_cancel_leave_nothing_captured() {
    let mut fixture = Fixture::new().await;
    let faulty = FaultyGateway::start(fixture.sim.addr).await;
    let instance = fixture.instance_at("a", &faulty.url());
    // Its worker never runs, so that `instance` claims every payment.
    let acceptor = fixture.instance("acceptor").app;
    let mut sagas = Vec::new();
    for (fault, is_executed) in Fault::ALL
        .into_iter()
        .flat_map(|it| [(it, false), (it, true)])
    {
        for is_captured in [false, true] {
            let lost_answer = Plan {
                call: Call::Confirm,
                fault: Fault::Reset,
                is_executed: is_captured,
            };
            let faulty_answer = Plan {
                call: Call::Cancel,
                fault,
                is_executed,
            };
            let saga = Saga::new();
            faulty.plan(saga.payment, [lost_answer, faulty_answer]);
            saga.send_charge(&acceptor, "pm_card_visa").await;
            fixture.make_due(saga).await;
            sagas.push((saga, is_captured));
        }
    }
    assert_eq!(instance.worker.advance_due().await.unwrap(), sagas.len());
    for &(saga, _) in &sagas {
        saga.send_refund(&acceptor).await;
    }
    fixture.run(fixture.instance_with("b", &faulty.url(), 2 * SHORT_TIMEOUT));
    for &(saga, is_captured) in &sagas {
        if is_captured {
            fixture.wait_for(saga, "REFUNDED").await;
            fixture.assert_refunded_once(saga).await;
        } else {
            fixture.wait_for(saga, "VOIDED").await;
            fixture.assert_untouched(saga).await;
        }
    }
    let unused = faulty.unused();
    assert!(unused.is_empty(), "faults that did not happen: {unused:?}");
}
