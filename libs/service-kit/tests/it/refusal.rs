//! What a process does when another installation is in its group.

use std::time::Duration;

use sqlx::PgPool;
use tercet_connect::kafka::{KafkaSettings, Members, Place, Verdict};
use tercet_error_chain::chain;
use tercet_service_kit::{
    database::PoolSettings, installation::Claim, shutdown::Shutdown, startup::Startup,
};
use tercet_testbed::{eventually, kafka, network_proxy::NetworkProxy, postgres::TestDatabase};

const TIMEOUT: Duration = Duration::from_mins(3);
/// Of both installations, as with the defaults on one machine.
const INSTANCE: &str = "same";
const RIVAL: &str = "same.at.0123456789abcdef.1";

async fn begin(database: &TestDatabase) -> (Startup, PgPool) {
    let mut startup = Startup::begin_optional(None, None, Shutdown::new(TIMEOUT))
        .await
        .unwrap();
    let settings = PoolSettings {
        application_name: INSTANCE.to_owned(),
        connections_max: 1,
    };
    let pool = startup
        .migrated_database(&database.url().into(), settings, None)
        .await;
    (startup, pool.unwrap().unwrap())
}

#[tokio::test]
async fn refused_process_does_not_vouch_for_a_rival_with_its_id() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let (mut startup, pool) = begin(&database).await;
    drop(pool.acquire().await.unwrap());
    eventually("the probe has a session too", TIMEOUT, async || {
        let count = sqlx::query_scalar(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name = $1",
        );
        let count: i64 = count.bind(INSTANCE).fetch_one(database.pool()).await.ok()?;
        (count > i64::from(pool.size())).then_some(())
    })
    .await;
    let seen = eventually("a tool sees the rival", TIMEOUT, async || {
        let mut connection = database.pool().acquire().await.ok()?;
        let location = Place::read(&mut connection).await.ok()?;
        matches!(
            location.judge(&[RIVAL.to_owned()], "", false),
            Verdict::Rival(_)
        )
        .then_some(())
    });
    tokio::select! {
        () = startup.refuse(&pool, "refused".to_owned()) => panic!("it must wait for the shutdown"),
        () = seen => {}
    }
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn refusal_after_a_start_without_kafka_ends_the_service() {
    let (settings, brokers, name) = (
        KafkaSettings::default(),
        kafka::brokers(),
        kafka::unique("late"),
    );
    kafka::create_topic(&name, 1).await;
    let _rival = settings.stay_in_group(&brokers, &name, &name, RIVAL);
    eventually("the rival has joined", TIMEOUT, async || {
        (settings.members(&brokers, &name).await == Members::Listed(vec![RIVAL.to_owned()]))
            .then_some(())
    })
    .await;
    let proxy = NetworkProxy::to(brokers.split(',').next().unwrap()).await;
    proxy.cut();
    let database = TestDatabase::from_sql("outbox", &[tercet_outbox::SCHEMA]).await;
    let (mut startup, pool) = begin(&database).await;
    let mut claim = Claim::new(
        &proxy.address().to_string(),
        INSTANCE,
        String::new(),
        name.clone(),
    );
    claim.group = Some(name);
    claim.is_marked = tokio::sync::watch::channel(true).1;
    let entered = tokio::time::timeout(TIMEOUT, startup.enter(&pool, claim)).await;
    let membership = entered.unwrap().unwrap().unwrap();

    proxy.restore();
    let ended = tokio::time::timeout(TIMEOUT, startup.tasks.run()).await;
    let error = chain(&ended.unwrap().unwrap_err());
    assert!(error.contains("uses the group"), "{error}");
    assert!(!membership.borrow().may_join);
}
