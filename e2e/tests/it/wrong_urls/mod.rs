//! Commands that are meant for staging, with URLs of the live shop.

mod detach;
mod scene;

use tercet_order_model::Service;
use tokio::process::Command;
use uuid::Uuid;

use crate::{
    archive::scene::grow_old,
    fixture::{self, print_line, program},
    recover::scene::{back_up, books, recover_line, restore},
};
use scene::{Scene, VISA, both_urls, contents, select, sell, start, stop};

/// Leases, cursors and queues, which change while the services run.
const MOVING: &str =
    "installation_server|outbox_(partitions|relays|pending)|order_history|processor_event|webhook_";

/// Which of a service's addresses a command uses.
#[derive(Clone, Copy)]
enum Uses {
    Database,
    Owner,
    BothUrls,
    Grpc,
}

impl Uses {
    fn variables(self, service: Service) -> Vec<String> {
        match self {
            Self::Database => vec![service.variable("DATABASE_URL")],
            Self::Owner => vec![service.variable("MIGRATE_URL")],
            Self::BothUrls => both_urls(service),
            Self::Grpc => vec![service.facts().client_url_variable.to_owned()],
        }
    }
}

/// `{service}` is the one whose address is wrong.
fn commands(scene: &Scene, is_detached: bool, is_running: bool) -> Vec<(String, &'static [Uses])> {
    use Uses::{BothUrls, Database, Grpc, Owner};
    let (folder, id) = (scene.staging.stack.directory().display(), Uuid::now_v7());
    // A copy may still have the live prefix too.
    let topics = if is_detached {
        &scene.staging
    } else {
        &scene.live
    };
    let prefix = topics.stack.topic_prefix();
    let recover = recover_line(&format!(
        "--reason test --yes --wait 1 --topic-prefix {prefix}"
    ));
    let mut all: Vec<(String, &[Uses])> = vec![
        (recover, &[Database, Grpc]),
        (
            "recover --unmark order,payment,inventory --yes".to_owned(),
            &[Database],
        ),
        (
            format!("archive --yes --to {folder}/old"),
            &[Owner, BothUrls],
        ),
    ];
    let mut add = |line: &str, uses: &'static [Uses]| all.push((line.to_owned(), uses));
    if is_detached {
        add("detach --undo --set-aside-sales --yes", &[Owner]);
        add(
            "outbox republish --service {service} --yes --wait 1",
            &[Database],
        );
        add(&format!("outbox requeue {id} --reason test"), &[Database]);
        add(&format!("outbox discard {id} --reason test"), &[Database]);
        add(
            "reconcile --fetch --from 26h --until 2999-01-01",
            &[Database, Grpc],
        );
        add("serve {service} --migrate only", &[Owner]);
    } else {
        add("detach --yes", &[Database, Owner, BothUrls]);
        add("detach --undo --yes", &[BothUrls]);
        add("recover --mark {service}", &[Database]);
        // With both URLs, a stopped shop gets the mark. The module `detach` continues from there.
        if is_running {
            add("recover --mark {service}", &[BothUrls]);
        }
    }
    all
}

/// The card processor's records of these payments.
async fn money(scene: &Scene, payments: &[String]) -> Vec<String> {
    let books = books(&scene.live).await;
    let accounts = payments.iter().map(|id| books.of(id.parse().unwrap()));
    accounts
        .map(|it| format!("{:?}", (&it.intents, &it.charges, &it.refunds)))
        .collect()
}

async fn try_every_url(scene: &Scene, is_detached: bool, is_running: bool) {
    let payments = "SELECT payment_id::text FROM payments";
    let payments = select(&scene.live, Service::Payment, payments).await;
    let (rows, paid) = (
        contents(&scene.live, MOVING).await,
        money(scene, &payments).await,
    );
    let mut runs = 0;
    for (line, uses) in commands(scene, is_detached, is_running) {
        // The order service is last, because a recovery of lost orders succeeds without it.
        let services = || Service::participants().chain([Service::Order]);
        for (used, service) in uses
            .iter()
            .flat_map(|it| services().map(move |of| (it, of)))
        {
            let line = line.replace("{service}", service.facts().name);
            let wrong = scene.live_values(&used.variables(service));
            let (exit, output) = scene.run(&line, &wrong).await;
            assert!(exit <= 5 && exit != 2, "{line}: {output}");
            // `reconcile` only reads its database.
            if !matches!(used, Uses::Grpc) && !line.starts_with("reconcile") {
                let name = format!("/{}", scene.live.stack.databases()[service].name);
                assert!(
                    output.contains(&name) && !output.contains("postgres://"),
                    "{line}: {output}"
                );
            }
            let now = contents(&scene.live, MOVING).await;
            // A running shop may still be consuming the events of its last order.
            let is_consumed =
                |row: &&String| is_running && row.starts_with("order: inbox_messages");
            let added = now.difference(&rows).filter(|row| !is_consumed(row));
            let changed: Vec<_> = rows.difference(&now).chain(added).collect();
            assert!(changed.is_empty(), "{line} with {wrong:?}: {changed:#?}");
            assert_eq!(money(scene, &payments).await, paid, "{line} with {wrong:?}");
            runs += 1;
        }
    }
    print_line(&format!(
        "detached: {is_detached}, live shop running: {is_running}: {runs} runs kept {} rows and the records of {} payments",
        rows.len(),
        paid.len()
    ));
}

#[test]
#[ignore = "slow: make test-all"]
fn live_url_loses_no_row_and_moves_no_money() {
    fixture::run(Box::pin(async {
        let mut scene = Scene::start("wrong-urls").await;
        // Two orders can be archived, and to the copy the third looks lost.
        grow_old(&scene.live).await;
        scene.copy(&Service::ALL).await;
        start(&mut scene.live).await;
        sell(&scene.live, VISA).await;
        try_every_url(&scene, false, true).await;
        stop(&mut scene.live).await;
        try_every_url(&scene, false, false).await;

        scene.copy(&Service::ALL).await;
        scene.ends("detach --yes", &[], 0, "3 orders").await;
        start(&mut scene.staging).await;
        sell(&scene.staging, VISA).await;
        for is_running in [false, true] {
            if is_running {
                start(&mut scene.live).await;
            }
            // A rehearsal, so that `recover` has something to refund.
            back_up(&scene.staging, &[Service::Order]).await;
            sell(&scene.staging, VISA).await;
            restore(&mut scene.staging, &[Service::Order]).await;
            try_every_url(&scene, true, is_running).await;
        }
        scene.remove().await;
    }));
}

#[test]
fn no_default_address_is_used_beside_one_that_was_set() {
    fixture::run(async {
        let closed = format!("127.0.0.1:{}", tercet_testbed::local::free_port());
        let url = format!("postgres://ann:sesame@{closed}/shop");
        let all = Service::ALL
            .map(|it| format!("--{it}-database {url}"))
            .join(" ");
        let one_service = recover_line(&format!("--dry-run {all} --order-url http://{closed}"));
        let discard = format!("outbox discard {} --reason x", Uuid::now_v7());
        // None is confirmed, so a failure of this test changes no shop on this machine.
        for (line, exit, words) in [
            ("detach --topic-prefix x", 2, "ORDER_MIGRATE_URL is not set"),
            ("archive --dry-run", 2, "ORDER_MIGRATE_URL is not set"),
            ("outbox republish", 2, "ORDER_DATABASE_URL is not set"),
            (
                &recover_line("--dry-run"),
                2,
                "ORDER_DATABASE_URL is not set",
            ),
            (&one_service, 2, "TERCET_PAYMENT_URL is not set"),
            (&discard, 5, "ORDER_DATABASE_URL is not set"),
            // These need only one database.
            (&discard, 5, "/shop (PAYMENT_DATABASE_URL)"),
            (
                "outbox republish --service payment",
                5,
                "/shop (PAYMENT_DATABASE_URL)",
            ),
            (
                "recover --mark payment",
                5,
                "cannot open the payment database",
            ),
            (
                &format!("inbox redrive 1 --reason x --database-url {url}"),
                5,
                "/shop (--database-url)",
            ),
        ] {
            let mut command = Command::new(program("tercet"));
            command.env_clear().env("PAYMENT_DATABASE_URL", &url);
            let output = command.args(line.split(' ')).output().await.unwrap();
            let text = String::from_utf8(output.stderr).unwrap();
            assert_eq!(output.status.code(), Some(exit), "{line}: {text}");
            assert!(
                text.contains(words) && !text.contains("sesame"),
                "{line}: {text}"
            );
        }
    });
}
