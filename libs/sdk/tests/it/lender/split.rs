//! Decisions at a participant that is a service of its own.

use super::*;

#[tokio::test]
async fn participant_without_the_sagas_does_not_guess_whose_a_decision_is() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let [loans, remote] = lender.split::<Loan>(&other, bank).await;
    let id = in_review::<Loan>(&loans).await;
    let by_subject = remote.decide_step(id, SIGN, Outcome::Done(1)).await;
    assert_eq!(by_subject.unwrap_err().kind(), ErrorKind::TooEarly);
    let first = loans.saga(id).await.unwrap().saga_id;
    remote
        .decide_saga_step(first, SIGN, Outcome::Done(1))
        .await
        .unwrap();
    loans.cancel(id, Failure::new("GONE", "")).await.unwrap();
    until_status(&loans, id, "COMPENSATED").await;

    loans.start::<Loan>(id, terms()).await.unwrap();
    asleep_at(&loans, id, "review").await;
    decide_all(&loans, &remote, id).await;
    assert_eq!(report(&loans, id).await.results.of(SIGN).unwrap(), 7);
    stop([loans, remote]).await;
}

#[tokio::test]
async fn participant_without_a_broker_does_not_look_for_its_callers_saga() {
    let lender = Lender::new().await;
    let remote = bank(Config::new("bank", lender.0.url(), ""))
        .start()
        .await
        .unwrap();
    let early = remote.decide_saga_step(Uuid::now_v7(), SIGN, Outcome::Done(1));
    assert_eq!(early.await.unwrap(), Decided::Kept);
    stop([remote]).await;
}

#[tokio::test]
async fn sleeping_sagas_get_their_decisions_without_a_broker() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let mut config = Config::new("bank", other.0.url(), "");
    config.always_listens = true;
    let remote = bank(config).saga::<Payout>().start().await.unwrap();
    let orchestrator = |brokers| {
        let mut config = Config::new("loans", lender.0.url(), brokers);
        config.topic_prefix = kafka::unique("lender");
        let service = Service::new(config).participant("bank", remote.url());
        service.saga_with::<Loan>(quick()).start()
    };
    let loans = orchestrator("").await.unwrap();
    // They fill the first page of live sagas.
    let others = "INSERT INTO sagas SELECT (jsonb_populate_record(it, jsonb_build_object(
                      'id', gen_random_uuid(), 'subject_id', lpad(n::text, 32, '0'), 'wait', 'ACKED'))).*
                    FROM sagas AS it, generate_series(0, 500) AS n";
    let id = in_review::<Loan>(&loans).await;
    sqlx::query(others).execute(loans.db()).await.unwrap();
    assert_eq!(done(&remote, id, REVIEW, 1).await, Decided::Applied);
    asleep_at(&loans, id, "sign").await;
    let saga_id = loans.saga(id).await.unwrap().saga_id;
    stop([loans]).await;

    let decided = remote.decide_saga_step(saga_id, SIGN, Outcome::Done(1));
    assert_eq!(decided.await.unwrap(), Decided::Applied);
    let brokers = kafka::brokers();
    let loans = orchestrator(&brokers).await.unwrap();
    asleep_at(&loans, id, "settle").await;
    stop([loans, remote]).await;
}

#[tokio::test]
async fn overdue_saga_gets_its_decision_after_a_split_is_rolled_back() {
    let lender = Lender::new().await;
    let [loans, remote] = lender.split::<Loan>(&lender, bank).await;
    let id = in_review::<Loan>(&loans).await;
    stop([loans]).await;
    // A handler may give the reason that a delay has.
    let overdue =
        sqlx::query("UPDATE sagas SET stuck_reason = 'TIME_IS_UP', waiting_reason = 'DELAY'");
    overdue.execute(remote.db()).await.unwrap();
    assert_eq!(done(&remote, id, REVIEW, 1).await, Decided::Applied);
    stop([remote]).await;

    let loans = lender.whole().await;
    asleep_at(&loans, id, "sign").await;
    stop([loans]).await;
}

#[tokio::test]
async fn participant_does_not_judge_a_decision_by_its_own_saga() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let with_own_saga = |config| bank(config).saga_with::<Loan>(quick());
    let [loans, remote] = lender.split::<Loan>(&other, with_own_saga).await;
    let id = in_review::<Loan>(&remote).await;
    let error_at = async |step| {
        let decided = remote.decide_step(id, step, Outcome::Done(1));
        decided.await.unwrap_err().kind()
    };
    assert_eq!(error_at(SIGN).await, ErrorKind::TooEarly);
    remote.cancel(id, Failure::new("GONE", "")).await.unwrap();
    until_status(&remote, id, "COMPENSATED").await;
    assert_eq!(error_at(SIGN).await, ErrorKind::TooEarly);
    assert_eq!(error_at(REVIEW).await, ErrorKind::NotFound);

    loans.start::<Loan>(id, terms()).await.unwrap();
    asleep_at(&loans, id, "review").await;
    assert_eq!(done(&remote, id, REVIEW, 1).await, Decided::Applied);
    asleep_at(&loans, id, "sign").await;
    stop([loans, remote]).await;
}

#[tokio::test]
async fn cancelled_saga_takes_no_decision_while_its_undo_fails() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let with_own_saga = |config| bank(config).saga_with::<Loan>(quick());
    let [loans, remote] = lender.split::<Loan>(&other, with_own_saga).await;
    let undo_fails = sqlx::raw_sql("ALTER TABLE effects ADD CHECK (what <> 'voided')");
    undo_fails.execute(other.0.pool()).await.unwrap();
    let id = in_review::<Loan>(&remote).await;
    done(&remote, id, REVIEW, 1).await;
    asleep_at(&remote, id, "sign").await;
    remote.cancel(id, Failure::new("GONE", "")).await.unwrap();
    let decided = remote.decide_step(id, SIGN, Outcome::Done(1)).await;
    assert_eq!(decided.unwrap_err().kind(), ErrorKind::NotFound);
    stop([loans, remote]).await;
}

#[tokio::test]
async fn participant_on_its_callers_database_keeps_a_decision_by_subject() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let [loans, remote] = lender.split::<Loan>(&lender, bank).await;
    let id = in_review::<Loan>(&loans).await;
    assert_eq!(done(&remote, id, SIGN, 7).await, Decided::Kept);
    assert_eq!(done(&remote, id, REVIEW, 7).await, Decided::Applied);
    assert_eq!(done(&remote, id, REVIEW, 8).await, Decided::TooLate);
    asleep_at(&loans, id, "settle").await;

    let mut config = Config::new("leases", other.0.url(), &kafka::brokers());
    config.topic_prefix = kafka::unique("leases");
    let leases = Service::new(config).participant("bank", remote.url());
    let leases = leases.saga_with::<Loan>(quick()).start().await.unwrap();
    leases.start::<Loan>(id, terms()).await.unwrap();
    asleep_at(&leases, id, "review").await;
    assert_eq!(done(&remote, id, REVIEW, 8).await, Decided::Applied);
    stop([loans, leases, remote]).await;
}

#[tokio::test]
async fn wait_needs_an_undo_because_that_ends_it_on_another_database() {
    struct Careless;

    impl Saga for Careless {
        const NAME: &str = "careless";
        type Data = ();
        type Command = Command;
        type Local = Local;
        type Reply = Reply;

        fn steps() -> Vec<Step<Self>> {
            let shared: Step<Payout> = SIGN.with(|()| ()).nothing_to_undo();
            vec![shared.for_version().may_wait(WEEK)]
        }
    }

    let (lender, other) = (Lender::new().await, Lender::new().await);
    let why = lender.release::<Careless>(bank).start().await.unwrap_err();
    assert!(why.to_string().contains("needs .undo"), "{why}");

    let [loans, remote] = lender.split::<Loan>(&other, bank).await;
    let id = in_review::<Loan>(&loans).await;
    done(&remote, id, REVIEW, 1).await;
    asleep_at(&loans, id, "sign").await;
    loans.cancel(id, Failure::new("GONE", "")).await.unwrap();
    let saga_id = report(&loans, id).await.saga.saga_id;
    let by_saga = remote.decide_saga_step(saga_id, SIGN, Outcome::Done(1));
    assert_eq!(by_saga.await.unwrap(), Decided::TooLate);
    let by_subject = remote.decide_step(id, SIGN, Outcome::Done(1));
    assert_eq!(by_subject.await.unwrap_err().kind(), ErrorKind::NotFound);
    stop([loans, remote]).await;
}

#[tokio::test]
async fn service_that_names_its_own_url_gets_its_decisions_by_kafka() {
    let lender = Lender::new().await;
    let mut config = Config::new("bank", lender.0.url(), &kafka::brokers());
    config.topic_prefix = kafka::unique("lender");
    config
        .grpc_addr
        .set_port(tercet_testbed::local::free_port());
    let url = format!("http://{}", config.grpc_addr);
    let service = bank(config)
        .participant("bank", &url)
        .participant("notary", url)
        .saga::<Loan>();
    let loans = service.start().await.unwrap();
    let id = in_review::<Loan>(&loans).await;
    // Otherwise the orchestrator would find the decision by asking.
    let hide = sqlx::query("UPDATE sagas SET wait = 'ACKED'");
    hide.execute(loans.db()).await.unwrap();
    assert_eq!(done(&loans, id, REVIEW, 1).await, Decided::Applied);
    asleep_at(&loans, id, "sign").await;
    stop([loans]).await;
}

const LIMIT: &str = "KAFKA_MESSAGE_MAX_BYTES";

#[tokio::test]
async fn fault_test_ignores_a_limit_that_is_the_applications_own() {
    let add = match env::var_os(LIMIT).unwrap_or_default().to_str() {
        Some("1000") => Faults::local_participant,
        Some("1MB") => Faults::participant,
        _ => {
            return ["1000", "1MB"]
                .into_iter()
                .for_each(|it| passes_with(LIMIT, it));
        }
    };
    let faults = add(Faults::new(&server_url()), "bank", bank)
        .decide_step(SETTLE, Outcome::refused("NO", "x".repeat(1_000_000)));
    let why = faults
        .run::<Payout>((), async |_| Ok(()))
        .await
        .unwrap_err();
    assert!(why.to_string().contains("the limit is 990000"), "{why}");
}

#[tokio::test]
async fn limit_of_a_decision_follows_that_of_kafka() {
    if env::var_os(LIMIT).is_none_or(|it| it != "1040000") {
        return passes_with(LIMIT, "1040000");
    }
    let refusal = |bytes| Outcome::refused("NO", "x".repeat(bytes));
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let [loans, remote] = lender.split::<Loan>(&other, bank).await;
    let id = in_review::<Loan>(&loans).await;
    remote
        .decide_step(id, REVIEW, refusal(1_010_000))
        .await
        .unwrap();
    until_status(&loans, id, "COMPENSATED").await;
    stop([loans, remote]).await;

    let faults = Faults::new(&server_url())
        .participant("bank", bank)
        .decide_step(SETTLE, refusal(1_040_000));
    let why = faults
        .run::<Payout>((), async |_| Ok(()))
        .await
        .unwrap_err();
    assert!(why.to_string().contains("the limit is 1030000"), "{why}");
}
