//! Sleeping sagas outlast deployments. No operator acts on any of them.
#![expect(clippy::print_stdout, reason = "the figures, with --nocapture")]

use futures::{StreamExt as _, stream};
use serde_json::{Value, json};
use sqlx::AssertSqlSafe;
use tercet_sdk::{Decided, Outcome};
use uuid::Uuid;

use super::{
    COMPENSATED, NEVER,
    crm::Mode,
    releases::{self, First, Release},
    saga::ASK,
    scene::Scene,
};
use crate::fixture::{self, SDK_SCHEMA};

const AWAITS_APPROVAL: &str = "waiting_reason = 'APPROVAL' AND stuck_reason IS NULL";
const IN_FIRST_WEEK: &str = "step = 'first-week' AND stuck_reason IS NULL";
const COMPLETED: &str = "status = 'COMPLETED'";
const CLIENTS: usize = 16;

/// Each with what the check says, the fifths of the sagas that this concerns, and why those that wake get stuck.
const MISTAKES: [(Release, &str, usize, &str); 3] = [
    (
        Release::ChangedArgument,
        "check-credit of office cannot read: missing field `amount`",
        4,
        "COMMAND_REJECTED",
    ),
    (
        Release::DeletedHandler,
        "needs the handler check-credit of office",
        4,
        "COMMAND_REJECTED",
    ),
    (
        Release::RenamedField,
        "loses the field company",
        5,
        "CORRUPT_ROW",
    ),
];

#[test]
fn three_faulty_deployments_and_a_rollback_cancel_nothing() {
    fixture::run(deploy_and_roll_back(10));
}

#[test]
#[ignore = "slow: make test-all"]
fn thousand_sleeping_sagas_outlast_three_faulty_deployments() {
    fixture::run(deploy_and_roll_back(1000));
}

/// A fifth of the sagas is approved before the deployments, and sleeps in its delay. Another is approved under each faulty
/// release, and the last one after the rollback.
async fn deploy_and_roll_back(count: usize) {
    let mut scene = Scene::start(Mode::Works, NEVER).await;
    let (workspaces, _database) = releases::workspaces(&scene).await;
    let sagas = each(0..count, async |n| {
        let path = format!("/signups?company=company-{n}");
        let saga_id = scene.post(&path, &email(n)).await.parse().unwrap();
        // In one burst, a slow machine would spend the first step's three attempts on timeouts.
        scene.until(saga_id, AWAITS_APPROVAL).await;
        saga_id
    })
    .await;
    let fifth = count / 5;
    let fifths: Vec<_> = sagas.chunks(fifth).collect();
    approve(&scene, fifths[0]).await;
    scene.until_all(fifths[0], IN_FIRST_WEEK).await;
    let before = totals(&scene, "asleep");
    assert_eq!(before, [count, 0, fifth, fifth]);
    scene.stop().await;

    for ((release, gap, concerned, reason), woken) in MISTAKES.into_iter().zip(&fifths[1..]) {
        let checked = release.check(&scene).await;
        let [found] = &*checked.gaps else {
            panic!("{release:?}: {checked:?}")
        };
        println!("check: {found}");
        assert!(found.text.contains(gap), "{found}");
        assert_eq!(found.sagas, (concerned * fifth) as u64);

        let deployed = release.deploy(&scene).await;
        each(woken.iter().copied(), async |saga_id| {
            let subject_id = deployed.signups.saga(saga_id).await.unwrap().subject_id;
            let decided = deployed
                .office
                .decide_step(subject_id, ASK, Outcome::Done(()));
            assert_eq!(decided.await.unwrap(), Decided::Applied);
        })
        .await;
        scene
            .until_all(woken, &format!("stuck_reason = '{reason}'"))
            .await;
        deployed.stop().await;
        scene.until_all(&sagas, "status = 'RUNNING'").await;
        assert_eq!(totals(&scene, &format!("{release:?}")), before);
    }

    scene.check().await.unwrap();
    scene.restart().await;
    approve(&scene, fifths[4]).await;
    scene.until_all(&sagas, IN_FIRST_WEEK).await;
    assert_eq!(totals(&scene, "rolled back"), [count, 0, count, count]);

    let a_week_later = format!(
        "UPDATE {SDK_SCHEMA}.sagas
            SET step_since = step_since - interval '168 h', next_action_at = next_action_at - interval '168 h'"
    );
    let a_week_later = sqlx::query(AssertSqlSafe(a_week_later));
    a_week_later.execute(scene.signups.pool()).await.unwrap();
    scene.until_all(&sagas, COMPLETED).await;
    workspaces.stop().await.unwrap();
    assert_eq!(totals(&scene, "a week later"), [count, 0, count, 2 * count]);
    let records = scene.crm.records();
    for n in 0..count {
        let signup = json!({ "email": email(n), "company": format!("company-{n}") });
        let is_welcome = |it: &Value| it["email"] == signup["email"] && it["workspace"].is_object();
        assert!(records.credit_checks.contains(&signup), "{signup}");
        assert!(records.mails.iter().any(is_welcome), "{signup}");
        assert!(records.mails.contains(&signup), "{signup}");
    }
}

#[test]
fn sagas_of_the_first_version_finish_after_the_upgrade() {
    fixture::run(async {
        let mut scene = Scene::start(Mode::Works, NEVER).await;
        let (workspaces, _database) = releases::workspaces(&scene).await;
        scene.stop().await;
        let first = Release::First.deploy(&scene).await;
        let sagas = each(0..2, async |n| {
            let subject_id = Uuid::new_v5(&Uuid::NAMESPACE_URL, email(n).as_bytes());
            let started = first.signups.start_once::<First>(subject_id, email(n));
            started.await.unwrap().saga_id
        })
        .await;
        scene.until_all(&sagas, AWAITS_APPROVAL).await;
        first.stop().await;
        // The SDK of that release wrote no such rows.
        let forget = AssertSqlSafe(format!("DELETE FROM {SDK_SCHEMA}.tercet_decisions"));
        sqlx::query(forget)
            .execute(scene.office.pool())
            .await
            .unwrap();

        scene.check().await.unwrap();
        scene.restart().await;
        let repeated = scene.post("/signups", &email(0)).await;
        assert_eq!(repeated, sagas[0].to_string());
        scene.decide(sagas[0], "approve").await;
        scene.decide(sagas[1], "reject").await;
        scene.until(sagas[0], COMPLETED).await;
        scene.until(sagas[1], COMPENSATED).await;
        workspaces.stop().await.unwrap();
        assert_eq!(totals(&scene, "upgraded"), [2, 1, 0, 1]);
    });
}

fn email(n: usize) -> String {
    format!("user-{n}@example.com")
}

async fn each<T, R>(items: impl Iterator<Item = T>, call: impl AsyncFn(T) -> R) -> Vec<R> {
    let calls = stream::iter(items).map(|it| call(it));
    calls.buffered(CLIENTS).collect().await
}

async fn approve(scene: &Scene, sagas: &[Uuid]) {
    each(sagas.iter().copied(), async |id| {
        scene.decide(id, "approve").await;
    })
    .await;
}

/// The third party's created and deleted contacts, its credit checks and its mails.
fn totals(scene: &Scene, when: &str) -> [usize; 4] {
    let records = scene.crm.records();
    let (created, deleted) = (records.created, records.created - records.contacts.len());
    let (checks, mails) = (records.credit_checks.len(), records.mails.len());
    println!(
        "{when}: {created} contacts, {deleted} deleted, {checks} credit checks, {mails} mails"
    );
    [created, deleted, checks, mails]
}
