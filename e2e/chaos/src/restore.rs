//! Restores a database from a backup while orders arrive, and then does what docs/operate/recovery.md tells an operator.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use sqlx::{Connection as _, PgConnection};
use tercet_client::service::Service;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::time::sleep;

use crate::{
    clients::{Loss, Record},
    cluster::{self, Cluster, Instance, Postgres},
    wait::until,
};

pub(crate) async fn from_backup(
    cluster: &Cluster,
    record: &Record,
    service: Service,
    lasts: Duration,
) -> anyhow::Result<()> {
    let (postgres, file) = (cluster.postgres.lock().await, cluster::path("backup.dump"));
    let file = file.to_str().context("the backup's path")?;
    let since = sqlx::query_scalar("SELECT now()");
    let since: OffsetDateTime = since.fetch_one(&mut postgres.connect().await?).await?;
    let _until_recovered = record.excuse(Loss::Ending);
    let until_stopped = (service == Service::Order).then(|| record.excuse(Loss::Order));

    let dump = ["--format=custom", "--compress=0", "--file", file];
    postgres.run_as_owner("pg_dump", service, &dump).await?;
    let dumped = last_event(&postgres, service).await?;
    sleep(lasts).await;
    until("the backup is out of date", async || {
        ensure!(last_event(&postgres, service).await? > dumped, "no event");
        Ok(())
    })
    .await?;
    for instance in Instance::of(service) {
        cluster.services.process(instance).await?.kill().await?;
    }
    drop(until_stopped);

    let restore = [
        "--clean",
        "--if-exists",
        "--single-transaction",
        "--no-publications",
        file,
    ];
    postgres
        .run_as_owner("pg_restore", service, &restore)
        .await?;
    let has_lost = last_event(&postgres, service).await? <= dumped;
    ensure!(has_lost, "the database has lost nothing");
    for instance in Instance::of(service) {
        cluster.services.process(instance).await?.restart().await?;
    }
    recover(cluster, &postgres, &since.format(&Rfc3339)?).await
}

async fn last_event(postgres: &Postgres, service: Service) -> anyhow::Result<Option<i64>> {
    let mut database = PgConnection::connect(&postgres.url(service.facts().name)).await?;
    let last = sqlx::query_scalar("SELECT max(id) FROM outbox_events");
    Ok(last.fetch_one(&mut database).await?)
}

/// Repeats `tercet recover` until it has ended every case. Orders that it leaves to an operator stay as they are.
async fn recover(cluster: &Cluster, postgres: &Postgres, since: &str) -> anyhow::Result<()> {
    let mut undecided = Vec::<String>::new();
    until("tercet recover has ended every case", async || {
        let arguments = [
            "recover",
            "--since",
            since,
            "--reason",
            "chaos",
            "--yes",
            "--output=jsonl",
        ];
        let mut recover = cluster.tercet.command(postgres, &arguments);
        recover.args(["--actor", "chaos"]).kill_on_drop(true);
        recover.args(undecided.iter().flat_map(|id| ["--except", id]));
        let ended = recover.output().await?;
        let [lines, messages] =
            [&ended.stdout, &ended.stderr].map(|it| String::from_utf8_lossy(it));
        for line in lines
            .lines()
            .filter_map(|it| serde_json::from_str::<Value>(it).ok())
        {
            let text = |field| line.get(field).and_then(Value::as_str);
            if let (Some("UNDECIDED"), Some(id)) = (text("state"), text("order_id")) {
                println!(
                    "left to an operator: {id}: {}",
                    text("found").unwrap_or_default()
                );
                undecided.push(id.to_owned());
            }
        }
        ensure!(ended.status.success(), "{lines}{messages}");
        Ok(())
    })
    .await
}
