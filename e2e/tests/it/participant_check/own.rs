//! A participant of the SDK.

use sqlx::PgPool;
use tercet_sdk::{Action, Call, Config, Outcome, Result, Service};
use tercet_testbed::{kafka, postgres::TestDatabase};

use super::{
    Report,
    proxy::{self, Behaviour},
    tercet,
};
use crate::fixture;

const HOLD: &str = r#"--name venue --command hold --undo release --payload "A1" --undo-payload 7"#;

async fn hold(call: Call<'_>, seat: String) -> Result<Outcome> {
    if seat == "NONE" {
        return Ok(Outcome::refused("SOLD_OUT", "no seat is left"));
    }
    let insert = sqlx::query("INSERT INTO holds VALUES ($1)").bind(&call.id);
    insert.execute(call.db).await?;
    Ok(Outcome::Done(()))
}

async fn release(call: Call<'_>, _: u32) -> Result {
    let delete = sqlx::query("DELETE FROM holds WHERE id = $1").bind(&call.id);
    delete.execute(call.db).await?;
    Ok(())
}

async fn ask(_: Call<'_>, (): ()) -> Result<Outcome> {
    Ok(Outcome::waiting("APPROVAL"))
}

/// Runs `test` with the participant's URL, the variables of the check, and the participant's database.
fn with_venue(test: impl AsyncFnOnce(&str, &[(String, String)], &PgPool)) {
    fixture::run(async {
        let (prefix, brokers) = (kafka::unique("check"), kafka::brokers());
        // The service would create it too, but does not wait until it can be read.
        kafka::create_topic(&format!("{prefix}.venue.events.v1"), 3).await;
        let database =
            TestDatabase::from_sql("venue", &["CREATE TABLE holds (id text PRIMARY KEY)"]).await;
        let mut config = Config::new("venue", database.url(), &brokers);
        config.topic_prefix.clone_from(&prefix);
        let venue = Service::new(config)
            .handle(Action::new("venue", "hold"), hold)
            .handle_undo(Action::<()>::new("venue", "").undo("release"), release)
            .handle(Action::new("venue", "ask"), ask);
        let venue = venue.start().await.unwrap();
        let variables = [
            ("KAFKA_BROKERS".to_owned(), brokers),
            ("TOPIC_PREFIX".to_owned(), prefix),
        ];
        let pool = PgPool::connect(database.url()).await.unwrap();
        test(&venue.url(), &variables, &pool).await;
        pool.close().await;
        venue.stop().await.unwrap();
    });
}

async fn holds(pool: &PgPool) -> i64 {
    let count = sqlx::query_scalar("SELECT count(*) FROM holds");
    count.fetch_one(pool).await.unwrap()
}

#[test]
fn slow_participant_passes_and_one_without_guard_fails() {
    with_venue(async |url, variables, pool| {
        let (slow, _serving) = proxy::start(url, Behaviour::Slow);
        let options = format!(r#"{HOLD} --refused-payload "NONE""#);
        let report = Report::of(&slow, &options, variables).await;
        report.assert_passed();
        for rule in [
            "an open command",
            "a stale epoch",
            "an unknown name",
            "each event has",
        ] {
            assert_eq!(
                report.commands(rule, "passed"),
                ["hold", "release"].into(),
                "{rule}"
            );
        }
        assert_eq!(report.commands("a refusal", "passed"), ["hold"].into());

        let (faulty, _serving) = proxy::start(url, Behaviour::NoGuard(&[":backward"]));
        let report = Report::of(&faulty, HOLD, variables).await;
        report.assert_broken_by("a repeated command", &["release"]);
        assert_eq!(holds(pool).await, 0);
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn check_says_what_it_could_not_test_or_undo() {
    with_venue(async |url, variables, pool| {
        let mistyped = format!(
            "participant check {url} {}",
            HOLD.replace("release", "relaese")
        );
        assert_eq!(tercet(&mistyped, variables).await.0, 2);
        assert_eq!(holds(pool).await, 0);

        let why = |report: &Report, rule| report.rule(rule)["not_tested"][0]["detail"].clone();
        let waits = "--name venue --command ask --undo release --undo-payload 7 --wait 5";
        let report = Report::of(url, waits, variables).await;
        report.assert_passed();
        assert_eq!(why(&report, "a repeated command"), "ask waits for APPROVAL");
        assert_eq!(
            report.commands("an undo may follow", "passed"),
            ["ask"].into()
        );

        let report = Report::of(
            url,
            r#"--name venue --command hold --payload "A1""#,
            variables,
        )
        .await;
        report.assert_passed();
        assert_eq!(why(&report, "a refusal"), "it needs --refused-payload");
        assert_eq!(why(&report, "an undo that comes first"), "it needs --undo");
        assert_eq!(
            why(&report, "all that the check did"),
            "without --undo, its effects stay"
        );
    });
}
