//! What `tercet detach` refuses, and its undo where it cannot know.

use std::collections::BTreeSet;

use sqlx::{Connection as _, PgConnection};
use tercet_order_model::Service;
use tercet_testbed::{eventually, postgres};

use super::scene::{SKU, Scene, VISA, both_urls, contents, select, sell, start, stop};
use crate::{
    fixture::{
        self, Fixture,
        checkout::{self, CHALLENGED},
    },
    recover::scene::{as_owner, recover_line},
};

/// They have the id of the last transaction that changed the mark.
const STAMPS: &str = "installation_stamps";
const SCHEMAS: &str = "SELECT nspname::text FROM pg_namespace WHERE nspname LIKE 'tercet%'";
/// Fails the commit, after those of the participants.
const INTERRUPT: &str = "
    CREATE FUNCTION interrupt() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'interrupted'; END $$;
    CREATE CONSTRAINT TRIGGER interrupt AFTER UPDATE ON installation INITIALLY DEFERRED
        FOR EACH ROW EXECUTE FUNCTION interrupt()";

async fn assert_contents(shop: &Fixture, expected: &BTreeSet<String>) {
    let found = contents(shop, STAMPS).await;
    let differences: Vec<_> = found.symmetric_difference(expected).collect();
    assert!(differences.is_empty(), "{differences:#?}");
}

#[test]
fn detach_of_a_live_database_is_undone_wholly() {
    fixture::run(Box::pin(async {
        // With queued webhooks, reserved stock and an open saga.
        let mut scene = Scene::start("undo").await;
        let open = scene
            .live
            .check_out(checkout::request(CHALLENGED, &[(SKU, 1)]))
            .await;
        scene.live.challenge(&open).await;
        stop(&mut scene.live).await;
        scene.copy(&Service::ALL).await;
        for service in Service::ALL {
            let wrong = scene.live_values(&both_urls(service));
            scene
                .ends(&format!("recover --mark {service}"), &wrong, 0, "is marked")
                .await;
            let before = contents(&scene.live, STAMPS).await;
            scene
                .ends("detach --yes --json", &wrong, 0, "\"deleted\": 3")
                .await;
            assert_ne!(contents(&scene.live, STAMPS).await, before);
            scene
                .ends("detach --purge --yes", &wrong, 4, "has not been used")
                .await;
            scene
                .ends("detach --undo", &wrong, 2, "nothing was changed")
                .await;
            scene
                .ends("detach --undo --yes", &wrong, 0, "puts 3 orders back")
                .await;
            assert_contents(&scene.live, &before).await;
        }
        start(&mut scene.live).await;
        let live = scene.live.operator_variables();
        scene
            .ends(&recover_line("--reason undone --yes"), &live, 0, "")
            .await;
        let cancel = format!("order cancel {} --watch", open.order_id);
        scene.ends(&cancel, &live, 0, "").await;
        sell(&scene.live, VISA).await;
        scene.live.audit().await;
        scene.remove().await;
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn undo_survives_an_interruption_later_sales_and_a_migration() {
    fixture::run(Box::pin(async {
        let mut scene = Scene::start("undo-later").await;
        stop(&mut scene.live).await;
        scene.copy(&Service::ALL).await;
        as_owner(&scene.staging, Service::Order, INTERRUPT).await;
        let before = contents(&scene.staging, STAMPS).await;
        scene.ends("detach --yes", &[], 1, "interrupted").await;
        scene
            .ends("detach --undo --yes", &[], 0, "2 payments")
            .await;
        assert_contents(&scene.staging, &before).await;
        scene.ends("detach --undo --yes", &[], 3, "none of").await;

        scene.copy(&Service::ALL).await;
        let before = contents(&scene.staging, STAMPS).await;
        as_owner(&scene.staging, Service::Order, INTERRUPT).await;
        scene.ends("detach --yes", &[], 1, "interrupted").await;
        // The repeated run finds an older schema, which lacks a table and a column.
        let older = "DROP FUNCTION interrupt CASCADE; ALTER TABLE kept_orders RENAME TO later";
        as_owner(&scene.staging, Service::Order, older).await;
        scene.ends("detach --yes", &[], 0, "2 orders").await;
        let migrate = "ALTER TABLE later RENAME TO kept_orders;
                       ALTER TABLE orders ADD COLUMN later int NOT NULL DEFAULT 1";
        as_owner(&scene.staging, Service::Order, migrate).await;
        start(&mut scene.staging).await;
        let later = sell(&scene.staging, VISA).await;
        stop(&mut scene.staging).await;
        scene
            .ends("detach --undo --yes", &[], 4, "has sold since")
            .await;
        scene
            .ends("detach --undo --set-aside-sales --yes", &[], 0, "2 orders")
            .await;
        as_owner(
            &scene.staging,
            Service::Order,
            "ALTER TABLE orders DROP later",
        )
        .await;
        assert_contents(&scene.staging, &before).await;
        let schema = select(&scene.staging, Service::Order, SCHEMAS)
            .await
            .remove(0);
        let kept = format!("SELECT id::text FROM {schema}.orders");
        assert_eq!(
            select(&scene.staging, Service::Order, &kept).await,
            [later.order_id]
        );

        scene
            .ends("detach --purge --yes", &[], 0, "deletes 1 orders")
            .await;
        for service in Service::ALL {
            assert!(select(&scene.staging, service, SCHEMAS).await.is_empty());
        }
        assert_contents(&scene.staging, &before).await;
        scene.remove().await;
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn shop_that_sold_under_its_mark_is_refused_and_its_copy_is_not() {
    fixture::run(Box::pin(async {
        let mut scene = Scene::start("sold-marked").await;
        // Under its mark, inventory-service sells nothing.
        let marked = [Service::Order, Service::Payment];
        let live = scene.live.operator_variables();
        scene
            .ends(
                "recover --mark order,payment --while-running",
                &live,
                0,
                "is marked",
            )
            .await;
        // As release 0.1.10 has left it, which did not write the row again.
        eventually("the topic is stored", fixture::SOON, async || {
            let topic = "SELECT topic FROM installation WHERE topic IS NOT NULL";
            select(&scene.live, Service::Payment, topic).await.pop()
        })
        .await;
        let no_time = "UPDATE installation SET marked_at = NULL";
        as_owner(&scene.live, Service::Payment, no_time).await;
        sell(&scene.live, VISA).await;
        stop(&mut scene.live).await;
        scene.copy(&Service::ALL).await;
        for service in marked {
            let wrong = scene.live_values(&both_urls(service));
            scene
                .ends("detach --yes", &wrong, 4, "has sold under its mark")
                .await;
            scene
                .ends(
                    &format!("recover --mark {service}"),
                    &wrong,
                    4,
                    "has sold under it",
                )
                .await;
        }
        // Another name of the same server is no other database.
        let url = &scene.staging.stack.databases().order.service_url;
        let alias = [(
            "ORDER_DATABASE_URL".to_owned(),
            url.replace("127.0.0.1", "localhost"),
        )];
        scene.ends("detach --yes", &alias, 0, "3 orders").await;
        scene.remove().await;
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn copy_for_developers_keeps_no_customer_and_ignores_monitoring() {
    fixture::run(Box::pin(async {
        let mut scene = Scene::start("purge-now").await;
        stop(&mut scene.live).await;
        scene.copy(&Service::ALL).await;
        let order = scene.staging.stack.databases().order.clone();
        let name = &order.name;
        let admin = async |sql: String| select(&scene.staging, Service::Order, &sql).await;
        admin(format!(
            r#"REVOKE CREATE ON DATABASE "{name}" FROM order_owner"#
        ))
        .await;
        scene.ends("detach --yes", &[], 1, "lacks CREATE").await;
        admin(format!(
            r#"GRANT CREATE ON DATABASE "{name}" TO order_owner"#
        ))
        .await;

        // In this database, that role has only what the test grants.
        admin(format!(
            r#"GRANT CONNECT ON DATABASE "{name}" TO payment_service"#
        ))
        .await;
        let url = postgres::url_of(&postgres::server_url(), name, Some("payment_service"));
        let monitoring = PgConnection::connect(&url.unwrap()).await.unwrap();
        admin("GRANT SELECT, UPDATE (state) ON orders TO payment_service".to_owned()).await;
        scene.ends("detach --yes", &[], 4, "is in use by").await;
        admin("REVOKE UPDATE ON orders FROM payment_service".to_owned()).await;
        let (exit, output) = scene.run("detach --yes --json", &[]).await;
        assert!(exit == 0 && output.contains("\"set_aside\": 2"), "{output}");
        assert!(output.contains("personal data remains"), "{output}");
        monitoring.close().await.unwrap();

        // After a detach, and then in one step.
        for words in ["\"purged\": 2", "\"set_aside\": 0"] {
            scene
                .ends("detach --purge-now --yes --json", &[], 0, words)
                .await;
            for service in Service::ALL {
                assert!(select(&scene.staging, service, SCHEMAS).await.is_empty());
            }
            let orders = select(
                &scene.staging,
                Service::Order,
                "SELECT id::text FROM orders",
            );
            assert_eq!(orders.await, [""; 0]);
            scene.copy(&Service::ALL).await;
        }
        let live = scene.live_values(&both_urls(Service::Order));
        scene
            .ends("detach --purge-now --yes", &live, 4, "is not marked")
            .await;
        scene.remove().await;
    }));
}
