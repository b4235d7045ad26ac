//! The location of a database, as a real server reports it.

use sqlx::PgConnection;
use tercet_connect::kafka::{Place, Verdict};
use tercet_testbed::postgres::TestDatabase;

async fn database() -> TestDatabase {
    TestDatabase::from_sql("location", &["CREATE TABLE outbox_events ()"]).await
}

async fn location_after(connection: &mut PgConnection, sql: &'static str) -> Place {
    sqlx::raw_sql(sql).execute(&mut *connection).await.unwrap();
    Place::read(connection).await.unwrap()
}

#[tokio::test]
async fn copy_and_other_schema_are_other_locations() {
    let (original, copy) = (database().await, database().await);
    let mut original = original.pool().acquire().await.unwrap();
    let mut copy = copy.pool().acquire().await.unwrap();
    let rival = Verdict::Rival("live".to_owned());

    let location = location_after(&mut original, "SET application_name = 'live'").await;
    assert_eq!(
        location.judge(&["live".to_owned()], "", true),
        Verdict::Ours
    );
    let members = [location.client_id("live")];
    let location = Place::read(&mut original).await.unwrap();
    assert_eq!(location.judge(&members, "live", true), Verdict::Ours);
    let location = Place::read(&mut copy).await.unwrap();
    assert_eq!(location.judge(&members, "", false), rival);

    let schema = "CREATE SCHEMA b CREATE TABLE outbox_events (); SET search_path = b";
    let location = location_after(&mut original, schema).await;
    assert_eq!(location.judge(&members, "live", false), rival);
}

#[tokio::test]
async fn location_is_read_without_the_system_identifier() {
    let database = database().await;
    let mut connection = database.pool().acquire().await.unwrap();
    let with = Place::read(&mut connection).await.unwrap();
    let forbid =
        "REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC; SET ROLE pg_read_all_settings";
    let without = location_after(&mut connection, forbid).await;
    assert_ne!(with.client_id("a"), without.client_id("a"));
}
