//! What `tercet archive` of commit d52e932 has left in the databases opens after all later migrations.

use sqlx::{AssertSqlSafe, migrate::Migrator};
use tercet_order_model::archive;
use tercet_testbed::postgres::{TestDatabase, create_roles, server_url};
use uuid::Uuid;

use crate::layers::root;

const ORDER: &str = "01a2b11f-ad22-74d0-99dc-5f7fabc48057";
const PAYMENT: &str = "01a2b11f-ad22-74d0-99dc-5f811e020cba";
const FILE: &str = "01a2b120-6544-76e6-90dd-4ec66253519a.jsonl";

/// Stores each row in its table of that version of the schema, migrates, and finds all its values again.
async fn upgraded(service: &str, version: i64, rows: &[(&str, &str)]) -> TestDatabase {
    create_roles(&server_url()).await.unwrap();
    let database = TestDatabase::from_sql("empty", &[]).await;
    let pool = database.pool();
    let migrator = Migrator::new(root().join("migrations").join(service));
    let migrator = migrator.await.unwrap();
    migrator.run_to(version, pool).await.unwrap();
    let mut stored = Vec::new();
    for (table, row) in rows {
        let insert =
            format!("INSERT INTO {table} VALUES ({row}) RETURNING to_jsonb({table})::text");
        let insert = sqlx::query_scalar::<_, String>(AssertSqlSafe(insert));
        stored.push((table, insert.fetch_one(pool).await.unwrap()));
    }
    migrator.run(pool).await.unwrap();
    for (table, row) in stored {
        let find = format!("SELECT FROM {table} WHERE to_jsonb({table}) @> $1::jsonb");
        let find = sqlx::query(AssertSqlSafe(find)).bind(&row);
        assert_eq!(find.fetch_all(pool).await.unwrap().len(), 1, "{row}");
    }
    database
}

#[tokio::test]
async fn summaries_of_the_first_archives_survive_all_migrations() {
    let order = format!(
        "'{ORDER}', '{PAYMENT}', '01a2b11f-ad22-74d0-99dc-5f82a0630bcb',
         '{{01a2b11f-ad22-74d0-99dc-5f801b1cd8cf}}', 'CONFIRMED', '{FILE}', true"
    );
    let orders = upgraded("order", 12, &[("archived_orders", &order)]).await;
    let connection = &mut *orders.pool().acquire().await.unwrap();
    for id in [ORDER, PAYMENT] {
        let found = archive::find(connection, Uuid::parse_str(id).unwrap()).await;
        assert_eq!(found.unwrap().unwrap().file, FILE);
    }

    let movement = format!(
        "'charge', '{PAYMENT}', NULL, 'CHARGED', 'EUR', 2790,
         '2026-12-26 06:52:53.043878+00', '2026-12-26 06:52:53.063865+00'"
    );
    let ledger = ("archived_ledger", "'PROCESSOR', 'EUR', 5580, 2");
    upgraded("payment", 11, &[("archived_movements", &movement), ledger]).await;
    upgraded(
        "inventory",
        10,
        &[("archived_journal", "'MUG-STONE', -2, 0")],
    )
    .await;
}
