//! The SDK inside the process of an application.

use std::{env, fs, process::Command};

use tercet_sdk::{Config, Uuid, sqlx};
use tercet_testbed::eventually;

use crate::{
    hotel::{Hotel, handlers, stay},
    library::TIMEOUT,
    office::{quick, until_status},
};

#[tokio::test]
async fn dropped_service_closes_its_connections() {
    let hotel = Hotel::new(quick()).await;
    let desk = hotel.whole().await;
    until_status(&desk, stay(&desk, "1").await, "COMPLETED").await;
    let own = "pg_stat_activity WHERE datname = current_database() AND application_name ~ 'desk'";
    assert!(hotel.count(own).await > 0);
    drop(desk);
    eventually("none is left", TIMEOUT, async || {
        (hotel.count(own).await == 0).then_some(())
    })
    .await;
}

/// It runs itself as a process with the application's variables.
#[tokio::test]
async fn foreign_variables_are_ignored_and_the_url_file_is_followed() {
    let Some(file) = env::var_os("DESK_DATABASE_URL_FILE") else {
        let file = env::temp_dir().join(Uuid::now_v7().to_string());
        let mut child = Command::new(env::current_exe().unwrap());
        child
            .arg("guest::foreign_variables")
            .env("DESK_DATABASE_URL_FILE", &file)
            .env_remove("KAFKA_BROKERS");
        let foreign = [
            "AUTH_JWT_ISSUER",
            "KAFKA_SASL_USERNAME",
            "GRPC_TLS_CERT_FILE",
            "OUTBOX_PUBLISHER",
            "TOPIC_PREFIX",
            "RETENTION_HISTORY_DAYS",
        ];
        let output = child
            .envs(foreign.map(|name| (name, "the application's")))
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        return fs::remove_file(file).unwrap();
    };
    let hotel = Hotel::new(quick()).await;
    let url = hotel.database.url();
    fs::write(&file, url).unwrap();
    let desk = hotel
        .desk(Config::from_env("desk").unwrap())
        .local_participant("hotel", handlers);
    let desk = desk.start().await.unwrap();

    let separator = if url.contains('?') { '&' } else { '?' };
    fs::write(&file, format!("{url}{separator}options[work_mem]=1234")).unwrap();
    eventually("a new connection has the new URL", TIMEOUT, async || {
        let mut conn = desk.db().acquire().await.ok()?.detach();
        let value = sqlx::query_scalar::<_, String>("SHOW work_mem")
            .fetch_one(&mut conn)
            .await;
        value.ok().filter(|it| it == "1234kB")
    })
    .await;
    desk.stop().await.unwrap();
}
