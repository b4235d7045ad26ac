//! Another installation's topics and databases, a new database, and what an administrator's own restore leaves.

use tercet_harness::stack::{Part, StackOptions};
use tercet_order_model::Service;
use tercet_testbed::eventually;

use super::scene::{as_owner, back_up, books, buy, money, recover, recovered, restore, start};
use crate::{
    debezium::Logical,
    fixture::{self, Fixture, SOON},
};

/// Gives the databases identities of their own: those of tests are copies of one template.
async fn make_new(fixture: &mut Fixture, services: &[Service]) {
    for service in services {
        fixture.stack.terminate(Part::of(*service)).await.unwrap();
        as_owner(
            fixture,
            *service,
            "UPDATE installation SET id = gen_random_uuid(), created_at = now()",
        )
        .await;
        // Their topics have the events of the former identities.
        fixture
            .stack
            .set_variable(Part::of(*service), "TERCET_TAKE_OVER_TOPICS", Some("true"))
            .unwrap();
        fixture.stack.restart(Part::of(*service)).await.unwrap();
    }
}

async fn assert_refused(fixture: &Fixture, options: &str, words: &str) {
    let (exit, error) = recover(fixture, &format!("--reason x --yes {options}")).await;
    assert!(
        exit == 4 && error.to_string().contains(words),
        "{options}: {error:#}"
    );
}

#[test]
#[ignore = "slow: make test-all"]
fn another_installation_gets_no_refund() {
    fixture::run(async {
        // Both use one Kafka and one account. The first one's rows stay in a copy.
        let mut fixture = start("two-shops").await;
        back_up(&fixture, &Service::ALL).await;
        let theirs = buy(&fixture, 1).await;
        fixture.published().await;
        fixture
            .copy_database("payment", fixture::IN_USE, "theirs")
            .await;
        restore(&mut fixture, &Service::ALL).await;
        make_new(&mut fixture, &Service::ALL).await;
        assert_refused(&fixture, "--wait 1", "belongs to installation").await;

        // Even on shared topics, each record and each charge names its installation.
        for service in Service::ALL {
            as_owner(&fixture, service, "UPDATE installation SET location = NULL").await;
        }
        make_new(&mut fixture, &Service::ALL).await;
        buy(&fixture, 1).await;
        fixture.published().await;
        assert_eq!(recovered(&fixture).await, serde_json::json!([]));

        assert_refused(&fixture, "--topic-prefix other", "TOPIC_PREFIX").await;
        let database = &fixture.stack.databases()[Service::Payment];
        let url = database
            .service_url
            .replace(&database.name, &fixture.name_of("payment", "theirs"));
        assert_refused(
            &fixture,
            &format!("--skip-topics --payment-database {url}"),
            "no order in common",
        )
        .await;
        assert_eq!(
            books(&fixture)
                .await
                .of(theirs.payment_id.parse().unwrap())
                .refunded(),
            0
        );
        fixture.drop_copy("payment", "theirs").await;
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn empty_database_gets_no_refund_however_early_the_time() {
    fixture::run(async {
        let mut fixture = start("empty").await;
        back_up(&fixture, &[Service::Order]).await;
        buy(&fixture, 1).await;
        restore(&mut fixture, &[Service::Order]).await;
        make_new(&mut fixture, &[Service::Order]).await;
        assert_refused(&fixture, "--wait 1", "belongs to installation").await;
        assert_refused(&fixture, "--skip-topics", "is no backup").await;
        assert_eq!(money(&fixture).await.1, 0);
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn doctor_names_what_a_restore_has_left() {
    fixture::run(async {
        let mut fixture = start("restore-doctor").await;
        let doctor = async |fixture: &Fixture| {
            fixture
                .tercet("doctor --for running --json", &[("USER", "ann")])
                .await
                .1
        };
        let sound = doctor(&fixture).await;
        assert!(!sound.contains(" restore\""), "{sound}");
        back_up(&fixture, &[Service::Payment]).await;
        restore(&mut fixture, &[Service::Payment]).await;
        let database = &fixture.stack.databases()[Service::Payment].name;
        let damage = format!(
            "DROP INDEX refunds_one_open; DROP TRIGGER payments_reject_archived ON payments;
             ALTER TABLE ledger_entries DISABLE TRIGGER ALL; ALTER TABLE disputes OWNER TO CURRENT_USER;
             ALTER ROLE payment_service IN DATABASE \"{database}\" SET lock_timeout = 0"
        );
        let mut administrator = fixture.connect_to("payment", fixture::IN_USE).await;
        sqlx::raw_sql(sqlx::AssertSqlSafe(damage))
            .execute(&mut administrator)
            .await
            .unwrap();
        let expected = [
            "its recovery has not ended",
            "index refunds_one_open is missing",
            "trigger payments_reject_archived is missing",
            "triggers of ledger_entries are disabled",
            "1 tables belong to",
            "has no lock_timeout",
        ];
        eventually("doctor names all of it", SOON, async || {
            let found = doctor(&fixture).await;
            fixture::print_line(&found);
            expected.iter().all(|it| found.contains(it)).then_some(())
        })
        .await;
        fixture.remove().await;
    });
}

#[test]
#[ignore = "needs debezium: make test-all"]
fn restore_works_as_written_with_debezium() {
    fixture::run(async {
        let mut system = Logical::start("cdc-restore", StackOptions::with_debezium).await;
        system.api.offer(super::SKU, 5).await;
        buy(&system, 1).await;
        back_up(&system, &Service::ALL).await;
        buy(&system, 1).await;
        restore(&mut system, &Service::ALL).await;
        recovered(&system).await;
        buy(&system, 1).await;
        assert_eq!(money(&system).await, (3_000, 1_000));
        system.close().await;
    });
}
