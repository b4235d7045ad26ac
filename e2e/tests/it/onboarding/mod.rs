//! examples/onboarding, against a third party that fails in each way. That party's own records are the judge.

mod crm;
mod deployments;
mod releases;
mod scene;

// The other releases are made from the example's own parts.
#[path = "../../../../examples/onboarding/office.rs"]
mod office;
#[path = "../../../../examples/onboarding/saga.rs"]
mod saga;

use serde_json::json;
use tercet_testbed::eventually;

use crate::fixture::{self, SDK_SCHEMA, SOON};
use crm::Mode;
use scene::Scene;

/// In seconds, for a call that is to time out.
const SHORT: u32 = 3;
/// In seconds, longer than any test.
const NEVER: u32 = 600;
const COMPENSATED: &str = "status = 'COMPENSATED'";

#[test]
fn contact_created_before_a_504_is_deleted() {
    fixture::run(async {
        let scene = Scene::start(Mode::GatewayTimeout, NEVER).await;
        let saga_id = scene.sign_up().await;
        // Never "all is undone" while the third party still fails.
        scene.until(saga_id, "status = 'COMPENSATING'").await;
        assert_eq!(scene.contacts(), (1, 1));
        let shown = scene.tercet(&format!("saga show {saga_id}")).await;
        assert!(shown.to_string().contains("504 Gateway Timeout"), "{shown}");

        scene.crm.records().mode = Mode::Works;
        scene.until(saga_id, COMPENSATED).await;
        assert_eq!(scene.contacts(), (1, 0));
    });
}

#[test]
fn call_that_times_out_is_repeated_with_its_key() {
    fixture::run(async {
        let scene = Scene::start(Mode::SlowAnswer, SHORT).await;
        let saga_id = scene.sign_up().await;
        scene.until(saga_id, "step = 'approve'").await;
        assert_eq!(scene.contacts(), (1, 1));
        let keys = scene.crm.records().keys.clone();
        assert!(keys.len() > 1, "{keys:?}");

        scene.decide(saga_id, "reject").await;
        scene.until(saga_id, COMPENSATED).await;
        assert_eq!(scene.sign_up().await, saga_id, "the request is a repeat");
        assert_eq!(scene.contacts(), (1, 0));
    });
}

#[test]
fn call_of_a_killed_process_is_undone_after_a_cancel() {
    fixture::run(async {
        let mut scene = Scene::start(Mode::SlowAnswer, SHORT).await;
        let saga_id = scene.sign_up().await;
        scene.process.kill().await.unwrap();
        scene.restart().await;
        scene.cancel(saga_id).await;
        scene.until(saga_id, COMPENSATED).await;
        assert_eq!(scene.contacts(), (1, 0));
    });
}

#[test]
fn undo_after_a_cancel_waits_for_the_running_call() {
    fixture::run(async {
        let scene = Scene::start(Mode::SlowAnswer, NEVER).await;
        let saga_id = scene.sign_up().await;
        scene.cancel(saga_id).await;
        // The participant has acknowledged the undo twice, so it has had two occasions to run it.
        scene
            .until(
                saga_id,
                "direction = 'BACKWARD' AND wait = 'ACKED' AND asks > 0",
            )
            .await;
        let requests = {
            let records = scene.crm.records();
            (records.keys.len(), records.deletes)
        };
        assert_eq!(requests, (1, 0));

        scene.crm.release().await;
        scene.until(saga_id, COMPENSATED).await;
        assert_eq!(scene.contacts(), (1, 0));
        let creates = scene.crm.records().keys.len();
        assert_eq!(
            creates, 1,
            "the undo got the result that the saga never saw"
        );
    });
}

/// What is left at the third party if it processes the first request after the saga is compensated.
async fn contacts_after_a_late_effect(forgets_keys: bool) -> usize {
    let scene = Scene::start(Mode::LateEffect, SHORT).await;
    scene.crm.records().forgets_keys = forgets_keys;
    let saga_id = scene.sign_up().await;
    scene.cancel(saga_id).await;
    scene.until(saga_id, COMPENSATED).await;
    scene.crm.release().await;
    scene.contacts().1
}

#[test]
fn call_that_takes_effect_after_its_undo_creates_nothing() {
    fixture::run(async { assert_eq!(contacts_after_a_late_effect(false).await, 0) });
}

/// The limit that the guide states. It also shows that the test above can fail.
#[test]
#[ignore = "slow: make test-all"]
fn late_call_leaves_a_contact_if_the_third_party_forgets_keys() {
    fixture::run(async { assert_eq!(contacts_after_a_late_effect(true).await, 1) });
}

#[test]
#[ignore = "needs python: make test-all"]
fn signup_completes_after_a_kill_and_a_refused_mail() {
    fixture::run(async {
        let mut scene = Scene::start(Mode::SlowAnswer, SHORT).await;
        let _workspaces = scene.start_workspaces().await;
        scene.crm.records().refuses_mails = true;
        let saga_id = scene.sign_up().await;
        scene.process.kill().await.unwrap();
        scene.restart().await;
        scene.decide(saga_id, "approve").await;
        scene.until(saga_id, "stuck_reason = 'INVALID'").await;

        scene.crm.records().refuses_mails = false;
        let retry = format!("saga retry {saga_id} --actor test --reason verified");
        scene.tercet(&retry).await;
        scene.until(saga_id, "status = 'COMPLETED'").await;
        assert_eq!(scene.contacts(), (1, 1));
        let workspace = json!({ "name": "workspace-of-contact-1" });
        let mail = json!({ "email": "ada@example.com", "workspace": workspace });
        assert_eq!(scene.crm.records().mails, [mail]);
    });
}

#[test]
fn webhook_that_arrives_before_its_step_is_kept() {
    fixture::run(async {
        let scene = Scene::start(Mode::SlowAnswer, NEVER).await;
        let (workspaces, _database) = releases::workspaces(&scene).await;
        let saga_id = scene.sign_up().await;
        let webhook = async |id, verdict| {
            scene
                .response(&format!("/signups/{id}/{verdict}"), "")
                .await
                .0
        };
        assert_eq!(webhook(saga_id, "approve").await, 202);
        assert_eq!(webhook(saga_id, "reject").await, 409);
        assert_eq!(webhook(saga_id, "maybe").await, 400);
        assert_eq!(webhook(uuid::Uuid::nil(), "approve").await, 404);

        scene.crm.release().await;
        scene.until(saga_id, "status = 'COMPLETED'").await;
        assert_eq!(webhook(saga_id, "approve").await, 200, "a repeat");
        workspaces.stop().await.unwrap();
        // Without a company, there is no credit check and no follow-up.
        let records = scene.crm.records();
        assert_eq!((records.credit_checks.len(), records.mails.len()), (0, 1));
    });
}

#[test]
fn program_warns_at_its_start_of_a_version_that_it_lacks() {
    fixture::run(async {
        let mut scene = Scene::start(Mode::Works, NEVER).await;
        let saga_id = scene.sign_up().await;
        scene.until(saga_id, "waiting_reason = 'APPROVAL'").await;
        let warning = "live sagas have a version that this program lacks";
        assert!(!scene.log().contains(warning));
        let newer = format!("UPDATE {SDK_SCHEMA}.sagas SET definition_version = 2");
        let newer = sqlx::query(sqlx::AssertSqlSafe(newer));
        newer.execute(scene.signups.pool()).await.unwrap();
        let gaps = scene.check().await.unwrap_err();
        assert!(gaps.contains("version 2: it is not registered"), "{gaps}");
        scene.restart().await;
        let line = eventually("the warning", SOON, async || {
            let log = scene.log();
            log.lines()
                .find(|line| line.contains(warning))
                .map(str::to_owned)
        });
        let line = line.await;
        assert!(
            line.contains("onboarding") && line.contains("version=2"),
            "{line}"
        );
    });
}
