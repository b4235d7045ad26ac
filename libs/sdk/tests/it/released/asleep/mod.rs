//! Sagas that commit bf8ad39f has left asleep.

mod program;

use tercet_sdk::{Config, Decided, Outcome, Status, Uuid, sqlx};
use tercet_testbed::postgres::TestDatabase;

use crate::office::{report, until};
use program::{REVIEW, SETTLE};

/// As if they had fallen asleep just now. The last one waits for a date.
const JUST_NOW: &str = "UPDATE tercet_sdk.sagas
    SET next_action_at = next_action_at + CASE step WHEN 'first-day' THEN '0' ELSE now() - step_since END,
        started_at = now(), step_since = now(), updated_at = now()";
const TWO_DAYS_LATER: &str = "UPDATE sagas
    SET step_since = now() - interval '2 days', next_action_at = now(), data = jsonb_set(data, '{begins}', '0')
  WHERE step IN ('cool-off', 'first-day')";

#[tokio::test]
async fn released_project_finishes_its_sleeping_sagas() {
    let database = TestDatabase::from_sql("asleep", &[include_str!("rentals.sql")]).await;
    let moved = sqlx::raw_sql(JUST_NOW).execute(database.pool());
    moved.await.unwrap();
    let service = program::service(Config::new("rentals", database.url(), ""));
    let deployment = service.check_deployment().await.unwrap();
    assert_eq!(deployment.live_sagas, 5);
    assert!(deployment.gaps.is_empty(), "{deployment:?}");

    let (sagas, id) = (service.start().await.unwrap(), Uuid::from_u128);
    let woken = sqlx::query(TWO_DAYS_LATER).execute(sagas.db()).await;
    assert_eq!(woken.unwrap().rows_affected(), 2);
    for (saga, outcome) in [(1, Outcome::Done(())), (2, Outcome::refused("NO", ""))] {
        let decided = sagas.decide_step(id(saga), REVIEW, outcome).await;
        assert_eq!(decided.unwrap(), Decided::Applied);
    }
    // The release has stored the settlements of the third and the fifth.
    for saga in [1, 4] {
        until(&sagas, id(saga), "it settles", |view| view.step == "settle").await;
        let decided = sagas.decide_step(id(saga), SETTLE, Outcome::Done("paid".into()));
        assert_ne!(decided.await.unwrap(), Decided::TooLate);
    }
    for (saga, status, expected) in [
        (1, Status::Completed, "held, paid"),
        (2, Status::Compensated, "held, withdrawn, released"),
        (3, Status::Completed, "held, paid early"),
        (4, Status::Completed, "held, paid"),
        (5, Status::Completed, "held, paid before"),
    ] {
        assert_eq!(report(&sagas, id(saga)).await.saga.status(), status);
        let effects =
            "SELECT string_agg(what, ', ' ORDER BY id) FROM effects WHERE subject_id = $1";
        let effects = sqlx::query_scalar::<_, String>(effects).bind(id(saga));
        assert_eq!(effects.fetch_one(sagas.db()).await.unwrap(), expected);
    }
    sagas.stop().await.unwrap();
}
