//! The migrations copy the libraries' schemas, and keep what earlier releases have stored.

use sqlx::PgPool;
use tercet_testbed::postgres::{TestDatabase, create_roles, server_url};

use crate::MIGRATOR;

#[test]
fn migrations_match_the_schemas_of_the_libraries() {
    let sql = |version| {
        let migration = MIGRATOR.iter().find(|m| m.version == version).unwrap();
        migration.sql.as_str().to_owned()
    };
    assert_eq!(sql(1), tercet_outbox::SCHEMA);
    assert!(sql(16).contains(tercet_outbox::debezium::SCHEMA));
    assert!(sql(32).contains(tercet_outbox::debezium::RIGHTS));
    assert_eq!(sql(2), tercet_inbox::INBOX_SCHEMA);
    assert!(sql(25).contains(tercet_inbox::PURGE_INDEX));
    assert!(sql(28).contains(tercet_inbox::DEAD_LETTER_INDEX));
    assert_eq!(sql(3), tercet_idempotency::SCHEMA);
    assert_eq!(sql(4), tercet_saga_postgres::SCHEMA);
}

/// As release 0.1.12 stores a key: it expires, and its response is written by a second statement.
async fn store_expired_key(pool: &PgPool, key: &str) {
    let order = "INSERT INTO orders (id, customer_id, currency, total_minor, payment_method, lines, saga_id, payment_id, reservation_id)
        SELECT id, 'ada', 'EUR', 1, 'pm_1', '[]', id, id, id FROM (SELECT md5($1)::uuid AS id) AS new";
    let claim = "INSERT INTO idempotency_keys (tenant, method, key, request_hash, expires_at)
        VALUES ('default', 'PlaceOrder', $1, '', now() - interval '1 minute')";
    let complete = r#"UPDATE idempotency_keys
        SET response = convert_to('{"order":{"id":"' || md5($1)::uuid || '"}}', 'UTF8') WHERE key = $1"#;
    for statement in [order, claim, complete] {
        sqlx::query(statement)
            .bind(key)
            .execute(pool)
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn keys_of_an_earlier_release_live_as_long_as_their_orders() {
    create_roles(&server_url()).await.unwrap();
    let database = TestDatabase::from_sql("order-empty", &[]).await;
    let pool = database.pool();
    MIGRATOR.run_to(33, pool).await.unwrap();
    store_expired_key(pool, "before the upgrade").await;
    store_expired_key(pool, "archived").await;
    let archive = sqlx::query("DELETE FROM orders WHERE id = md5('archived')::uuid");
    archive.execute(pool).await.unwrap();
    MIGRATOR.run(pool).await.unwrap();
    store_expired_key(pool, "during the rollout").await;
    assert_eq!(tercet_idempotency::purge(pool).await.unwrap(), 0);

    let delete = sqlx::query("DELETE FROM orders WHERE id = md5('before the upgrade')::uuid");
    delete.execute(pool).await.unwrap();
    let left = sqlx::query_scalar::<_, String>("SELECT key FROM idempotency_keys");
    assert_eq!(left.fetch_all(pool).await.unwrap(), ["during the rollout"]);
}
