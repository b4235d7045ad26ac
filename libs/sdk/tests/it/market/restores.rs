//! Sales whose database goes back to a backup. No statement is run by hand.

use std::{
    process::Command,
    sync::{Arc, Mutex},
};

use tercet_sdk::{Outside, OutsideCall, Selection};
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions, postgres_bin},
    postgres::split_password,
};

use super::*;
use crate::{library::TIMEOUT, office::retry};

const HOLD: Action<()> = Action::new("bank", "hold");
const CHARGE: Action<()> = Action::new("bank", "charge");
const COOL_OFF: Wait = Wait::named("cool-off");

struct Purchase;

impl Saga for Purchase {
    saga!(name = "purchase", data = ());
    const DEADLINE: Option<Duration> = Some(Duration::from_hours(48));

    fn steps() -> Vec<Step<Self>> {
        vec![
            HOLD.with(|()| ()).undoable(),
            COOL_OFF.within(DAY, Otherwise::Continue),
            CHARGE.with(|()| ()).pivot(),
        ]
    }
}

/// A bank's records, which no restore takes back. A repeated key has no second effect.
#[derive(Clone, Default)]
struct Bank(Arc<Mutex<Vec<(Uuid, &'static str)>>>);

impl Bank {
    fn record(&self, call: &OutsideCall, what: &'static str) {
        let mut records = self.0.lock().unwrap();
        if !records.contains(&(call.subject_id, what)) {
            records.push((call.subject_id, what));
        }
    }

    fn of(&self, id: Uuid) -> Vec<&'static str> {
        let records = self.0.lock().unwrap();
        let own = records.iter().filter(|record| record.0 == id);
        own.map(|record| record.1).collect()
    }

    fn service(&self, config: Config) -> Service {
        let step = |what| {
            async move |call: OutsideCall, ()| {
                call.state::<Self>()?.record(&call, what);
                Ok(Outcome::Done(()))
            }
        };
        let release = async |call: OutsideCall, ()| {
            call.state::<Self>()?.record(&call, "released");
            Ok(())
        };
        let (outside, hold, charge) = (Outside::new(), step("held"), step("charged"));
        Service::new(config)
            .state(self.clone())
            .handle_outside(HOLD, &outside, move |call, ()| async move {
                hold(call, ()).await
            })
            .handle_outside_undo(HOLD, &outside, release)
            .handle_outside(CHARGE, &outside, move |call, ()| async move {
                charge(call, ()).await
            })
    }

    async fn shop(&self, url: &str) -> Running {
        let service = Service::new(config("market", url));
        let service = service.local_participant("bank", |config| self.service(config));
        service
            .saga_with::<Purchase>(quick())
            .start()
            .await
            .unwrap()
    }
}

fn config(name: &'static str, url: &str) -> Config {
    let mut config = Config::new(name, url, "");
    config.always_listens = true;
    config
}

async fn purchase(sagas: &Running) -> Uuid {
    let id = Uuid::now_v7();
    sagas.start::<Purchase>(id, ()).await.unwrap();
    asleep_at(sagas, id, "cool-off").await;
    id
}

/// Returns the output of one of PostgreSQL's programs.
fn client(program: &str, url: &str, arguments: &[&str]) -> Vec<u8> {
    let (url, password) = split_password(url).unwrap();
    let mut command = Command::new(postgres_bin().unwrap().join(program));
    let output = command
        .env("PGPASSWORD", password)
        .args(["--dbname", &url])
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    output.stdout
}

pub(super) async fn backup(market: &Market) -> Market {
    let (copy, file) = (
        Market::new().await,
        format!("{}/{}", env!("CARGO_TARGET_TMPDIR"), Uuid::now_v7()),
    );
    client(
        "pg_dump",
        market.0.url(),
        &["--format=custom", "--file", &file],
    );
    client("pg_restore", copy.0.url(), &[&file]);
    std::fs::remove_file(file).unwrap();
    copy
}

async fn behind(sagas: &Running) -> Vec<Uuid> {
    let mut selection = Selection::default();
    selection.stuck_reason = Some("MAY_BE_BEHIND".into());
    let listed = sagas.list(&selection, None, 10).await.unwrap();
    listed.iter().rev().map(|saga| saga.subject_id).collect()
}

#[tokio::test]
async fn restored_sale_is_neither_withdrawn_nor_charged_until_it_has_caught_up() {
    let (bank, market) = (Bank::default(), Market::new().await);
    let sagas = bank.shop(market.0.url()).await;
    let [sold, withdrawn, open] = [
        purchase(&sagas).await,
        purchase(&sagas).await,
        purchase(&sagas).await,
    ];
    let restored = backup(&market).await;
    let withdrawal = || Outcome::refused("WITHDRAWN", "");
    done(&sagas, sold, COOL_OFF).await;
    sagas
        .decide_step(withdrawn, COOL_OFF, withdrawal())
        .await
        .unwrap();
    until_status(&sagas, sold, "COMPLETED").await;
    until_status(&sagas, withdrawn, "COMPENSATED").await;
    stop([sagas]).await;

    let sagas = bank.shop(restored.0.url()).await;
    assert_eq!(behind(&sagas).await, [sold, withdrawn, open]);
    let refused = sagas
        .decide_step(sold, COOL_OFF, withdrawal())
        .await
        .unwrap_err();
    let cancelled = sagas
        .cancel(sold, Failure::new("LATE", ""))
        .await
        .unwrap_err();
    assert_eq!(
        [refused.kind(), cancelled.kind()],
        [ErrorKind::Unavailable; 2]
    );

    // All are beyond their wait's limit, and two also beyond their deadline.
    let age = "UPDATE sagas SET step_since = now() - interval '25 hours', next_action_at = now(),
                      started_at = now() - CASE subject_id WHEN $1 THEN interval '25 hours' ELSE '3 days' END";
    sqlx::query(age)
        .bind(sold)
        .execute(sagas.db())
        .await
        .unwrap();
    for id in [sold, withdrawn, open] {
        until(&sagas, id, "it stays at its limit", |saga| {
            saga.waiting_reason.as_deref() == Some("MAY_BE_BEHIND")
        })
        .await;
    }
    assert_eq!(done(&sagas, sold, COOL_OFF).await, Decided::Applied);
    retry(&sagas, sagas.saga(open).await.unwrap().saga_id).await;
    for id in [sold, open] {
        until_status(&sagas, id, "COMPLETED").await;
        assert_eq!(bank.of(id), ["held", "charged"]);
    }
    assert_eq!(behind(&sagas).await, [withdrawn]);
    assert_eq!(bank.of(withdrawn), ["held", "released"]);

    let new = purchase(&sagas).await;
    assert!(sagas.cancel(new, Failure::new("LATE", "")).await.unwrap());
    stop([sagas]).await;
}

#[tokio::test]
async fn restored_sale_is_not_charged_after_its_deadline_without_an_operator() {
    for is_split in [false, true] {
        let (bank, market) = (Bank::default(), Market::new().await);
        let sagas = bank.shop(market.0.url()).await;
        let id = purchase(&sagas).await;
        stop([sagas]).await;
        // The backup has it at its pivot. It was undone at its deadline, in the lost time.
        let at_pivot = "UPDATE tercet_sdk.sagas SET step = 'charge', command_id = id || ':charge:forward', wait = 'SENT',
                               waiting_reason = NULL, started_at = now() - interval '3 days'";
        sqlx::query(at_pivot)
            .execute(market.0.pool())
            .await
            .unwrap();
        let (restored, mut services) = (backup(&market).await, Vec::new());
        let url = restored.0.url();
        let sagas = if is_split {
            services.push(bank.service(config("bank", url)).start().await.unwrap());
            let service =
                Service::new(config("market", url)).participant("bank", services[0].url());
            service
                .saga_with::<Purchase>(quick())
                .start()
                .await
                .unwrap()
        } else {
            bank.shop(url).await
        };
        let version = sagas.saga(id).await.unwrap().version;
        let asked = until(&sagas, id, "it has asked often, or ended", |saga| {
            saga.version > version + 6 || saga.status() != Status::Running
        });
        let saga = asked.await;
        assert_eq!(
            (bank.of(id), saga.stuck_reason.as_deref()),
            (vec!["held"], Some("MAY_BE_BEHIND"))
        );

        let release = sqlx::query("SELECT tercet_release_restored()");
        release.execute(sagas.db()).await.unwrap();
        until_status(&sagas, id, "COMPLETED").await;
        assert_eq!(bank.of(id), ["held", "charged"]);
        stop([sagas]).await;
        for service in services {
            stop([service]).await;
        }
    }
}

#[tokio::test]
async fn restored_sale_that_was_charged_in_time_finishes_after_its_deadline() {
    let (bank, market) = (Bank::default(), Market::new().await);
    let sagas = bank.shop(market.0.url()).await;
    let id = purchase(&sagas).await;
    expire(&sagas, id).await;
    until_status(&sagas, id, "COMPLETED").await;
    stop([sagas]).await;
    // The backup has the charge's reply, and its saga has not got it yet.
    let at_pivot = "UPDATE tercet_sdk.sagas SET status = 'RUNNING', step = 'charge', command_id = id || ':charge:forward',
                           wait = 'SENT', next_action_at = now(), started_at = now() - interval '3 days'";
    let rewind = sqlx::query(at_pivot).execute(market.0.pool());
    rewind.await.unwrap();
    let restored = backup(&market).await;
    let sagas = bank.shop(restored.0.url()).await;
    until_status(&sagas, id, "COMPLETED").await;
    stop([sagas]).await;
    assert_eq!(bank.of(id), ["held", "charged"]);
}

#[tokio::test]
async fn participant_that_has_lost_its_rows_still_undoes_its_call() {
    let (bank, [market, own]) = (Bank::default(), [Market::new().await, Market::new().await]);
    let start = async |database: &Market| {
        let participant = bank
            .service(config("bank", database.0.url()))
            .start()
            .await
            .unwrap();
        let service =
            Service::new(config("market", market.0.url())).participant("bank", participant.url());
        [
            service
                .saga_with::<Purchase>(quick())
                .start()
                .await
                .unwrap(),
            participant,
        ]
    };
    let services = start(&own).await;
    let restored = backup(&own).await;
    let id = purchase(&services[0]).await;
    stop(services).await;

    let services = start(&restored).await;
    assert!(
        services[0]
            .cancel(id, Failure::new("LATE", ""))
            .await
            .unwrap()
    );
    until_status(&services[0], id, "COMPENSATED").await;
    assert_eq!(bank.of(id), ["held", "released"]);
    stop(services).await;
}

const ASK: Action<()> = Action::new("office", "ask");

struct Application;

impl Saga for Application {
    saga!(name = "application", data = ());

    fn steps() -> Vec<Step<Self>> {
        vec![ASK.with(|()| ()).undoable().may_wait(DAY)]
    }
}

#[tokio::test]
async fn saga_has_caught_up_once_a_participant_with_all_its_rows_still_waits() {
    async fn ask(_: Call<'_>, (): ()) -> Result<Outcome> {
        Ok(Outcome::waiting("APPROVAL"))
    }
    let start = async |market: &Market, own: &Market| {
        let office = Service::new(config("office", own.0.url())).handle(ASK, ask);
        let office = office.start().await.unwrap();
        let service =
            Service::new(config("market", market.0.url())).participant("office", office.url());
        [
            service
                .saga_with::<Application>(quick())
                .start()
                .await
                .unwrap(),
            office,
        ]
    };
    let (market, own, id) = (Market::new().await, Market::new().await, Uuid::now_v7());
    let services = start(&market, &own).await;
    services[0].start::<Application>(id, ()).await.unwrap();
    until(&services[0], id, "it waits", |saga| {
        saga.waiting_reason.as_deref() == Some("APPROVAL")
    })
    .await;
    stop(services).await;

    let restored = [
        backup(&market).await,
        backup(&market).await,
        backup(&own).await,
    ];
    for (market, own, expected) in [
        (&restored[0], &own, vec![]),
        (&restored[1], &restored[2], vec![id]),
    ] {
        let services = start(market, own).await;
        // The start has marked the saga, and that has removed its ack.
        eventually("it has an answer", TIMEOUT, async || {
            let answered = sqlx::query("SELECT FROM sagas WHERE wait IN ('ACKED', 'ASLEEP')");
            answered.fetch_optional(services[0].db()).await.unwrap()
        })
        .await;
        assert_eq!(behind(&services[0]).await, expected);
        stop(services).await;
    }
}

#[tokio::test]
async fn running_replica_tells_a_crash_from_a_loss() {
    let (bank, market) = (Bank::default(), Market::new().await);
    let sagas = bank.shop(market.0.url()).await;
    let id = purchase(&sagas).await;
    let crash = "DELETE FROM tercet_unbroken";
    let failover = "DELETE FROM tercet_unbroken;
        UPDATE tercet_lineage SET beat_at = beat_at - interval '5 s', written_by = (txid_current() % 4294967296)::text";
    for (event, expected) in [(crash, vec![]), (failover, vec![id])] {
        sqlx::raw_sql(event).execute(sagas.db()).await.unwrap();
        eventually("it has checked", TIMEOUT, async || {
            sqlx::query("SELECT tercet_restored_at()")
                .execute(sagas.db())
                .await
                .ok()
        })
        .await;
        assert_eq!(behind(&sagas).await, expected);
    }

    let page = include_str!("../../../../../docs/operate/recovery.md");
    let statement = |words| page.lines().find(|line| line.contains(words)).unwrap();
    let run = async |words| {
        sqlx::raw_sql(statement(words))
            .execute(market.0.pool())
            .await
            .unwrap()
    };
    run("tercet_release_restored").await;
    assert!(behind(&sagas).await.is_empty());
    assert!(sagas.cancel(id, Failure::new("LATE", "")).await.unwrap());

    let later = purchase(&sagas).await;
    // Another replica, whose last beat was older, has accepted a failover first.
    let accepted = "UPDATE tercet_lineage SET gap = tstzrange(now() - interval '1 hour', now() + interval '1 s'),
                           written_by = (txid_current() % 4294967296)::text";
    sqlx::query(accepted).execute(sagas.db()).await.unwrap();
    eventually("the loss", TIMEOUT, async || {
        (behind(&sagas).await == [later]).then_some(())
    })
    .await;
    run("tercet_release_restored").await;
    run("SET written_by = NULL").await;
    eventually("the mark", TIMEOUT, async || {
        (behind(&sagas).await == [later]).then_some(())
    })
    .await;
    stop([sagas]).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn base_backup_is_noticed_and_an_upgrade_of_the_server_is_not() {
    let bank = Bank::default();
    let server = LocalPostgres::start(PostgresOptions::default())
        .await
        .unwrap();
    let url = |server: &LocalPostgres| {
        tercet_testbed::postgres::url_of(server.url(), "postgres", None).unwrap()
    };
    let sagas = bank.shop(&url(&server)).await;
    let id = purchase(&sagas).await;
    let snapshot = server.snapshot().await.unwrap();
    stop([sagas]).await;
    for (server, expected) in [
        (snapshot, vec![id]),
        (server.upgrade().await.unwrap(), vec![]),
    ] {
        let sagas = bank.shop(&url(&server)).await;
        assert_eq!(behind(&sagas).await, expected);
        stop([sagas]).await;
    }
}
