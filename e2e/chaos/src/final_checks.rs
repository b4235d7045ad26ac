//! After the last fault: every order ends, the clients' record holds, and audit and reconciliation are clean.
//!
//! An acknowledged order exists exactly once, a refused one never, and one without an answer at most once. An end that
//! a client has seen stays. Each order ends as its kind demands, or with `TIME_IS_UP`, because a fault can outlast a
//! step's time limit. No call may get a service's INTERNAL.
//!
//! A restore loses what was written after the dump, so these rules cannot hold for everyone. The run excuses the
//! clients that were active between the dump and the end of `tercet recover`: their orders may end in another way, and
//! their calls may fail, but not with INTERNAL. If the order database is restored, those that were active before it
//! stopped may also find their order gone or changed. No order may exist twice, and the audit and the reconciliation
//! excuse nothing but `--except`.

use std::fs;

use anyhow::{Context as _, bail, ensure};
use sqlx::{Connection as _, PgConnection};
use tercet_client::{remote::PAGE_SIZE_MAX, service::Service};
use tercet_contracts::order::v1::{ListOrdersRequest, Order};
use tercet_model::outbox;

use crate::{
    clients::{self, Record, ending},
    cluster::{self, Cluster, Instance, PROCESSOR, Postgres},
    oracle, report,
    wait::until,
};

const VIOLATIONS_SHOWN: usize = 10;

pub(crate) async fn check(cluster: &Cluster, record: &Record) -> anyhow::Result<()> {
    // After a lost order, others may never end.
    let orders = if record.has_problem() {
        until("the orders are listed", list_orders).await?
    } else {
        finished_orders(record).await?
    };
    let violations = oracle::judge(&record.entries(), &orders);
    if !violations.is_empty() {
        let shown: Vec<_> = violations.iter().take(VIOLATIONS_SHOWN).cloned().collect();
        let count = violations.len();
        bail!(
            "{count} orders contradict the clients' record:\n  {}",
            shown.join("\n  ")
        );
    }
    println!("{}", report::orders(record, &orders));

    let postgres = cluster.postgres.lock().await;
    wait_until_idle(cluster, &postgres).await?;
    // Repeated, because the processor's last events may still be on their way. A violation stays.
    let audit = async || {
        cluster
            .tercet
            .run(&postgres, &["audit", "--settle", "0"])
            .await
    };
    let audit = until("the audit is clean", audit).await?;
    println!("audit: {}", last_line(&audit));
    let reconciled = until("the reconciliation is clean", async || {
        reconcile(cluster, &postgres).await
    });
    println!("reconciliation: {}", last_line(&reconciled.await?));
    Ok(())
}

/// The cluster is one installation, so each refusal is false, also one that has passed.
pub(crate) fn check_no_refusal() -> anyhow::Result<()> {
    for instance in Instance::all() {
        let log = fs::read(cluster::logs().join(format!("{instance}.log")))?;
        let log = String::from_utf8_lossy(&log);
        if let Some(line) = log.lines().find(|it| is_refusal(it)) {
            bail!("{instance} took its own installation for another one: {line}");
        }
    }
    println!("installation: no service was refused");
    Ok(())
}

/// A service logs that check of `/readyz` only once it suspects another installation. As text or as JSON.
fn is_refusal(line: &str) -> bool {
    line.contains(r#"check="installation""#) || line.contains(r#""check":"installation""#)
}

async fn finished_orders(record: &Record) -> anyhow::Result<Vec<Order>> {
    until("every client has finished", async || {
        match record.oldest_waiting() {
            Some(customer) => bail!("{customer} is still waiting"),
            None => Ok(()),
        }
    })
    .await?;
    // Also those whose client got no answer.
    until("every order has ended", async || {
        let orders = list_orders().await?;
        match orders.iter().find(|it| ending(it).is_none()) {
            Some(order) => bail!("{}: {}", order.order_id, order.stage),
            None => Ok(orders),
        }
    })
    .await
}

async fn list_orders() -> anyhow::Result<Vec<Order>> {
    let remote = clients::remote(&format!(
        "http://{}",
        Instance::first(Service::Order).grpc()
    ))?;
    let (mut orders, mut page_token) = (Vec::new(), String::new());
    loop {
        let request = remote.request(ListOrdersRequest {
            page_size: PAGE_SIZE_MAX.into(),
            page_token,
            ..Default::default()
        });
        let page = remote
            .order_service()
            .list_orders(request)
            .await?
            .into_inner();
        orders.extend(page.orders);
        if page.next_page_token.is_empty() {
            return Ok(orders);
        }
        page_token = page.next_page_token;
    }
}

/// Waits until every instance passes all its checks, and every event is published.
async fn wait_until_idle(cluster: &Cluster, postgres: &Postgres) -> anyhow::Result<()> {
    for instance in Instance::all() {
        until(&format!("{instance} is healthy"), async || {
            let url = format!("http://{}/readyz?all", instance.admin());
            let response = cluster.network.http.get(url).send().await?;
            ensure!(response.status().is_success(), response.text().await?);
            Ok(())
        })
        .await?;
    }
    for service in Service::ALL {
        let mut connection = PgConnection::connect(&postgres.url(service.facts().name)).await?;
        until(
            &format!("all events of {service} are published"),
            async || {
                ensure!(
                    !outbox::has_pending(&mut connection).await?,
                    "some are pending"
                );
                Ok(())
            },
        )
        .await?;
    }
    Ok(())
}

async fn reconcile(cluster: &Cluster, postgres: &Postgres) -> anyhow::Result<String> {
    let report = cluster
        .network
        .http
        .get(format!("http://{PROCESSOR}/sim/settlement"));
    let file = cluster::path("settlement.csv");
    fs::write(
        &file,
        report.send().await?.error_for_status()?.bytes().await?,
    )?;
    let file = file.to_str().context("the report's path")?;
    // The whole period, so that a movement without a line is missing.
    let period = ["--from", "2000-01-01", "--until", "2999-01-01"];
    let arguments = [&["reconcile", "--dry-run", "--report", file], &period[..]].concat();
    cluster.tercet.run(postgres, &arguments).await
}

fn last_line(text: &str) -> &str {
    text.trim().lines().next_back().unwrap_or_default()
}
