//! The same for commit 289cc002, whose project calls a bank. Its dumps have only what the earlier schema lacks.

pub(crate) mod bank;
mod saga;
mod venue;

use tercet_sdk::{Config, Service, Uuid, sqlx};
use tercet_testbed::postgres::TestDatabase;

/// As if the program had crashed just now. Otherwise the result would depend on the day of the test.
const JUST_NOW: &str = "UPDATE outside_calls SET running_until = now() WHERE running_until IS NOT NULL;
    UPDATE sagas SET started_at = now(), step_since = now(), updated_at = now(), next_action_at = now()
     WHERE command_id IS NOT NULL";

async fn restore(name: &str, dump: &str) -> TestDatabase {
    let earlier = include_str!("../outings.sql").split_inclusive('\n');
    let schema: String = earlier.filter(|it| !it.starts_with("INSERT")).collect();
    let database = TestDatabase::from_sql(name, &[schema.as_str(), dump]).await;
    let moved = sqlx::raw_sql(JUST_NOW).execute(database.pool());
    moved.await.unwrap();
    database
}

#[tokio::test]
async fn released_project_finishes_its_stored_outside_calls() {
    let venue_db = restore("bank_venue", include_str!("venue.sql")).await;
    let own_db = restore("bank_outings", include_str!("outings.sql")).await;
    super::finish::<saga::Booking>(venue::service, &venue_db, &own_db).await;
    assert_only_the_third_is_charged(&venue_db).await;
}

/// Commit a0c8dcce wrote the same steps and handlers, but ran them in one process and in the schema `tercet_sdk`.
#[tokio::test]
async fn released_project_in_one_process_finishes_its_stored_sagas() {
    let database =
        TestDatabase::from_sql("bank_one_process", &[include_str!("one_process.sql")]).await;
    let just_now = sqlx::AssertSqlSafe(format!("SET LOCAL search_path = tercet_sdk; {JUST_NOW}"));
    sqlx::raw_sql(just_now)
        .execute(database.pool())
        .await
        .unwrap();
    let outings = Service::new(Config::new("outings", database.url(), ""))
        .local_participant("venue", venue::service)
        .saga::<saga::Booking>();
    let deployment = outings.check_deployment().await.unwrap();
    assert_eq!((deployment.live_sagas, deployment.gaps.len()), (3, 0));

    let outings = outings.start().await.unwrap();
    super::until_finished(outings.db()).await;
    outings.stop().await.unwrap();
    assert_only_the_third_is_charged(&database).await;
}

async fn assert_only_the_third_is_charged(venue_db: &TestDatabase) {
    let tickets = "SELECT booking FROM seats WHERE paid_by IS NOT NULL ORDER BY name";
    let tickets = sqlx::query_scalar::<_, Uuid>(tickets).fetch_all(venue_db.pool());
    let paid: Vec<_> = tickets.await.unwrap().into_iter().map(bank::paid).collect();
    // This process has a new bank. Only the third charge had no stored result, so only that one is repeated.
    assert_eq!(paid, [0, 0, 3000]);
}
