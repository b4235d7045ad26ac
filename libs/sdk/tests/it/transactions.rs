//! A handler's transaction is its own. Each saga's data is the SQL that its handler runs.

use std::time::Duration;

use futures::future::join_all;
use sqlx::AssertSqlSafe;
use tercet_sdk::{
    Action, Call, Config, Failure, Outcome, Result, Running, Saga, Service, Step, Timing, Uuid,
    testing::Faults,
};
use tercet_testbed::{
    eventually, kafka,
    local::LocalPgBouncer,
    postgres::{TestDatabase, create_roles, server_url},
};

use crate::office::statement;
use crate::office::undo_named;
use crate::{
    hotel::stop,
    library::TIMEOUT,
    office::{office, quick, report, saga, until, until_status},
};

const TABLES: &str = "
    CREATE TABLE loans (id uuid PRIMARY KEY, tenant text DEFAULT current_setting('app.tenant', true), state text);
    CREATE TABLE seen (xid xid8 DEFAULT pg_current_xact_id(), id uuid, tenant text DEFAULT current_setting('app.tenant', true),
        settings text DEFAULT concat_ws(' ', current_setting('transaction_isolation'), current_setting('enable_seqscan'),
                                        current_setting('plan_cache_mode'), current_setting('lock_timeout'), current_setting('role')));
    CREATE FUNCTION audit() RETURNS trigger AS $$ BEGIN INSERT INTO seen (id) VALUES (NEW.id); RETURN NULL; END $$ LANGUAGE plpgsql;
    CREATE CONSTRAINT TRIGGER audit AFTER INSERT ON loans INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION audit();
    ALTER TABLE loans ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON loans USING (tenant = current_setting('app.tenant'));
    GRANT USAGE ON SCHEMA public TO PUBLIC; GRANT ALL ON loans, seen TO PUBLIC";
const AS_TENANT: &str = "SELECT set_config('app.tenant', :id, true); SET LOCAL ROLE order_service; INSERT INTO loans VALUES (:id)";
const SEE: &str = "INSERT INTO seen (id) VALUES ($1)";
/// The handler refuses after this statement has failed.
const REFUSE: &str = "SELECT 0 / 0";
const BLOCK: &str = "SELECT pg_advisory_xact_lock_shared(1)";

saga!(Plain, version 1, Step::pivot("run", |it: &String| office("run", it)));
saga!(Loan, version 2,
    Step::pivot("run", |it: &String| office("run", it)),
    Step::retriable_local("confirm", |_| statement("UPDATE loans SET state = 'PAID' WHERE id = $1")),
);
saga!(Framed, version 3,
    Step::compensatable_local("open", |_| statement(SEE)).undo_local(|_| statement(SEE)),
    Step::compensatable("run", |it: &String| office("run", it)).nothing_to_undo(),
    Step::retriable_local("close", |_| statement(SEE)),
);
saga!(Other, version 4,
    Step::compensatable("run", |it: &String| office("other", it)).undo(|_| office("undo", "INSERT INTO seen DEFAULT VALUES")),
);

async fn run(call: Call<'_>, sql: String) -> Result<Outcome> {
    let refuses = sql == REFUSE;
    match undo(call, sql).await {
        Err(error) if refuses => Ok(Outcome::refused("FAILED", error.to_string())),
        ran => ran.map(|()| Outcome::Done(())),
    }
}

async fn undo(call: Call<'_>, sql: String) -> Result {
    let sql = sql.replace(":id", &format!("'{}'", call.subject_id));
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(call.db).await?;
    Ok(())
}

fn handlers(config: Config) -> Service {
    Service::new(config)
        .migration(TABLES)
        .handle(Action::new("office", "other"), run)
        .handle_undo(undo_named("office", "undo"), undo)
        .handle(Action::new("office", "run"), run)
}

fn sagas(config: Config, timing: &Timing) -> Service {
    let service = Service::new(config)
        .saga_with::<Plain>(timing.clone())
        .saga_with::<Loan>(timing.clone());
    service
        .saga_with::<Framed>(timing.clone())
        .saga_with::<Other>(timing.clone())
}

/// So a saga that completes has not had a single error.
fn no_errors() -> Timing {
    Timing {
        attempts_max: Some(1),
        ..Timing::default()
    }
}

struct Bank(TestDatabase);

impl Bank {
    async fn new(isolation: &str) -> Self {
        create_roles(&server_url()).await.unwrap();
        let bank = Self(TestDatabase::from_sql("empty", &[]).await);
        let options = bank.0.pool().connect_options();
        let name = options.get_database().unwrap();
        bank.run(&format!(
            "ALTER DATABASE {name} SET default_transaction_isolation = '{isolation}'"
        ))
        .await;
        bank
    }

    async fn desk(&self, timing: Timing, change: impl FnOnce(&mut Config)) -> Running {
        let mut config = Config::new("desk", self.0.url(), "");
        change(&mut config);
        sagas(config, &timing)
            .local_participant("office", handlers)
            .start()
            .await
            .unwrap()
    }

    async fn split(&self) -> [Running; 2] {
        let mut config = Config::new("desk", self.0.url(), &kafka::brokers());
        config.topic_prefix = kafka::unique("bank");
        let desk = sagas(config.clone(), &no_errors());
        config.name = "office";
        let office = handlers(config).start().await.unwrap();
        [
            desk.participant("office", office.url())
                .start()
                .await
                .unwrap(),
            office,
        ]
    }

    async fn run(&self, sql: &str) {
        sqlx::raw_sql(AssertSqlSafe(sql))
            .execute(self.0.pool())
            .await
            .unwrap();
    }

    async fn count(&self, rows: &str) -> i64 {
        sqlx::query_scalar(AssertSqlSafe(format!("SELECT count(*) FROM {rows}")))
            .fetch_one(self.0.pool())
            .await
            .unwrap()
    }

    /// Makes [`BLOCK`] wait.
    async fn lock(&self) -> sqlx::PgTransaction<'static> {
        self.0
            .pool()
            .begin_with("BEGIN; SELECT pg_advisory_xact_lock(1)")
            .await
            .unwrap()
    }

    async fn until_waiting(&self, event: &str, sessions: i64) {
        let rows = format!(
            "pg_stat_activity WHERE datname = current_database() AND wait_event = '{event}'"
        );
        eventually(event, TIMEOUT, async || {
            (self.count(&rows).await >= sessions).then_some(())
        })
        .await;
    }
}

async fn start<S: Saga<Data = String>>(desk: &Running, sagas: usize, sql: &str) -> Vec<Uuid> {
    join_all((0..sagas).map(async |_| {
        desk.start::<S>(Uuid::now_v7(), sql.to_owned())
            .await
            .unwrap()
    }))
    .await
}

async fn end(desk: &Running, sagas: Vec<Uuid>, status: &str) {
    for id in sagas {
        let report = report(desk, id).await;
        assert_eq!(report.saga.status, status, "{report:?}");
    }
}

async fn complete<S: Saga<Data = String>>(desk: &Running, sagas: usize, sql: &str) {
    end(desk, start::<S>(desk, sagas, sql).await, "COMPLETED").await;
}

#[tokio::test]
async fn local_step_and_deferred_trigger_have_the_tenant_of_their_handler() {
    for isolation in ["read committed", "serializable"] {
        let bank = Bank::new(isolation).await;
        let desk = bank.desk(no_errors(), |_| ()).await;
        tokio::join!(
            complete::<Loan>(&desk, 20, AS_TENANT),
            complete::<Plain>(&desk, 10, AS_TENANT)
        );
        assert_eq!(bank.count("loans WHERE state = 'PAID'").await, 20);
        let own = format!(
            "seen WHERE tenant = id::text AND settings = '{isolation} on auto 0 order_service'"
        );
        assert_eq!(bank.count(&own).await, 30);
        stop([desk]).await;
    }
}

#[tokio::test]
async fn serialization_failures_are_retried_and_keep_a_credit_line() {
    let bank = Bank::new("serializable").await;
    let desk = bank.desk(no_errors(), |_| ()).await;
    complete::<Plain>(
        &desk,
        20,
        "INSERT INTO loans SELECT :id FROM loans HAVING count(*) < 3; SELECT pg_sleep(0.05)",
    )
    .await;
    assert_eq!(bank.count("loans").await, 3);
    let level = sqlx::query_scalar::<_, String>("SHOW transaction_isolation");
    assert_eq!(level.fetch_one(desk.db()).await.unwrap(), "serializable");
    stop([desk]).await;
}

#[tokio::test]
async fn local_undo_after_a_failed_statement_keeps_the_isolation_level() {
    let bank = Bank::new("serializable").await;
    let desk = bank.desk(no_errors(), |_| ()).await;
    end(
        &desk,
        start::<Framed>(&desk, 1, REFUSE).await,
        "COMPENSATED",
    )
    .await;
    assert_eq!(
        bank.count("seen WHERE settings LIKE 'serializable %'")
            .await,
        2
    );
    stop([desk]).await;
}

#[tokio::test]
async fn handler_may_make_its_transaction_read_only() {
    let bank = Bank::new("read committed").await;
    let desk = bank.desk(no_errors(), |_| ()).await;
    // Alone, a saga moves in its handler's commit, and among others after it.
    for sagas in [1, 20] {
        complete::<Plain>(&desk, sagas, "SET TRANSACTION READ ONLY").await;
    }
    assert_eq!(
        bank.count("tercet_sdk.saga_log WHERE entry = 'STEP_ERROR'")
            .await,
        0
    );
    stop([desk]).await;
}

#[tokio::test]
async fn deadlock_is_retried_without_an_error() {
    let bank = Bank::new("read committed").await;
    let (desk, lock) = (bank.desk(no_errors(), |_| ()).await, bank.lock().await);
    let mut sagas = Vec::new();
    for (first, second) in [(2, 3), (3, 2)] {
        let sql = format!(
            "SELECT pg_advisory_xact_lock({first}); {BLOCK}; SELECT pg_advisory_xact_lock({second})"
        );
        sagas.extend(start::<Plain>(&desk, 1, &sql).await);
    }
    bank.until_waiting("advisory", 2).await;
    drop(lock);
    end(&desk, sagas, "COMPLETED").await;
    stop([desk]).await;
}

async fn assert_nothing_outlasts_a_handler(bank: &Bank, url: &str) {
    const MESS: &str = "INSERT INTO seen DEFAULT VALUES; CREATE TEMP TABLE scratch (); SELECT pg_advisory_lock(7);
        SET app.tenant = 'a'; SET lock_timeout = 1234; SET search_path = public; SET ROLE order_service";
    let desk = bank
        .desk(no_errors(), |it| {
            (it.pool_size, it.database_url) = (2, url.into());
        })
        .await;
    complete::<Plain>(&desk, 4, MESS).await;
    complete::<Loan>(&desk, 4, MESS).await;
    report(
        &desk,
        start::<Plain>(&desk, 1, &format!("{MESS}; SELECT 1 / 0")).await[0],
    )
    .await;
    assert_eq!(
        bank.count(
            "seen WHERE coalesce(tenant, '') = '' AND settings = 'read committed on auto 0 none'"
        )
        .await,
        8
    );
    let locks = "pg_locks JOIN pg_database ON oid = database WHERE objid = 7 AND datname = current_database()";
    eventually("no lock is left", TIMEOUT, async || {
        (bank.count(locks).await == 0).then_some(())
    })
    .await;
    stop([desk]).await;
}

#[tokio::test]
async fn session_state_of_a_handler_reaches_no_other_saga() {
    let bank = Bank::new("read committed").await;
    assert_nothing_outlasts_a_handler(&bank, bank.0.url()).await;
}

#[tokio::test]
#[ignore = "needs pgbouncer: make test-all"]
async fn session_state_reaches_no_other_saga_behind_a_pooler() {
    let bank = Bank::new("read committed").await;
    let pooler = LocalPgBouncer::start(bank.0.url(), &[], "pool_mode = transaction")
        .await
        .unwrap();
    assert_nothing_outlasts_a_handler(&bank, &pooler.url(bank.0.url())).await;
}

#[tokio::test]
async fn sagas_that_wait_for_a_lock_stop_no_other_with_their_handler() {
    let bank = Bank::new("read committed").await;
    let [remote, office] = bank.split().await;
    for desk in [remote, bank.desk(no_errors(), |_| ()).await] {
        let lock = bank.lock().await;
        let blocked = start::<Plain>(&desk, 15, BLOCK).await;
        for id in &blocked {
            until(&desk, *id, "it is in progress", |it| {
                it.waiting_reason.is_some()
            })
            .await;
        }
        complete::<Plain>(&desk, 3, "SELECT").await;
        drop(lock);
        end(&desk, blocked, "COMPLETED").await;
        stop([desk]).await;
    }
    stop([office]).await;
}

#[tokio::test]
async fn slow_handler_leaves_connections_to_the_others() {
    let bank = Bank::new("read committed").await;
    let desk = bank.desk(no_errors(), |_| ()).await;
    let sql =
        "DO $$ BEGIN WHILE NOT EXISTS (TABLE seen) LOOP PERFORM pg_sleep(0.1); END LOOP; END $$";
    let slow = start::<Plain>(&desk, 20, sql).await;
    bank.until_waiting("PgSleep", 5).await;
    complete::<Other>(&desk, 1, "INSERT INTO seen DEFAULT VALUES").await;
    end(&desk, slow, "COMPLETED").await;
    stop([desk]).await;
}

#[tokio::test]
async fn limits_of_a_handler_and_its_statements_can_be_set() {
    for (handler, statement, says) in [(1, 0, "no answer within 1s"), (0, 1, "statement timeout")] {
        let bank = Bank::new("read committed").await;
        let limits = (
            Duration::from_secs(handler),
            Some(Duration::from_secs(statement)),
        );
        let desk = bank
            .desk(no_errors(), |it| {
                (it.handler_timeout, it.statement_timeout) = limits;
            })
            .await;
        let report = report(
            &desk,
            start::<Other>(&desk, 1, "SELECT pg_sleep(25)").await[0],
        )
        .await;
        assert!(report.last_errors["run"].contains(says), "{report:?}");
        stop([desk]).await;
    }
}

#[tokio::test]
async fn local_steps_are_alone_after_a_start_an_event_an_error_a_cancel_and_a_timer() {
    let bank = Bank::new("repeatable read").await;
    let [desk, office] = bank.split().await;
    complete::<Framed>(&desk, 10, "SELECT").await;
    end(
        &desk,
        start::<Framed>(&desk, 5, "SELECT 1 / 0").await,
        "COMPENSATED",
    )
    .await;
    let lock = bank.lock().await;
    let cancelled = start::<Framed>(&desk, 1, BLOCK).await[0];
    assert!(
        desk.cancel(cancelled, Failure::new("GONE", ""))
            .await
            .unwrap()
    );
    stop([desk]).await;
    let impatient = bank
        .desk(
            Timing {
                before_pivot: Some(Duration::from_secs(1)),
                ..quick()
            },
            |_| (),
        )
        .await;
    end(
        &impatient,
        start::<Framed>(&impatient, 4, BLOCK).await,
        "COMPENSATED",
    )
    .await;
    drop(lock);

    let alone =
        "(SELECT DISTINCT xid FROM seen WHERE settings = 'repeatable read on auto 0 none') AS it";
    assert_eq!(bank.count(alone).await, 2 * 20);
    stop([office, impatient]).await;
}

#[tokio::test]
async fn handler_that_outlasts_its_sagas_timer_commits_with_one_snapshot() {
    let bank = Bank::new("repeatable read").await;
    let desk = bank.desk(quick(), |_| ()).await;
    complete::<Loan>(&desk, 1, "SELECT pg_sleep(1.5)").await;
    stop([desk]).await;
}

#[tokio::test]
async fn undo_with_one_snapshot_finds_an_attempt_that_began_after_it() {
    let bank = Bank::new("repeatable read").await;
    let (desk, lock) = (bank.desk(no_errors(), |_| ()).await, bank.lock().await);
    bank.run(
        "CREATE FUNCTION wait() RETURNS trigger SET lock_timeout = 0 LANGUAGE plpgsql
             AS $$ BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NEW; END $$;
         CREATE TRIGGER wait BEFORE INSERT ON tercet_sdk.command_guards FOR EACH ROW WHEN (NEW.undone) EXECUTE FUNCTION wait()",
    )
    .await;
    let id = start::<Other>(&desk, 1, "SELECT 1 / 0").await[0];
    bank.until_waiting("advisory", 1).await;
    bank.run(&format!(
        "INSERT INTO tercet_sdk.outside_calls VALUES ('{id}', 'run', 'FORWARD', 1)"
    ))
    .await;
    drop(lock);
    until_status(&desk, id, "COMPENSATED").await;
    assert_eq!(bank.count("seen").await, 1, "the undo's handler has run");
    stop([desk]).await;
}

#[tokio::test]
async fn fault_test_finds_a_tenant_in_shared_transactions() {
    create_roles(&server_url()).await.unwrap();
    let faults = Faults::new(&server_url())
        .local_participant("office", |it| handlers(it).sharing_transactions());
    let tested = faults.run::<Loan>(AS_TENANT.to_owned(), async |after| {
        let pending = sqlx::query("SELECT FROM loans WHERE state IS NULL")
            .fetch_optional(&after.own_db)
            .await?;
        pending.map_or(Ok(()), |_| Err("a loan is pending".into()))
    });
    let error = tested.await.unwrap_err().to_string();
    assert!(
        error.ends_with("a loan is pending\nfault: 2 sagas share their transactions"),
        "{error}"
    );
}

#[tokio::test]
async fn shutdown_does_not_wait_for_a_lock() {
    let bank = Bank::new("read committed").await;
    let (desk, lock) = (bank.desk(no_errors(), |_| ()).await, bank.lock().await);
    let sagas = start::<Plain>(&desk, 2, BLOCK).await;
    bank.until_waiting("advisory", 2).await;
    desk.stop().await.unwrap();
    drop(lock);
    let next = bank.desk(no_errors(), |_| ()).await;
    for id in sagas {
        until_status(&next, id, "COMPLETED").await;
    }
    stop([next]).await;
}

#[tokio::test]
async fn sagas_reach_a_lock_that_is_never_free() {
    let bank = Bank::new("read committed").await;
    let desk = bank.desk(no_errors(), |_| ()).await;
    let writer = async || loop {
        bank.run("SELECT pg_advisory_xact_lock(1), pg_sleep(0.3)")
            .await;
    };
    tokio::select! {
        _ = join_all((0..3).map(|_| writer())) => {}
        () = complete::<Plain>(&desk, 60, BLOCK) => {}
    }
    stop([desk]).await;
}

#[tokio::test]
async fn deferred_trigger_that_waits_for_a_lock_stops_no_other_saga() {
    let bank = Bank::new("read committed").await;
    let desk = bank.desk(no_errors(), |_| ()).await;
    let lock = bank.0.pool().begin_with("BEGIN; LOCK seen").await.unwrap();
    let blocked = start::<Plain>(&desk, 10, AS_TENANT).await;
    bank.until_waiting("relation", 5).await;
    complete::<Plain>(&desk, 1, "SELECT").await;
    drop(lock);
    end(&desk, blocked, "COMPLETED").await;
    stop([desk]).await;
}
