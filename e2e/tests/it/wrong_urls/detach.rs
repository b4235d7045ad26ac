//! What `tercet detach` refuses, and its undo where it cannot know.

use std::{collections::BTreeSet, fs, os::unix::fs::PermissionsExt as _, path::PathBuf};

use sqlx::{Connection as _, PgConnection};
use tercet_order_model::Service;
use tercet_testbed::{eventually, local::postgres_bin, postgres};
use tokio::process::Command;

use super::scene::{SKU, Scene, VISA, both_urls, contents, select, sell, start, stop};
use crate::{
    fixture::{
        self, Fixture,
        checkout::{self, CHALLENGED},
    },
    recover::scene::{as_owner, recover_line},
};

/// They have the id and the time of the last transaction that changed the mark.
const STAMPS: &str = "installation_(stamps|server)";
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

/// The files in the default folder whose names begin so.
fn files(scene: &Scene, beginning: &str) -> Vec<PathBuf> {
    let folder = scene.staging.stack.directory().join("tercet-detached");
    let entries = fs::read_dir(folder).unwrap().map(Result::unwrap);
    let named = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(beginning));
    named.map(|entry| entry.path()).collect()
}

/// Runs a client of PostgreSQL as the database's owner, and returns its output.
async fn client(shop: &Fixture, service: Service, name: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(postgres_bin().unwrap().join(name));
    let url = &shop.stack.databases()[service].owner_url;
    let output = command.args(["--dbname", url]).args(arguments).output();
    let output = output.await.unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Whether a dump has a customer, a saved card or an order.
async fn has_personal_data(shop: &Fixture, words: &[String]) -> bool {
    let mut dumps = String::new();
    for service in Service::ALL {
        dumps += &client(shop, service, "pg_dump", &["--data-only"]).await;
    }
    words.iter().any(|word| dumps.contains(word))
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
        scene
            .ends("detach --undo --yes", &[], 3, "has no file")
            .await;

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
        let has_later =
            |file: &PathBuf| fs::read_to_string(file).unwrap().contains(&later.order_id);
        assert!(files(&scene, "order.tercet_undone_").iter().any(has_later));
        for service in Service::ALL {
            assert!(select(&scene.staging, service, SCHEMAS).await.is_empty());
        }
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
fn copy_for_developers_keeps_no_customer_and_ignores_monitoring() {
    fixture::run(Box::pin(async {
        let mut scene = Scene::start("developers").await;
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
        let before = contents(&scene.staging, STAMPS).await;
        let mut words =
            admin("SELECT unnest(ARRAY[id::text, customer_id]) FROM orders".to_owned()).await;
        words.push(VISA.to_owned());
        assert!(has_personal_data(&scene.staging, &words).await);
        let no_folder = "detach --yes --folder /dev/null/undo";
        scene.ends(no_folder, &[], 1, "cannot write to").await;
        assert_contents(&scene.staging, &before).await;

        scene
            .ends("detach --yes --json", &[], 0, "\"deleted\": 2")
            .await;
        monitoring.close().await.unwrap();
        assert!(!has_personal_data(&scene.staging, &words).await);
        let modes = files(&scene, "").into_iter();
        let modes = modes.map(|file| file.metadata().unwrap().permissions().mode() & 0o777);
        assert_eq!(modes.collect::<Vec<_>>(), [0o600; 3]);
        scene.remove().await;
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn partial_file_undoes_nothing_and_schema_of_an_earlier_release_is_undone() {
    fixture::run(Box::pin(async {
        let mut scene = Scene::start("undo-files").await;
        stop(&mut scene.live).await;
        scene.copy(&Service::ALL).await;
        let before = contents(&scene.staging, STAMPS).await;
        scene.ends("detach --yes", &[], 0, "2 orders").await;
        let detached = contents(&scene.staging, STAMPS).await;

        let file = files(&scene, "payment.").remove(0);
        let whole = fs::read_to_string(&file).unwrap();
        fs::write(&file, &whole[..whole.rfind("CREATE TABLE").unwrap()]).unwrap();
        scene
            .ends("detach --undo --yes", &[], 1, "is incomplete")
            .await;
        assert_contents(&scene.staging, &detached).await;
        fs::write(&file, whole).unwrap();

        // Up to 0.1.12, the rows stayed in the database.
        for line in ["detach --yes", "detach --undo --yes"] {
            for service in Service::ALL {
                let file = files(&scene, &format!("{service}.tercet_detached")).remove(0);
                let load = ["--set=ON_ERROR_STOP=1", "--file", file.to_str().unwrap()];
                client(&scene.staging, service, "psql", &load).await;
                fs::remove_file(file).unwrap();
            }
            // Only putting rows back needs a new schema.
            let name = &scene.staging.stack.databases().order.name;
            let grant = format!(r#"GRANT CREATE ON DATABASE "{name}" TO order_owner"#);
            if line == "detach --yes" {
                let revoke = format!(r#"REVOKE CREATE ON DATABASE "{name}" FROM order_owner"#);
                select(&scene.staging, Service::Order, &revoke).await;
            }
            scene.ends(line, &[], 0, "2 orders").await;
            select(&scene.staging, Service::Order, &grant).await;
            for service in Service::ALL {
                assert!(select(&scene.staging, service, SCHEMAS).await.is_empty());
            }
        }
        assert_contents(&scene.staging, &before).await;
        scene.remove().await;
    }));
}
