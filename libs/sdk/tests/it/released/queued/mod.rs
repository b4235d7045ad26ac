//! Sagas that commit bbbda490 has left with a queued call, or asleep.

mod program;

use std::sync::{Arc, Mutex};

use tercet_sdk::{Config, Outcome, Outside, Service, Uuid, sqlx};
use tercet_testbed::postgres::TestDatabase;

use crate::office::until_status;
use program::{RECEIPT, REVIEW, Sale};

/// As if the release had stopped just now. Its queued sagas ask again within 30 s, and here immediately.
const JUST_NOW: &str = "UPDATE tercet_sdk.sagas
    SET next_action_at = CASE waiting_reason WHEN 'CALL_QUEUED' THEN now() ELSE next_action_at + (now() - step_since) END,
        started_at = now(), step_since = now(), updated_at = now()";
const A_DAY_LATER: &str = "UPDATE sagas SET step_since = now() - interval '1 day', next_action_at = now() WHERE step = 'cool-off'";
/// Each saga's step in the dump, its end, and the calls that it has yet to make.
const SAGAS: [(&str, &str, &str); 7] = [
    ("review", "COMPLETED", "charge 1, pay 1"),
    ("cool-off", "COMPLETED", "charge 2, pay 2"),
    ("receipt", "COMPLETED", "pay 3"),
    ("pay-out", "COMPLETED", "pay 4"),
    ("charge", "COMPLETED", "charge 5, pay 5"),
    ("label", "COMPENSATED", "void 6"),
    ("label", "COMPLETED", "label 7, charge 7, pay 7"),
];

#[tokio::test]
async fn released_project_finishes_its_queued_sagas() {
    let database = TestDatabase::from_sql("queued", &[include_str!("sales.sql")]).await;
    let moved = sqlx::raw_sql(JUST_NOW).execute(database.pool());
    moved.await.unwrap();
    let steps = sqlx::query_scalar("SELECT step FROM tercet_sdk.sagas ORDER BY subject_id");
    let steps: Vec<String> = steps.fetch_all(database.pool()).await.unwrap();
    assert_eq!(steps, SAGAS.map(|(step, ..)| step));

    let calls = Arc::new(Mutex::new(Vec::new()));
    let record = Arc::clone(&calls);
    let partner = Arc::new(move |subject_id, what| {
        record.lock().unwrap().push((subject_id, what));
        Ok(())
    });
    let outside = Outside::new().rate(10, std::time::Duration::from_secs(1));
    let service = Service::new(Config::new("sales", database.url(), ""))
        .local_participant("partner", |config| {
            program::handlers(config, &outside, partner)
        })
        .saga::<Sale>();
    let deployment = service.check_deployment().await.unwrap();
    assert!(deployment.gaps.is_empty(), "{deployment:?}");

    let (sagas, id) = (service.start().await.unwrap(), Uuid::from_u128);
    sqlx::query(A_DAY_LATER).execute(sagas.db()).await.unwrap();
    // The release has kept the other decisions.
    for (saga, wait) in [(1, REVIEW), (3, RECEIPT)] {
        let decided = sagas.decide_step(id(saga), wait, Outcome::Done(()));
        decided.await.unwrap();
    }
    for (saga, (_, status, expected)) in (1..).zip(SAGAS) {
        until_status(&sagas, id(saga), status).await;
        let calls = calls.lock().unwrap().clone();
        let own = calls.into_iter().filter(|call| call.0 == id(saga));
        let own: Vec<String> = own.map(|(_, what)| what).collect();
        assert_eq!(own.join(", "), expected);
    }
    sagas.stop().await.unwrap();
}
