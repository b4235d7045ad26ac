//! Conditions, delays and budgets.

use super::*;

#[tokio::test]
async fn refusal_undoes_what_has_run_whatever_the_condition_is_now() {
    let lender = Lender::new().await;
    let before = lender.whole().await;
    let plain = in_review::<Loan>(&before).await;
    stop([before]).await;
    let loans = lender
        .release::<Loan<Terms, true>>(bank)
        .start()
        .await
        .unwrap();
    let insured = in_review::<Loan<Terms, true>>(&loans).await;
    for id in [plain, insured] {
        loans
            .decide_step(id, SIGN, Outcome::refused("DECLINED", ""))
            .await
            .unwrap();
        done(&loans, id, REVIEW, 1).await;
        assert_eq!(report(&loans, id).await.failure.unwrap().reason, "DECLINED");
    }
    assert_eq!(lender.effects(plain).await, ["voided"]);
    assert_eq!(
        lender.effects(insured).await,
        ["insured", "flagged", "voided", "unflagged", "uninsured"]
    );
    stop([loans]).await;
}

struct Reminder;

impl Saga for Reminder {
    const NAME: &str = "reminder";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::delay("pause", Duration::from_millis(1)),
            Step::retriable_local("remind", |()| Local::new(write, "reminded".into())),
        ]
    }
}

#[tokio::test]
async fn saga_is_stuck_while_the_step_after_its_delay_fails() {
    let lender = Lender::new().await;
    let run = async |sql: &'static str| sqlx::query(sql).execute(lender.0.pool()).await.unwrap();
    let loans = lender.release::<Reminder>(bank).start().await.unwrap();
    run("ALTER TABLE effects RENAME TO gone").await;
    let id = Uuid::now_v7();
    loans.start::<Reminder>(id, ()).await.unwrap();
    until(&loans, id, "stuck", |it| it.stuck_reason.is_some()).await;
    run("ALTER TABLE gone RENAME TO effects").await;
    until_status(&loans, id, "COMPLETED").await;
    assert_eq!(lender.effects(id).await, ["reminded"]);
    stop([loans]).await;
}

struct Burst;

impl Saga for Burst {
    const NAME: &str = "burst";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            FILE.with(|()| String::new())
                .nothing_to_undo()
                .budget(Duration::from_secs(24)),
        ]
    }

    fn budget_before_pivot() -> Option<Duration> {
        Some(Duration::from_secs(25))
    }
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn queue_of_calls_spends_no_budget_on_both_transports() {
    fn slow(config: Config) -> Service {
        Service::new(config).handle_outside(
            FILE,
            &Outside::new().calls_max(1),
            |_: OutsideCall, _| async {
                tokio::time::sleep(Duration::from_secs(2)).await;
                Ok(Outcome::Done(()))
            },
        )
    }
    let (one, lender, other) = (
        Lender::new().await,
        Lender::new().await,
        Lender::new().await,
    );
    let whole = one.release::<Burst>(slow).start().await.unwrap();
    let [loans, remote] = lender.split::<Burst>(&other, slow).await;
    // Each queue takes 28 s, which is longer than both budgets.
    let burst = [&whole, &loans]
        .repeat(14)
        .into_iter()
        .map(async |it| report(it, it.start::<Burst>(Uuid::now_v7(), ()).await.unwrap()).await);
    for report in join_all(burst).await {
        assert_eq!(report.failure, None);
    }
    stop([whole, loans, remote]).await;
}

#[tokio::test]
async fn fault_test_passes_a_delay_and_the_limit_of_a_pivot_without_waiting() {
    let seen = std::sync::Mutex::new(Vec::new());
    let faults = Faults::new(&server_url()).local_participant("bank", bank);
    let tested = faults.run::<Payout>((), async |after| {
        let lines = sqlx::query_scalar(
            "SELECT concat_ws(' ', entry, step, left(detail, 10)) FROM saga_log",
        );
        let lines: Vec<String> = lines.fetch_all(&after.own_db).await?;
        *seen.lock().unwrap() = lines;
        Ok(())
    });
    tested.await.unwrap();
    for line in ["STUCK settle TIME_IS_UP", "CANCEL_REQUESTED cool-off"] {
        assert!(
            seen.lock().unwrap().iter().any(|it| it.starts_with(line)),
            "{line}"
        );
    }
}

struct Patient;

impl Saga for Patient {
    const NAME: &str = "patient";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        // PostgreSQL refuses this text, so the step fails each time.
        vec![
            FILE.with(|()| "\0".into())
                .nothing_to_undo()
                .budget(WEEK)
                .attempts_max(10_000),
        ]
    }

    fn budget_before_pivot() -> Option<Duration> {
        Some(Duration::from_hours(1))
    }
}

#[tokio::test]
async fn common_budget_spares_a_saga_that_was_queued_or_rejected() {
    let lender = Lender::new().await;
    let loans = lender.release::<Patient>(bank).start().await.unwrap();
    for (entry, detail, status) in [
        ("WAITING", "CALL_QUEUED", Status::Running),
        ("STUCK", "COMMAND_REJECTED: no handler", Status::Running),
        ("WAITING", "PERSON", Status::Compensated),
    ] {
        let id = loans.start::<Patient>(Uuid::now_v7(), ()).await.unwrap();
        let note = sqlx::query("UPDATE saga_log SET entry = $2, detail = $3 WHERE saga_id = $1");
        note.bind(id)
            .bind(entry)
            .bind(detail)
            .execute(loans.db())
            .await
            .unwrap();
        let age = sqlx::query(
            "UPDATE sagas SET started_at = now() - interval '2 h', step_since = now() - interval '2 h' WHERE id = $1",
        );
        age.bind(id).execute(loans.db()).await.unwrap();
        let before = loans.saga(id).await.unwrap().attempt;
        let saga = until(&loans, id, "its timer has fired", |it| {
            (status == Status::Running && it.attempt > before + 1) || it.command_id.is_none()
        })
        .await;
        assert_eq!(saga.status(), status, "{detail}");
    }
    stop([loans]).await;
}
