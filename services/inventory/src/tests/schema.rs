//! The migrations contain exact copies of the libraries' schemas, and describe the tables.

use tercet_testbed::postgres::{TestDatabase, create_roles, server_url};

use crate::startup::MIGRATIONS;

#[test]
fn migrations_equal_the_schemas_of_the_libraries() {
    let sql = |version| {
        let migration = MIGRATIONS.iter().find(|m| m.version == version).unwrap();
        migration.sql.as_str().to_owned()
    };
    assert_eq!(sql(1), tercet_outbox::SCHEMA);
    assert!(sql(12).contains(tercet_outbox::debezium::SCHEMA));
    assert!(sql(17).contains(tercet_outbox::debezium::RIGHTS));
    assert_eq!(sql(2), tercet_command_guard::SCHEMA);
}

#[tokio::test]
async fn vacuum_of_one_table_does_not_stop_the_comments_on_the_others() {
    create_roles(&server_url()).await.unwrap();
    let database = TestDatabase::from_sql("inventory-empty", &[]).await;
    let pool = database.pool();
    MIGRATIONS.run_to(17, pool).await.unwrap();
    let mut vacuum = pool.begin().await.unwrap();
    let lock = "LOCK stock_journal IN SHARE UPDATE EXCLUSIVE MODE";
    sqlx::query(lock).execute(&mut *vacuum).await.unwrap();

    MIGRATIONS.run(pool).await.unwrap();
    let comment = async |table: &str| -> Option<String> {
        let query = sqlx::query_scalar("SELECT obj_description($1::regclass, 'pg_class')");
        query.bind(table).fetch_one(pool).await.unwrap()
    };
    assert_eq!(comment("stock_journal").await, None);
    assert!(comment("command_guards").await.unwrap().contains("Inbox"));
    vacuum.rollback().await.unwrap();
}
