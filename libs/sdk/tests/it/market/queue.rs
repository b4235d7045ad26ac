//! Payouts that wait in the queue of a bank, judged by the bank's records.

use futures::future::join_all;
use tercet_sdk::Outside;
use tercet_testbed::eventually;
use tokio::time::Instant;

use super::{bank::*, limits::close_or_skip, *};
use crate::library::TIMEOUT;

#[tokio::test]
async fn replicas_share_one_rate() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let mut replicas = Vec::new();
    for _ in 0..3 {
        replicas.push(
            bank.replica::<Payout>(&market, Outside::new().rate(1, PAUSE))
                .await,
        );
    }
    let began = Instant::now();
    let payouts = replicas.iter().cycle().take(12);
    join_all(payouts.map(async |sagas| {
        until_status(sagas, pay::<Payout>(sagas, "ann").await, "COMPLETED").await;
    }))
    .await;
    let calls = bank.calls.lock().unwrap().clone();
    assert_eq!(calls.len(), 12);
    for (earlier, (_, time)) in (0..).zip(calls) {
        assert!(time - began >= earlier * PAUSE, "call {earlier}");
    }
    join_all(replicas.into_iter().map(|sagas| stop([sagas]))).await;
}

#[tokio::test]
async fn queued_call_outlasts_its_process_and_a_mistaken_rate() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let first = bank
        .replica::<Payout>(&market, Outside::new().rate(1, DAY))
        .await;
    until_status(&first, pay::<Payout>(&first, "ann").await, "COMPLETED").await;
    let id = pay::<Payout>(&first, "bob").await;
    asleep(&first, id).await;
    stop([first]).await;

    assert_eq!(bank.count("bob"), 0);
    let corrected = Outside::new().rate(1, PAUSE);
    let next = bank.replica::<Payout>(&market, corrected).await;
    until_status(&next, id, "COMPLETED").await;
    assert_eq!(bank.count("bob"), 1);
    stop([next]).await;
}

#[tokio::test]
async fn error_wakes_a_queued_saga() {
    on_each_transport::<Payout>(async |bank, sagas| {
        let id = queue_behind_another::<Payout>(bank, sagas, "failing").await;
        bank.gate.close();
        let stuck = report(sagas, id).await;
        assert_eq!(stuck.saga.stuck_reason.as_deref(), Some("NO_ACK"));
        assert!(stuck.last_errors["pay"].contains("504"));
        assert!(bank.count("failing") >= 3);
    })
    .await;
}

#[tokio::test]
async fn pivot_that_is_queued_at_the_deadline_is_never_called() {
    on_each_transport::<Payout<3600>>(async |bank, sagas| {
        let called = pay::<Payout<3600>>(sagas, "slow").await;
        bank.until_called("slow", 1).await;
        let queued = pay::<Payout<3600>>(sagas, "ann").await;
        asleep(sagas, queued).await;
        let at_the_deadline =
            "UPDATE sagas SET started_at = now() - interval '1 hour', next_action_at = now()";
        run(sagas, at_the_deadline).await;
        until_status(sagas, queued, "COMPENSATED").await;
        assert_eq!(
            report(sagas, queued).await.failure.unwrap().reason,
            "TIME_IS_UP"
        );
        assert_eq!(
            effects(sagas.db(), queued).await,
            ["reserved", "not reserved"]
        );

        // A call that has begun may take effect, so its saga can only wait.
        assert_eq!(
            report(sagas, called).await.saga.stuck_reason.unwrap(),
            "TIME_IS_UP"
        );
        bank.gate.close();
        until_status(sagas, called, "COMPLETED").await;
        until_status(sagas, pay::<Payout<3600>>(sagas, "bob").await, "COMPLETED").await;
        assert_eq!(bank.count("ann"), 0);
    })
    .await;
}

#[tokio::test]
async fn pivot_that_is_refused_at_the_deadline_needs_no_operator() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let start = || bank.replica::<Payout<3600>>(&market, Outside::new().rate(1, DAY));
    let first = start().await;
    until_status(
        &first,
        pay::<Payout<3600>>(&first, "ann").await,
        "COMPLETED",
    )
    .await;
    let id = pay::<Payout<3600>>(&first, "bob").await;
    asleep(&first, id).await;
    // So no older answer is on its way, which would flag the saga until the refusal arrives.
    stop([first]).await;

    let at_the_deadline = sqlx::query(
        "UPDATE tercet_sdk.sagas SET started_at = now() - interval '1 hour', next_action_at = now() WHERE subject_id = $1",
    );
    at_the_deadline
        .bind(id)
        .execute(market.0.pool())
        .await
        .unwrap();
    let next = start().await;
    until_status(&next, id, "COMPENSATED").await;
    let flags = run(&next, "SELECT FROM saga_log WHERE entry = 'STUCK'").await;
    stop([next]).await;
    assert_eq!((flags, bank.count("bob")), (0, 0));
}

#[tokio::test]
async fn seller_that_is_always_put_off_holds_back_no_other_and_gets_an_operator() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let sagas = bank.replica::<Payout>(&market, one_at_a_time()).await;
    let is_put_off = async |times: i32| {
        let put_offs = sqlx::query_scalar("SELECT put_offs FROM tercet_queued_calls");
        let put_offs: Option<i32> = put_offs.fetch_optional(sagas.db()).await.unwrap();
        (put_offs == Some(times)).then_some(())
    };
    let throttled = pay::<Payout>(&sagas, "throttled").await;
    eventually("it is put off for an hour", TIMEOUT, async || {
        is_put_off(2).await
    })
    .await;
    until_status(&sagas, pay::<Payout>(&sagas, "ann").await, "COMPLETED").await;
    assert_eq!(asleep(&sagas, throttled).await.stuck_reason, None);

    let next_hour = "UPDATE tercet_queued_calls SET turn = now(), put_off_since = put_off_since - interval '1 hour';
                     UPDATE tercet_paces SET next_repeat = now()";
    run(&sagas, next_hour).await;
    eventually("it is put off again", TIMEOUT, async || is_put_off(3).await).await;
    run(
        &sagas,
        "UPDATE sagas SET next_action_at = now() WHERE status = 'RUNNING'",
    )
    .await;
    let stuck = report(&sagas, throttled).await;
    assert!(stuck.stuck_cause.unwrap().contains("429"));

    close_or_skip(&sagas, stuck.saga.saga_id, true).await;
    run(&sagas, next_hour).await;
    eventually("the queue is empty", TIMEOUT, async || {
        (run(&sagas, "SELECT FROM tercet_queued_calls").await == 0).then_some(())
    })
    .await;
    stop([sagas]).await;
    assert_eq!((bank.count("throttled"), bank.count("ann")), (3, 1));
}

#[tokio::test]
async fn command_that_arrives_after_its_step_was_abandoned_makes_no_call() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let sagas = bank.replica::<Payout>(&market, Outside::new()).await;
    // As if an operator had closed the saga while its command was on its way.
    let overtake = "CREATE FUNCTION abandon() RETURNS trigger LANGUAGE plpgsql
                        AS $$ BEGIN INSERT INTO tercet_abandoned VALUES (NEW.id, 'pay'); RETURN NULL; END $$;
                    CREATE TRIGGER abandon AFTER INSERT ON sagas FOR EACH ROW EXECUTE FUNCTION abandon()";
    sqlx::raw_sql(overtake).execute(sagas.db()).await.unwrap();
    let id = pay::<Payout>(&sagas, "ann").await;
    until(&sagas, id, "it was repeated", |saga| {
        saga.step == "pay" && saga.waiting_reason.is_some()
    })
    .await;
    stop([sagas]).await;
    assert_eq!(bank.count("ann"), 0);
}

#[tokio::test]
async fn others_do_not_wait_out_the_pauses_of_a_blocked_seller() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let sagas = bank.replica::<Payout>(&market, one_at_a_time()).await;
    for _ in 0..3 {
        pay::<Payout>(&sagas, "blocked").await;
    }
    bank.until_called("blocked", 3).await;
    until_status(&sagas, pay::<Payout>(&sagas, "ann").await, "COMPLETED").await;

    // Nor do their repeats stall a call that is put off once.
    let next_hour = "UPDATE tercet_queued_calls SET turn = now() WHERE put_offs = 1";
    eventually("each is put off again", TIMEOUT, async || {
        run(&sagas, next_hour).await;
        (bank.count("blocked") == 6).then_some(())
    })
    .await;
    until_status(&sagas, pay::<Payout>(&sagas, "unlucky").await, "COMPLETED").await;
    stop([sagas]).await;
    assert_eq!((bank.count("blocked"), bank.count("unlucky")), (6, 2));
}

#[tokio::test]
async fn run_of_blocked_payouts_pauses_a_system_with_a_rate_only_now_and_then() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let sagas = bank
        .replica::<Payout>(&market, Outside::new().rate(10, PAUSE))
        .await;
    let record = "CREATE TABLE pauses (until timestamptz UNIQUE);
        CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql
            AS $$ BEGIN INSERT INTO pauses VALUES (NEW.next_call) ON CONFLICT DO NOTHING; RETURN NULL; END $$;
        CREATE TRIGGER record AFTER UPDATE OF next_call ON tercet_paces FOR EACH ROW EXECUTE FUNCTION record()";
    run(&sagas, record).await;
    let began = Instant::now();
    join_all((0..30).map(|_| pay::<Payout>(&sagas, "blocked"))).await;
    bank.until_called("blocked", 30).await;
    let pauses = run(&sagas, "TABLE pauses").await;
    assert!(
        (1..=1 + began.elapsed().as_secs() / 10).contains(&pauses),
        "{pauses}"
    );
    stop([sagas]).await;
}

#[tokio::test]
async fn error_of_a_queued_call_counts_once_among_replicas() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let mut replicas = Vec::new();
    for _ in 0..3 {
        // The saga asks many times while each call waits for its turn.
        let outside = Outside::new().rate(1, 4 * PAUSE);
        replicas.push(bank.replica::<Advance>(&market, outside).await);
    }
    let id = pay::<Advance>(&replicas[0], "failing").await;
    let failure = report(&replicas[1], id).await.failure.unwrap();
    assert_eq!(failure.message, "pay: 3 attempts have failed");
    // The answer with the third error may have queued a fourth call.
    assert!((3..=4).contains(&bank.count("failing")));
    assert_eq!(bank.count("not failing"), 1);
    join_all(replicas.into_iter().map(|sagas| stop([sagas]))).await;
}

#[tokio::test]
async fn call_before_the_pivot_is_not_made_after_the_deadline() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let sagas = bank.replica::<Advance>(&market, one_at_a_time()).await;
    let id = queue_behind_another::<Advance>(&bank, &sagas, "ann").await;
    // The saga's own timer is late, as after an outage.
    let expire = "UPDATE tercet_queued_calls SET begin_by = begin_by - interval '7 days'";
    run(&sagas, expire).await;
    bank.gate.close();
    let failure = report(&sagas, id).await.failure.unwrap();
    stop([sagas]).await;
    assert_eq!((&*failure.reason, bank.count("ann")), ("TIME_IS_UP", 0));
}

#[tokio::test]
async fn refusal_of_a_queued_call_after_the_pivot_gets_an_operator() {
    on_each_transport::<Settlement>(async |bank, sagas| {
        let id = queue_behind_another::<Settlement>(bank, sagas, "unknown").await;
        bank.gate.close();
        let stuck = report(sagas, id).await.saga;
        assert_eq!(stuck.stuck_reason.as_deref(), Some("NO_ACCOUNT"));
        assert_ne!(stuck.waiting_reason.as_deref(), Some("CALL_QUEUED"));
        assert_eq!(bank.count("unknown"), 1);
    })
    .await;
}
