//! The tables, their constraints, and the rights of the service's role.

use super::fixture::{Fixture, Saga};
use crate::startup::MIGRATIONS;

#[test]
fn migrations_contain_exact_copies_of_the_library_schemas() {
    let sql = |version| {
        let migration = MIGRATIONS.iter().find(|m| m.version == version).unwrap();
        migration.sql.as_str().to_owned()
    };
    assert_eq!(sql(1), tercet_outbox::SCHEMA);
    assert!(sql(16).contains(tercet_outbox::debezium::SCHEMA));
    assert!(sql(29).contains(tercet_outbox::debezium::RIGHTS));
    assert_eq!(sql(2), tercet_command_guard::SCHEMA);
}

#[tokio::test]
async fn service_role_cannot_change_logs_and_events() {
    let (fixture, app) = Fixture::running().await;
    Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    for forbidden in [
        "DELETE FROM payments",
        "DELETE FROM refunds",
        "DELETE FROM processor_refunds",
        "DELETE FROM disputes",
        "UPDATE gateway_attempts SET result = 'SUCCEEDED'",
        "DELETE FROM gateway_attempts",
        "UPDATE operator_actions SET reason = ''",
        "DELETE FROM operator_actions",
        "UPDATE ledger_entries SET amount_minor = 1",
        "DELETE FROM ledger_entries",
        "TRUNCATE ledger_entries",
        "UPDATE outbox_events SET payload = '{}'",
        "UPDATE outbox_decisions SET actor = 'another operator'",
        "DELETE FROM outbox_decisions",
        "DELETE FROM command_guards",
        "ALTER TABLE payments DROP CONSTRAINT payments_refunded",
    ] {
        let error = sqlx::query(forbidden).execute(&fixture.service_pool).await;
        let code = error.unwrap_err();
        let code = code.as_database_error().unwrap().code().unwrap();
        assert_eq!(code, "42501", "{forbidden}");
    }
}

#[tokio::test]
async fn constraints_reject_a_refund_larger_than_the_capture() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    for impossible in [
        "UPDATE payments SET refunded_minor = captured_minor + 1 WHERE payment_id = $1",
        "UPDATE payments SET captured_minor = amount_minor + 1 WHERE payment_id = $1",
        "UPDATE payments SET status = 'REFUNDED' WHERE payment_id = $1",
        "UPDATE payments SET status = 'REFUNDING' WHERE payment_id = $1",
        "UPDATE payments SET next_attempt_at = now() WHERE payment_id = $1",
    ] {
        let error = sqlx::query(impossible)
            .bind(saga.payment)
            .execute(fixture.database.pool())
            .await
            .unwrap_err();
        let error = error.as_database_error().unwrap();
        assert!(error.is_check_violation(), "{impossible}: {error}");
    }
}
