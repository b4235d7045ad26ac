//! Migrations, services and tools through a real `PgBouncer` in transaction mode.

use std::{fs, path::Path};

use futures::future::{join_all, try_join_all};
use sqlx::{Connection as _, PgConnection};
use tercet_client::call;
use tercet_contracts::{admin::v1::FindIdRequest, order::v1::order::State};
use tercet_harness::stack::{Part, StackOptions};
use tercet_order_model::Service;
use tercet_testbed::{
    eventually,
    local::{LocalPgBouncer, LocalPostgres, PostgresOptions},
};

use crate::{
    archive::scene::grow_old,
    fixture::{self, FINISHES_WITHIN, Fixture},
    layers::{code_below, root},
};

const SKU: &str = "E2E-POOLED";
const POOL_SIZE: usize = 4;
/// Each gets one refund.
const CUSTOMERS: i64 = 12;
const PARTS: [Part; 4] = [
    Part::Order(0),
    Part::Order(1),
    Part::Payment,
    Part::Inventory,
];
/// What a client has left in a session, beside the parameters that the pooler restores for each client.
const SESSION_STATE: &str = "
    SELECT name FROM pg_settings WHERE source = 'session' AND lower(name) NOT IN
           ('application_name', 'client_encoding', 'datestyle', 'standard_conforming_strings', 'timezone')
     UNION SELECT 'LISTEN' FROM pg_listening_channels()
     UNION SELECT 'advisory lock' FROM pg_locks WHERE locktype = 'advisory'";

/// With the settings of docs/operate/connect.md. Round robin sends consecutive transactions to different sessions.
async fn start_pooler(server: &LocalPostgres, more: &str) -> LocalPgBouncer {
    let page = include_str!("../../../../docs/operate/connect.md");
    let (_, documented) = page.split_once("[pgbouncer]\n").unwrap();
    let (documented, _) = documented.split_once("```").unwrap();
    let settings =
        format!("{documented}default_pool_size = {POOL_SIZE}\nserver_round_robin = 1\n{more}");
    let roles = Service::ALL.map(|it| [format!("{it}_owner"), format!("{it}_service")]);
    LocalPgBouncer::start(server.url(), roles.as_flattened(), &settings)
        .await
        .unwrap()
}

/// Both URLs of each service of a stack.
fn variables(pooler: &LocalPgBouncer, stack: &str) -> Vec<(String, String)> {
    let of = |service: Service| {
        let database = format!("{stack}_{service}").replace('-', "_");
        [("DATABASE_URL", "service"), ("MIGRATE_URL", "owner")].map(|(name, role)| {
            let url = format!(
                "postgres://{service}_{role}:{service}_{role}@{}/{database}",
                pooler.address()
            );
            (service.variable(name), url)
        })
    };
    Service::ALL.into_iter().flat_map(of).collect()
}

#[test]
#[ignore = "needs pgbouncer: make test-all"]
fn orders_and_tools_work_through_pgbouncer_in_transaction_mode() {
    orders_and_tools_work_with("");
}

#[test]
#[ignore = "needs pgbouncer: make test-all"]
fn orders_and_tools_work_if_pgbouncer_drops_startup_options() {
    orders_and_tools_work_with("ignore_startup_parameters = options");
}

fn orders_and_tools_work_with(settings: &'static str) {
    fixture::run(async {
        let server = LocalPostgres::start(PostgresOptions::default()).await;
        let server = server.unwrap();
        let pooler = start_pooler(&server, settings).await;
        let mut fixture = Fixture::start("pgbouncer", |mut options: StackOptions| {
            server.url().clone_into(&mut options.postgres_url);
            let variables = variables(&pooler, &options.name);
            options.extra = PARTS.map(|part| (part, variables.clone())).into();
            let options = options.with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "300");
            options.with_order_instances(2)
        })
        .await;
        let variables = variables(&pooler, &fixture.stack.options().name);
        let tool = async |line: &str| {
            let (exit, output) = fixture.tercet(line, &variables).await;
            assert_eq!(exit, 0, "tercet {line}: {output}");
            output
        };
        fixture.api.offer(SKU, 1_000).await;

        let customers = join_all((0..CUSTOMERS).map(|_| order_and_cancel(&fixture)));
        tokio::join!(customers, operate(&fixture, &tool));
        refunds_are_checked(&fixture).await;
        grow_old(&fixture).await;
        let folder = fixture.stack.directory().to_owned();
        let report = format!("{}/sim/settlement", fixture.stack.url(Part::Gateway));
        let report = reqwest::get(report).await.unwrap().text().await.unwrap();
        fs::write(folder.join("report"), report).unwrap();
        let folder = folder.display();
        tool(&format!("reconcile --report {folder}/report")).await;
        let archived = tool(&format!("archive --yes --to {folder}/archive")).await;
        assert!(archived.contains("archived 49 orders"), "{archived}");
        tool("audit").await;

        for part in PARTS {
            fixture.stack.terminate(part).await.unwrap();
            let words = [r#""level":"ERROR""#, "error returned from database"];
            assert_no_error(&fixture.stack.log(part), &words);
        }
        for (_, url) in &variables {
            assert_no_session_state(url).await;
        }
        assert_no_error(pooler.log(), &[" ERROR ", " WARNING "]);
        let data = sqlx::query_scalar::<_, String>("SHOW data_directory");
        let data = data.fetch_one(&fixture.pools.order).await.unwrap();
        let log = Path::new(&data).with_file_name("server.log");
        assert_no_error(&log, &["ERROR:", "WARNING:"]);
        fixture.remove().await;
    });
}

#[test]
#[ignore = "needs pgbouncer: make test-all"]
fn service_in_a_shared_session_is_neither_marked_nor_detached() {
    fixture::run(async {
        let server = LocalPostgres::start(PostgresOptions::default())
            .await
            .unwrap();
        let pooler = start_pooler(&server, "default_pool_size = 1").await;
        let fixture = Fixture::start("one-session", |mut options: StackOptions| {
            server.url().clone_into(&mut options.postgres_url);
            let variables = variables(&pooler, &options.name);
            options.extra = PARTS.map(|part| (part, variables.clone())).into();
            options
        })
        .await;
        let variables = variables(&pooler, &fixture.stack.options().name);
        let (exit, output) = fixture.tercet("recover --mark inventory", &variables).await;
        assert!(exit == 4 && output.contains("is in use by"), "{output}");

        for service in Service::ALL {
            let mark = format!("recover --mark {service} --while-running");
            assert_eq!(fixture.tercet(&mark, &variables).await.0, 0);
        }
        let (exit, output) = fixture
            .tercet("detach --yes --topic-prefix copy", &variables)
            .await;
        assert!(exit == 4 && output.contains("is in use by"), "{output}");
        fixture.remove().await;
    });
}

async fn order_and_cancel(fixture: &Fixture) {
    let ended = async |card| {
        let order = fixture.api.place(card, &[(SKU, 1)]).await;
        fixture.api.ended(&order.order_id).await
    };
    let declined = ended("pm_card_chargeDeclined").await;
    assert_eq!(declined.state(), State::Cancelled);
    for is_cancelled in [false, true, false] {
        let order = ended("pm_card_visa").await;
        assert_eq!(order.state(), State::Confirmed);
        if is_cancelled {
            fixture.api.cancel(&order.order_id).await.unwrap();
        }
    }
}

/// The card processor has an event for each refund. One that arrives after its payment was archived is an error.
async fn refunds_are_checked(fixture: &Fixture) {
    let checked = "SELECT count(*) FROM processor_events WHERE next_attempt_at IS NULL";
    eventually("each refund is checked", FINISHES_WITHIN, async || {
        let checked = sqlx::query_scalar::<_, i64>(checked).fetch_one(&fixture.pools.payment);
        (checked.await.unwrap() == CUSTOMERS).then_some(())
    })
    .await;
}

/// The commands that read a database, and the calls whose queries are planned for their values.
async fn operate(fixture: &Fixture, tool: &impl AsyncFn(&str) -> String) {
    let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
    let order = fixture.api.ended(&order.order_id).await;
    for _ in 0..2 {
        let why = tool(&format!("why {}", order.payment_id)).await;
        assert!(why.contains("COMMITTED"), "{why}");
        for line in [
            "saga list",
            "bulk retry --stuck --dry-run",
            "payment list",
            "payment disputes",
            "audit-log",
            "outbox list",
            "doctor --for running",
        ] {
            tool(line).await;
        }
        let id = order.payment_id.clone();
        let found = call!(fixture.payment_service, admin.find_id, FindIdRequest { id });
        assert_eq!(found.await.unwrap().kind, "PAYMENT");
    }
}

fn assert_no_error(log: &Path, words: &[&str]) {
    // A batch and the database check wait for a lock only briefly, and the saga engine signals a conflict so.
    const INTENDED: [&str; 3] = [
        "due to lock timeout",
        "division by zero",
        "unsupported startup parameter in options",
    ];
    let text = fs::read_to_string(log).unwrap();
    let has_any = |line: &str, words: &[&str]| words.iter().any(|it| line.contains(it));
    let errors = (text.lines()).filter(|it| has_any(it, words) && !has_any(it, &INTENDED));
    assert_eq!(errors.collect::<Vec<_>>(), [""; 0], "{}", log.display());
}

/// As many open transactions as the pool has sessions reach each of them.
async fn assert_no_session_state(url: &str) {
    let clients =
        try_join_all((0..POOL_SIZE).map(|_| tercet_connect::postgres::connect(url))).await;
    let mut clients = clients.unwrap();
    let transactions = try_join_all(clients.iter_mut().map(PgConnection::begin)).await;
    for mut transaction in transactions.unwrap() {
        let state = sqlx::query_scalar::<_, String>(SESSION_STATE);
        let state = state.fetch_all(&mut *transaction).await.unwrap();
        assert_eq!(state, [""; 0], "{url}");
        transaction.rollback().await.unwrap();
    }
}

/// These files have a transaction around theirs. Elsewhere, use `tercet_statements::fetch_unprepared`.
#[test]
fn unnamed_statements_run_only_inside_transactions() {
    let sources = ["libs", "services", "tools"].map(|it| code_below(&root().join(it)));
    let users = (sources.iter().flatten()).filter(|(_, code)| code.contains(".persistent("));
    let mut users: Vec<_> = users.map(|(path, _)| path.file_name().unwrap()).collect();
    users.sort_unstable();
    assert_eq!(users, ["lookup.rs", "sequences.rs", "unprepared.rs"]);
}
