//! Handlers that call another system. The example's tests add real HTTP, and a killed process.

use std::{
    collections::VecDeque,
    future::ready,
    sync::{Arc, Mutex},
    time::Duration,
};

use tercet_sdk::{Action, Call, Outcome, Outside, OutsideCall, Result, Running, Step, Uuid, Value};
use tercet_testbed::eventually;
use tokio::sync::Semaphore;

use crate::office::undo_named;
use crate::{
    library::TIMEOUT,
    office::{Office, office, quick, report, retry, saga, until, until_shown, until_status},
};

saga!(Charge, version 1,
    Step::compensatable("charge", |it: &String| office("charge", it)).undo(|it: &String| office("refund", it)),
    Step::pivot("ship", |it: &String| office("ship", it)),
);
saga!(ChargeAsPivot, version 2, Step::pivot("charge", |it: &String| office("charge", it)));
saga!(OnlyShip, version 3, Step::pivot("ship", |it: &String| office("ship", it)));

/// The answers of `charge`, of which the last one stays, and the calls of all handlers.
#[derive(Clone, Default)]
struct Bank {
    answers: Arc<Mutex<VecDeque<&'static str>>>,
    calls: Arc<Mutex<Vec<(&'static str, String)>>>,
    /// While a test holds it, `charge` does not refuse.
    refusing: Arc<tokio::sync::Mutex<()>>,
}

impl Bank {
    async fn open(&self, outside: &Outside) -> (Office, Running) {
        let (charging, refunding) = (self.clone(), self.clone());
        let charge = move |call, _: String| {
            let bank = charging.clone();
            async move { bank.charge(call).await }
        };
        // The undo needs no outside call to be run after one.
        let refund = move |call: Call<'_>, _: String| {
            refunding.calls.lock().unwrap().push(("refund", call.id));
            ready(Ok(()))
        };
        let office = Office::open(|service| {
            let service = service.handle_outside(Action::new("office", "charge"), outside, charge);
            service
                .handle_undo(undo_named("office", "refund"), refund)
                .handle(Action::new("office", "ship"), ship)
        });
        let office = office.await;
        let desk = office.desk(|service| {
            service
                .saga_with::<Charge>(quick())
                .saga_with::<ChargeAsPivot>(quick())
        });
        let desk = desk.await;
        (office, desk)
    }

    async fn charge(&self, call: OutsideCall) -> Result<Outcome<Value>> {
        self.calls.lock().unwrap().push(("charge", call.id));
        let answer = {
            let mut answers = self.answers.lock().unwrap();
            if answers.len() > 1 {
                answers.pop_front().unwrap()
            } else {
                answers[0]
            }
        };
        match answer {
            "done" => Ok(Outcome::Done(Value::Null)),
            "refuse" => {
                let _turn = self.refusing.lock().await;
                Ok(Outcome::refused("DECLINED", "the card is declined"))
            }
            "panic" => panic!("a bug in the handler"),
            "nul" => Ok(Outcome::Done("\0".into())),
            error => Err(error.into()),
        }
    }

    fn will(&self, answers: &[&'static str]) {
        *self.answers.lock().unwrap() = answers.iter().copied().collect();
    }

    /// The handlers that were called since the last look, without repetitions. All got the step's id.
    fn take_calls(&self, saga_id: Uuid) -> Vec<&'static str> {
        let calls = std::mem::take(&mut *self.calls.lock().unwrap());
        assert!(
            calls
                .iter()
                .all(|(_, id)| *id == format!("{saga_id}:charge")),
            "{calls:?}"
        );
        let mut handlers: Vec<_> = calls.into_iter().map(|(handler, _)| handler).collect();
        handlers.dedup();
        handlers
    }
}

async fn ship(_: Call<'_>, _: String) -> Result<Outcome> {
    Ok(Outcome::Done(()))
}

async fn start<S: tercet_sdk::Saga<Data = String>>(desk: &Running) -> Uuid {
    desk.start::<S>(Uuid::now_v7(), String::new())
        .await
        .unwrap()
}

#[tokio::test]
async fn undo_runs_after_every_attempt_with_an_unknown_result() {
    let bank = Bank::default();
    let (office, desk) = bank.open(&Outside::new()).await;
    let forbidden = "403 for https://bank.example/charges?key=hunter2";
    for (answers, reason, calls, error) in [
        (&["refuse"][..], "DECLINED", &["charge"][..], ""),
        (
            &["504", "refuse"],
            "DECLINED",
            &["charge", "refund"],
            "charge failed: 504",
        ),
        (
            &[forbidden],
            "NO_ACK",
            &["charge", "refund"],
            "403 for https://bank.example/charges?…",
        ),
        (&["panic"], "NO_ACK", &["charge", "refund"], "it panicked"),
        (
            &["nul"],
            "NO_ACK",
            &["charge", "refund"],
            "the character NUL",
        ),
    ] {
        bank.will(answers);
        // An error that a later outcome overtakes is no longer saved.
        let no_refusal = bank.refusing.lock().await;
        let saga_id = start::<Charge>(&desk).await;
        until_shown(&desk, saga_id, error).await;
        drop(no_refusal);
        until_status(&desk, saga_id, "COMPENSATED").await;
        let report = report(&desk, saga_id).await;
        assert_eq!(report.failure.unwrap().reason, reason, "{answers:?}");
        assert_eq!(bank.take_calls(saga_id), calls, "{answers:?}");
        let last_error = report
            .last_errors
            .get("charge")
            .cloned()
            .unwrap_or_default();
        assert!(last_error.contains(error), "{answers:?}: {last_error}");
    }
    office.close(desk).await;
}

#[tokio::test]
async fn pivot_refused_after_an_unknown_result_is_stuck_and_keeps_its_key() {
    let bank = Bank::default();
    let (office, desk) = bank.open(&Outside::new()).await;
    bank.will(&["504", "refuse"]);
    let saga_id = start::<ChargeAsPivot>(&desk).await;
    let cause = report(&desk, saga_id).await.stuck_cause.unwrap();
    assert!(
        cause.contains("DECLINED (the card is declined), but an earlier"),
        "{cause}"
    );
    retry(&desk, saga_id).await;
    bank.will(&["done"]);
    until_status(&desk, saga_id, "COMPLETED").await;
    assert_eq!(bank.take_calls(saga_id), ["charge"]);
    office.close(desk).await;
}

#[tokio::test]
async fn refusal_that_covers_earlier_attempts_compensates_at_the_pivot() {
    let bank = Bank::default();
    let (office, desk) = bank
        .open(&Outside::new().refusals_cover_earlier_attempts())
        .await;
    bank.will(&["504", "refuse"]);
    let report = report(&desk, start::<ChargeAsPivot>(&desk).await).await;
    assert_eq!(report.saga.status, "COMPENSATED");
    assert_eq!(report.failure.unwrap().message, "the card is declined");
    office.close(desk).await;
}

#[tokio::test]
async fn slow_calls_hold_no_connection_and_keep_their_limit() {
    // More than the connections of a service.
    const CALLS_MAX: usize = 14;
    let (begun, release) = (Arc::new(Mutex::new(0)), Arc::new(Semaphore::new(0)));
    let (counter, released) = (Arc::clone(&begun), Arc::clone(&release));
    let charge = move |_, _: String| {
        *counter.lock().unwrap() += 1;
        let released = Arc::clone(&released);
        async move { Ok(released.acquire().await.map(|_| Outcome::Done(()))?) }
    };
    let outside = Outside::new()
        .calls_max(CALLS_MAX)
        .timeout(Duration::from_hours(1));
    let office = Office::open(|service| {
        service
            .handle_outside(Action::new("office", "charge"), &outside, charge)
            .handle(Action::new("office", "ship"), ship)
    });
    let office = office.await;
    let desk = office
        .desk(|service| service.saga::<ChargeAsPivot>().saga::<OnlyShip>())
        .await;
    let mut slow = Vec::new();
    for _ in 0..CALLS_MAX {
        slow.push(start::<ChargeAsPivot>(&desk).await);
    }
    eventually("the limit is reached", TIMEOUT, async || {
        (*begun.lock().unwrap() == CALLS_MAX).then_some(())
    })
    .await;
    let over_the_limit = start::<ChargeAsPivot>(&desk).await;
    until(&desk, over_the_limit, "it was repeated", |saga| {
        saga.waiting_reason.is_some()
    })
    .await;
    slow.push(over_the_limit);

    until_status(&desk, start::<OnlyShip>(&desk).await, "COMPLETED").await;
    assert_eq!(*begun.lock().unwrap(), CALLS_MAX);
    let too_early = office
        .participant
        .decide(&format!("{}:charge", slow[0]))
        .await;
    assert!(too_early.unwrap_err().to_string().contains("try again"));
    release.add_permits(1);
    for saga_id in &slow {
        until_status(&desk, *saga_id, "COMPLETED").await;
    }
    assert_eq!(*begun.lock().unwrap(), slow.len());
    office.close(desk).await;
}
