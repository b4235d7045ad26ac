//! The project that `tercet new` of commit 39093485 wrote, and what its program stored. Never change the dumps; port the programs
//! if a name changes.

mod asleep;
mod queued;
mod saga;
mod venue;
pub(crate) mod with_bank;

use tercet_sdk::{
    Config, Local, Saga, Service, sqlx,
    untyped::{Command, Reply},
};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};

use crate::library::TIMEOUT;

#[tokio::test]
async fn released_project_finishes_the_sagas_that_it_stored() {
    let venue_db = TestDatabase::from_sql("released_venue", &[include_str!("venue.sql")]).await;
    let own_db = TestDatabase::from_sql("released_outings", &[include_str!("outings.sql")]).await;
    finish::<saga::Booking>(venue::service, &venue_db, &own_db).await;
    let tickets = "SELECT count(DISTINCT booking) FROM seats WHERE has_ticket";
    let tickets = sqlx::query_scalar::<_, i64>(tickets).fetch_one(venue_db.pool());
    assert_eq!(tickets.await.unwrap(), 3);
}

async fn finish<S: Saga<Command = Command, Local = Local, Reply = Reply>>(
    venue: fn(Config) -> Service,
    venue_db: &TestDatabase,
    own_db: &TestDatabase,
) {
    let prefix = kafka::unique("released");
    let config = |name, database: &TestDatabase| {
        let mut config = Config::new(name, database.url(), &kafka::brokers());
        config.topic_prefix.clone_from(&prefix);
        config
    };
    let venue = venue(config("venue", venue_db));
    let venue = venue.start().await.unwrap();
    let outings = Service::new(config("outings", own_db)).participant("venue", venue.url());
    let outings = outings.saga::<S>().start().await.unwrap();
    until_finished(own_db.pool()).await;
    outings.stop().await.unwrap();
    venue.stop().await.unwrap();
}

async fn until_finished(db: &sqlx::PgPool) {
    let statuses = eventually("all sagas are finished", TIMEOUT, async || {
        let query = sqlx::query_scalar("SELECT status FROM sagas ORDER BY id");
        let statuses: Vec<String> = query.fetch_all(db).await.unwrap();
        let is_live = |status: &String| status.ends_with("ING");
        (!statuses.iter().any(is_live)).then_some(statuses)
    });
    // The fourth asks for the seat of the first.
    let expected = ["COMPLETED", "COMPLETED", "COMPLETED", "COMPENSATED"];
    assert_eq!(statuses.await, expected);
}
