//! A typed saga that lives for weeks: its decisions, its time, and the deployments that it meets.

use std::{
    collections::BTreeMap,
    marker::PhantomData,
    time::{Duration, SystemTime},
};

use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Call, Command, Config, Decided, ErrorKind, Failure, Local, Outcome, Outside,
    OutsideCall, Reply, Result, Running, Saga, Selection, Service, Status, Step, Undo, Uuid, sqlx,
    testing::Faults,
};
use tercet_testbed::{
    kafka,
    postgres::{TestDatabase, server_url},
};

use crate::{
    hotel::stop,
    office::{quick, report, until, until_status},
};

const EFFECTS: &str = "CREATE TABLE effects (n serial, id uuid, what text)";
const WEEK: Duration = Duration::from_hours(7 * 24);

const INSURE: Action<String> = Action::new("bank", "note").as_step("insure");
const REVERT: Undo<String> = INSURE.undo("revert");
const REVIEW: Action<(), u32> = Action::new("bank", "wait").as_step("review");
const SIGN: Action<(), u32> = REVIEW.as_step("sign");
const VOID: Undo<String, u32> = SIGN.undo("revert");
const FILE: Action<String> = Action::new("bank", "file");
const SETTLE: Action<(), u32> = REVIEW.as_step("settle");

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Terms {
    payee: Option<String>,
    fees: BTreeMap<String, u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Renamed {
    recipient: Option<String>,
    fees: BTreeMap<String, u32>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Grown {
    #[serde(alias = "payee")]
    recipient: Option<String>,
    fees: BTreeMap<String, u32>,
    channel: Option<String>,
}

struct Loan<D = Terms, const INSURES: bool = false>(PhantomData<D>);

impl<D, const INSURES: bool> Saga for Loan<D, INSURES>
where
    D: Clone
        + std::fmt::Debug
        + PartialEq
        + Serialize
        + serde::de::DeserializeOwned
        + Send
        + Sync
        + 'static,
{
    const NAME: &str = "loan";
    const KEEPS_FIELDS: bool = true;
    type Data = D;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::delay_until("open", |_| SystemTime::UNIX_EPOCH + WEEK),
            INSURE
                .with(|_| "insured".into())
                .undo(REVERT, |_| "uninsured".into())
                .only_if(|_| INSURES),
            Step::compensatable_local("flag", |_| Local::new(write, "flagged".into()))
                .undo_local(|_| Local::new(write, "unflagged".into()))
                .only_if(|_| INSURES),
            REVIEW.with(|_| ()).nothing_to_undo().may_wait(WEEK),
            SIGN.with(|_| ())
                .undo(VOID, |_| "voided".into())
                .may_wait(WEEK),
            Step::delay("cool-off", Duration::from_millis(300)),
            FILE.with(|_| "filed".into()).nothing_to_undo(),
            SETTLE
                .with_results(|_, results| results.of(SIGN).map(drop))
                .pivot()
                .may_wait(WEEK),
            Step::retriable_local("close", |_| {
                Local::with_results(write, |results| {
                    Ok(format!("signature {}", results.of(SIGN)?))
                })
            }),
        ]
    }
}

async fn write(call: Call<'_>, what: String) -> Result {
    let insert = sqlx::query("INSERT INTO effects (id, what) VALUES ($1, $2)");
    insert
        .bind(call.subject_id)
        .bind(what)
        .execute(call.db)
        .await?;
    Ok(())
}

async fn note(call: Call<'_>, what: String) -> Result<Outcome> {
    write(call, what).await.map(Outcome::Done)
}

async fn note_number(call: Call<'_>, number: u32) -> Result<Outcome> {
    note(call, number.to_string()).await
}

async fn wait(_: Call<'_>, (): ()) -> Result<Outcome<u32>> {
    Ok(Outcome::waiting("PERSON"))
}

fn without_file(config: Config) -> Service {
    Service::new(config)
        .handle(INSURE, note)
        .handle_undo(REVERT, write)
        .handle(REVIEW, wait)
}

fn with_other_argument(config: Config) -> Service {
    without_file(config).handle(Action::new("bank", "file"), note_number)
}

fn bank(config: Config) -> Service {
    without_file(config).handle(FILE, note)
}

fn terms() -> Terms {
    Terms {
        payee: Some("Ada".into()),
        ..Terms::default()
    }
}

struct Lender(TestDatabase);

impl Lender {
    async fn new() -> Self {
        Self(TestDatabase::from_sql("lender", &[EFFECTS]).await)
    }

    fn release<S: Saga<Command = Command, Local = Local, Reply = Reply>>(
        &self,
        handlers: fn(Config) -> Service,
    ) -> Service {
        Service::new(Config::new("loans", self.0.url(), ""))
            .local_participant("bank", handlers)
            .saga_with::<S>(quick())
    }

    async fn whole(&self) -> Running {
        self.release::<Loan>(bank).start().await.unwrap()
    }

    /// The orchestrator, and the participant on the database of `other`.
    async fn split<S: Saga<Command = Command, Local = Local, Reply = Reply>>(
        &self,
        other: &Self,
        handlers: fn(Config) -> Service,
    ) -> [Running; 2] {
        let prefix = kafka::unique("lender");
        let config = |name, it: &Self| {
            let mut config = Config::new(name, it.0.url(), &kafka::brokers());
            config.topic_prefix.clone_from(&prefix);
            config
        };
        let bank = handlers(config("bank", other)).start().await.unwrap();
        let loans = Service::new(config("loans", self)).participant("bank", bank.url());
        [loans.saga_with::<S>(quick()).start().await.unwrap(), bank]
    }

    async fn effects(&self, id: Uuid) -> Vec<String> {
        sqlx::query_scalar("SELECT what FROM effects WHERE id = $1 ORDER BY n")
            .bind(id)
            .fetch_all(self.0.pool())
            .await
            .unwrap()
    }
}

/// Returns its subject.
async fn in_review<S: Saga<Data = Terms>>(loans: &Running) -> Uuid {
    let id = Uuid::now_v7();
    loans.start_once::<S>(id, terms()).await.unwrap();
    asleep_at(loans, id, "review").await;
    id
}

async fn asleep_at(loans: &Running, id: Uuid, step: &str) {
    until(loans, id, step, |it| {
        it.step == step && it.waiting_reason.as_deref() == Some("PERSON")
    })
    .await;
}

async fn done(bank: &Running, id: Uuid, step: Action<(), u32>, result: u32) -> Decided {
    bank.decide_step(id, step, Outcome::Done(result))
        .await
        .unwrap()
}

/// The last one first, so two come early.
async fn decide_all(bank: &Running, id: Uuid) {
    for (step, expected) in [
        (SETTLE, Decided::Kept),
        (SIGN, Decided::Kept),
        (REVIEW, Decided::Applied),
    ] {
        assert_eq!(done(bank, id, step, 7).await, expected);
        assert_eq!(done(bank, id, step, 8).await, Decided::TooLate);
    }
}

#[tokio::test]
async fn early_decision_is_kept_on_both_transports() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let [loans, remote] = lender.split::<Loan>(&other, bank).await;
    let id = in_review::<Loan>(&loans).await;
    let elsewhere = loans.decide_step(id, SIGN, Outcome::Done(1)).await;
    assert_eq!(elsewhere.unwrap_err().kind(), ErrorKind::Invalid);
    decide_all(&remote, id).await;
    assert_eq!(report(&loans, id).await.results.of(SIGN).unwrap(), 7);

    // The participant does not know that the subject has a second saga.
    let second = loans.start::<Loan>(id, terms()).await.unwrap();
    for (step, result) in [(SIGN, 9), (SIGN, 10), (REVIEW, 9)] {
        done(&remote, id, step, result).await;
    }
    asleep_at(&loans, second, "settle").await;
    // As if an earlier release had begun this wait.
    sqlx::query("DELETE FROM tercet_decisions")
        .execute(remote.db())
        .await
        .unwrap();
    done(&remote, id, SETTLE, 9).await;
    assert_eq!(report(&loans, second).await.results.of(SIGN).unwrap(), 9);
    stop([loans, remote]).await;

    let loans = lender.whole().await;
    let id = in_review::<Loan>(&loans).await;
    let saga_id = loans.saga(id).await.unwrap().saga_id;
    for (id, step, why, kind) in [
        (id, SIGN.as_step("sing"), "", ErrorKind::Invalid),
        (id, SIGN, "\0", ErrorKind::Invalid),
        (saga_id, SIGN, "", ErrorKind::NotFound),
    ] {
        let decided = loans.decide_step(id, step, Outcome::refused("NO", why));
        assert_eq!(decided.await.unwrap_err().kind(), kind);
    }
    let by_id = format!("{saga_id}:sign");
    assert_eq!(
        loans.decide(&by_id).await.unwrap_err().kind(),
        ErrorKind::TooEarly
    );
    decide_all(&loans, id).await;
    assert_eq!(report(&loans, id).await.saga.status(), Status::Completed);
    assert_eq!(lender.effects(id).await, ["filed", "signature 7"]);
    stop([loans]).await;
}

#[tokio::test]
async fn decision_that_races_with_its_step_is_never_lost() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    let one = async |_| {
        let id = in_review::<Loan>(&loans).await;
        let decided = join_all([REVIEW, SIGN, SETTLE].map(|step| done(&loans, id, step, 1))).await;
        assert!(!decided.contains(&Decided::TooLate), "{decided:?}");
        until_status(&loans, id, "COMPLETED").await;
    };
    join_all((0..20).map(one)).await;
    stop([loans]).await;
}

#[tokio::test]
async fn decision_for_a_cancelled_saga_does_not_reach_the_next_one() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    let id = in_review::<Loan>(&loans).await;
    done(&loans, id, SIGN, 1).await;
    loans.cancel(id, Failure::new("GONE", "")).await.unwrap();
    until_status(&loans, id, "COMPENSATED").await;
    loans.start::<Loan>(id, terms()).await.unwrap();
    done(&loans, id, REVIEW, 1).await;
    asleep_at(&loans, id, "sign").await;
    stop([loans]).await;
}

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

#[tokio::test]
async fn wrong_release_is_named_beforehand_and_cancels_nothing() {
    let lender = Lender::new().await;
    let mut loans = lender.whole().await;
    for (wrong, gap, stuck) in [
        (
            lender.release::<Loan>(without_file),
            "needs the handler file",
            "COMMAND_REJECTED",
        ),
        (
            lender.release::<Loan>(with_other_argument),
            "cannot read",
            "COMMAND_REJECTED",
        ),
        (
            lender.release::<Loan<Renamed>>(bank),
            "loses the field payee",
            "CORRUPT_ROW",
        ),
    ] {
        let id = in_review::<Loan>(&loans).await;
        let gaps = wrong.check_deployment().await.unwrap().gaps;
        assert!(
            matches!(&gaps[..], [it] if it.text.contains(gap) && it.sagas == 1),
            "{gaps:?}"
        );
        let right = lender
            .release::<Loan<Grown>>(bank)
            .check_deployment()
            .await
            .unwrap();
        assert_eq!((right.live_sagas, right.gaps.len()), (1, 0));
        stop([loans]).await;

        let wrong = wrong.start().await.unwrap();
        decide_all(&wrong, id).await;
        until(&wrong, id, stuck, |it| {
            it.stuck_reason.as_deref() == Some(stuck)
        })
        .await;
        stop([wrong]).await;
        loans = lender.whole().await;
        until_status(&loans, id, "COMPLETED").await;
        assert_eq!(lender.effects(id).await, ["filed", "signature 7"]);
    }
    stop([loans]).await;
}

#[tokio::test]
async fn command_that_another_service_lacks_outlasts_the_limit_of_errors() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let [loans, remote] = lender.split::<Loan>(&other, without_file).await;
    let id = in_review::<Loan>(&loans).await;
    decide_all(&remote, id).await;
    let saga = until(&loans, id, "it has four errors", |it| it.attempt > 3).await;
    assert_eq!(
        (saga.status(), saga.stuck_reason.as_deref()),
        (Status::Running, Some("COMMAND_REJECTED"))
    );
    stop([loans, remote]).await;
}

#[tokio::test]
async fn repeat_with_a_new_field_is_the_same_request() {
    let lender = Lender::new().await;
    let before = lender.whole().await;
    let id = in_review::<Loan>(&before).await;
    stop([before]).await;
    let loans = lender.release::<Loan<Grown>>(bank).start().await.unwrap();
    let other = Err(ErrorKind::OtherData);
    for (payee, fee, expected) in [
        ("Ada", None, Ok(false)),
        ("Bo", None, other),
        ("Ada", Some(("late".into(), 1)), other),
    ] {
        let data = Grown {
            recipient: Some(payee.into()),
            fees: fee.into_iter().collect(),
            channel: Some("web".into()),
        };
        let started = loans.start_once::<Loan<Grown>>(id, data).await;
        assert_eq!(
            started.map(|it| it.is_new).map_err(|it| it.kind()),
            expected
        );
    }
    stop([loans]).await;
}

#[tokio::test]
async fn sagas_are_listed_and_errors_have_kinds() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    let (older, newer) = (
        in_review::<Loan>(&loans).await,
        in_review::<Loan>(&loans).await,
    );
    let mut selection = Selection::default();
    (selection.kind, selection.status) = (Some("loan".into()), Some(Status::Running));
    let first = loans.list(&selection, None, 1).await.unwrap();
    let rest = loans.list(&selection, first.last(), 9).await.unwrap();
    assert_eq!(
        (first[0].subject_id, rest[0].subject_id, rest.len()),
        (newer, older, 1)
    );

    let large = Terms {
        payee: Some("x".repeat(5_000)),
        ..terms()
    };
    for (error, kind) in [
        (loans.saga(Uuid::nil()).await.err(), ErrorKind::NotFound),
        (
            loans
                .cancel(Uuid::nil(), Failure::new("GONE", ""))
                .await
                .err(),
            ErrorKind::NotFound,
        ),
        (
            loans
                .decide_step(Uuid::nil(), SIGN, Outcome::Done(1))
                .await
                .err(),
            ErrorKind::NotFound,
        ),
        (
            loans.start::<Loan>(older, terms()).await.err(),
            ErrorKind::SubjectBusy,
        ),
        (
            loans.start::<Loan>(Uuid::nil(), large).await.err(),
            ErrorKind::Invalid,
        ),
    ] {
        assert_eq!(error.unwrap().kind(), kind);
    }
    stop([loans]).await;
}

#[tokio::test]
async fn check_finds_a_lost_field_of_the_data_at_the_start() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    in_review::<Loan>(&loans).await;
    let add = sqlx::query(r#"UPDATE sagas SET learned = data, data = data || '{"token": 1}'"#);
    add.execute(loans.db()).await.unwrap();
    stop([loans]).await;
    let found = lender.release::<Loan>(bank).check_deployment().await;
    assert!(found.unwrap().gaps[0].text.contains("field token"));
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
                .budget(Duration::from_secs(8)),
        ]
    }

    fn budget_before_pivot() -> Duration {
        Duration::from_secs(9)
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
    let burst = [&whole, &loans]
        .repeat(6)
        .into_iter()
        .map(async |it| report(it, it.start::<Burst>(Uuid::now_v7(), ()).await.unwrap()).await);
    for report in join_all(burst).await {
        assert_eq!(report.failure, None);
    }
    stop([whole, loans, remote]).await;
}

struct Payout;

impl Saga for Payout {
    const NAME: &str = "payout";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::delay("cool-off", WEEK),
            SETTLE.with(|()| ()).pivot().may_wait(WEEK),
        ]
    }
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
