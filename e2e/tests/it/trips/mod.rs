//! examples/trips, built outside the workspace: two replicas under `kill -9`, and then both splits of its guide. The
//! airline's records and the application's rows are the judge.

pub(crate) mod airline;
mod clients;
mod project;

use std::{
    collections::HashMap, fs, net::SocketAddr, ops::Range, path::PathBuf, process::Command,
    time::Instant,
};

use serde_json::json;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection, Row as _, postgres::PgRow};
use tercet_testbed::{
    eventually, kafka,
    local::{LocalPostgres, PostgresOptions, free_port},
    process::{Process, ProcessOptions, Ready},
};
use uuid::Uuid;

use crate::{
    console::http,
    fixture::{self, FINISHES_WITHIN, SOON, print_line},
    outside_project::target,
};
use airline::{Airline, FULL};
use clients::Clients;

const TRIPS: usize = 1_000;
const KILLS: usize = 20;
/// For each of the two splits.
const MORE_TRIPS: usize = 100;
const LIVE: &str = "sagas WHERE status IN ('RUNNING', 'COMPENSATING')";
/// The third process, after the two replicas.
const DESK: usize = 2;

#[test]
#[ignore = "takes minutes: make trips"]
fn example_passes_clippy() {
    fixture::run(async {
        let project = project::copy().await;
        project.cargo("clippy", &["--", "-D", "warnings"]).await;
    });
}

#[test]
#[ignore = "takes minutes: make trips"]
fn each_trip_is_done_or_undone_once_under_kills_and_splits() {
    fixture::run(Box::pin(async {
        project::copy().await.cargo("build", &[]).await;
        let _permit = fixture::reserve_system().await;
        let mut scene = Box::pin(Scene::start()).await;
        Box::pin(scene.book_under_kills()).await;
        Box::pin(scene.judge(0..TRIPS, "trips")).await;
        assert_eq!(scene.count("trips", "outbox_events").await, 0);
        assert_eq!(scene.clients.reuse_a_key().await, 409);

        for (first, database) in [(TRIPS, "trips"), (TRIPS + MORE_TRIPS, "desk")] {
            let (clients, trips) = (scene.clients.clone(), first..first + MORE_TRIPS / 2);
            scene.airline.records().failing_step = Some("inbound");
            tokio::join!(clients.book(trips.clone()), Box::pin(scene.split(database)));
            // New sagas too, which each replica begins in its own way.
            clients.book(trips.end..first + MORE_TRIPS).await;
            Box::pin(scene.judge(first..first + MORE_TRIPS, database)).await;
            assert!(scene.count(database, "outbox_events").await > 0);
            scene.until(database, "outbox_pending", |it| it == 0).await;
        }
        fs::remove_dir_all(&scene.logs).unwrap();
    }));
}

struct Scene {
    processes: HashMap<usize, Process>,
    addresses: [SocketAddr; 3],
    clients: Clients,
    airline: Airline,
    postgres: LocalPostgres,
    topic_prefix: String,
    logs: PathBuf,
    began: Instant,
}

impl Scene {
    async fn start() -> Self {
        let addresses = [(); 3].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
        let topic_prefix = kafka::unique("trips");
        let mut scene = Self {
            processes: HashMap::new(),
            addresses,
            clients: Clients {
                http: http(),
                replicas: [addresses[0], addresses[1]],
            },
            airline: Airline::start().await,
            postgres: LocalPostgres::start(PostgresOptions::default())
                .await
                .unwrap(),
            logs: target().join("tmp").join(&topic_prefix),
            topic_prefix,
            began: Instant::now(),
        };
        fs::create_dir_all(&scene.logs).unwrap();
        print_line(&format!(
            "logs, kept after a failure: {}",
            scene.logs.display()
        ));
        scene.airline.records().timeout_ratio = 10;
        scene.query("postgres", "CREATE DATABASE trips").await;
        for replica in 0..DESK {
            scene.run(replica, "trips", "trips").await;
        }
        scene
    }

    async fn run(&mut self, number: usize, program: &str, database: &str) {
        let (address, desk) = (self.addresses[number], self.addresses[DESK]);
        let mut variables = vec![
            ("DATABASE_URL", self.url(database)),
            ("HTTP_ADDR", address.to_string()),
            ("AIRLINE_URL", self.airline.url_for(number)),
        ];
        if program != "trips" {
            variables.extend([
                ("KAFKA_BROKERS", kafka::brokers()),
                ("TOPIC_PREFIX", self.topic_prefix.clone()),
                ("DESK_URL", format!("http://{desk}")),
                ("DESK_GRPC_ADDR", desk.to_string()),
                ("DESK_DATABASE_URL", self.url(database)),
            ]);
        }
        let variables = variables
            .into_iter()
            .map(|(name, it)| (name.to_owned(), it));
        let process = Process::start(ProcessOptions {
            name: program.to_owned(),
            program: target().join("debug").join(program),
            arguments: Vec::new(),
            variables: variables.collect(),
            log: self.logs.join(format!("{program}-{number}.log")),
            ready: Ready::Tcp(address),
        });
        let mut process = process.unwrap();
        process.wait_ready(SOON).await.unwrap();
        self.processes.insert(number, process);
    }

    async fn stop(&mut self, number: usize) {
        let mut process = self.processes.remove(&number).unwrap();
        let status = process.terminate(SOON).await.unwrap();
        assert!(status.success(), "{}: {status}", process.name());
    }

    async fn book_under_kills(&mut self) {
        let (clients, size) = (self.clients.clone(), TRIPS / KILLS);
        let mut in_flight = Vec::new();
        for wave in 0..KILLS {
            {
                let mut records = self.airline.records();
                records.hold_at = records.requests + 1 + wave * 2;
            }
            let trips = wave * size..(wave + 1) * size;
            let kill = Box::pin(self.kill(wave == KILLS / 2));
            in_flight.push(tokio::join!(clients.book(trips), kill).1);
        }
        print_line(&format!("sagas in flight at each kill: {in_flight:?}"));
        // Not all: this test may stall for longer than the held call lasts.
        assert!(in_flight.iter().filter(|it| **it > 0).count() > KILLS / 2);
    }

    /// Kills the replica that waits for the airline's held answer. Returns the number of sagas in flight.
    async fn kill(&mut self, with_postgres: bool) -> i64 {
        let held = async || self.airline.records().held.take();
        let replica = eventually("a call is held", FINISHES_WITHIN, held).await;
        assert!(self.processes.values_mut().all(Process::is_running));
        self.processes
            .remove(&replica)
            .unwrap()
            .kill()
            .await
            .unwrap();
        let in_flight = self.count("trips", LIVE).await;
        if with_postgres {
            // Without a checkpoint, so it recovers as after a crash. The other replica must reconnect.
            let pid = self.postgres.pid().to_string();
            let sent = Command::new("kill").args(["-QUIT", &pid]).status();
            assert!(sent.unwrap().success());
            self.postgres.wait_for_exit().await.unwrap();
            self.postgres.resume().await.unwrap();
        }
        self.run(replica, "trips", "trips").await;
        in_flight
    }

    /// Starts the desk on this database, while sagas have done steps that they will have to undo.
    async fn split(&mut self, database: &str) {
        let to_undo = format!("{LIVE} AND step = 'inbound' AND data->>'inbound' = '{FULL}'");
        self.until("trips", &to_undo, |it| it >= 2).await;
        if database == "trips" {
            // Half of a rolling deployment: the other replica keeps its handlers until the second split.
            self.run(DESK, "desk", database).await;
            self.stop(0).await;
        } else {
            for number in 0..=DESK {
                self.stop(number).await;
            }
            self.query("postgres", "CREATE DATABASE desk TEMPLATE trips")
                .await;
            let forget = format!("TRUNCATE {0}.sagas, {0}.saga_log", fixture::SDK_SCHEMA);
            self.query(database, &forget).await;
            self.run(DESK, "desk", database).await;
            self.run(1, "trips-split", "trips").await;
        }
        self.run(0, "trips-split", "trips").await;
        let live = self.count("trips", LIVE).await;
        print_line(&format!(
            "desk started on the database {database}: {live} sagas in flight"
        ));
        self.airline.records().failing_step = None;
    }

    /// Repeats the latest requests after their sagas have finished, and checks all trips so far.
    async fn judge(&self, latest: Range<usize>, desk_database: &str) {
        let total = latest.end;
        self.until("trips", LIVE, |it| it == 0).await;
        self.clients.book(latest).await;
        assert_eq!(
            usize::try_from(self.count("trips", "sagas").await),
            Ok(total)
        );
        let events = self.by_trip("trips", "outbox_events", "kind").await;
        let expenses = self.by_trip(desk_database, "expenses", "cents").await;
        let (mut done, mut booked, mut valid) = (0, 0, 0);
        for trip in 0..total {
            let (id, shown) = (clients::id(trip), self.clients.show(trip).await);
            let (status, reason) = (&shown["status"], &shown["failure"]["reason"]);
            let flights = self.airline.flights(id);
            let found = json!([status, reason, events.get(&id), expenses.get(&id), flights]);
            assert_eq!(found, clients::expected(trip), "trip {id}");
            done += usize::from(status == "BOOKED");
            (booked, valid) = (booked + flights.0, valid + flights.1);
        }
        let (records, took) = (self.airline.records(), self.began.elapsed());
        assert!(records.timeouts > 0);
        print_line(&format!(
            "after {took:.0?}: {done} trips done, {} undone; airline: {booked} flights booked, {} of them cancelled, \
             {} requests, {} answered with 504",
            total - done,
            booked - valid,
            records.requests,
            records.timeouts
        ));
    }

    /// A column of one of the application's tables.
    async fn by_trip(&self, database: &str, table: &str, column: &str) -> HashMap<Uuid, String> {
        let values = format!("string_agg({column}::text, ' ' ORDER BY {column} DESC)");
        let sql = format!("SELECT trip_id, {values} FROM {table} GROUP BY 1");
        let rows = self.query(database, &sql).await;
        rows.iter().map(|row| (row.get(0), row.get(1))).collect()
    }

    async fn until(&self, database: &str, rows: &str, is_reached: fn(i64) -> bool) {
        let probe = async || is_reached(self.count(database, rows).await).then_some(());
        eventually(rows, 3 * FINISHES_WITHIN, probe).await;
    }

    /// Of one of the SDK's tables.
    async fn count(&self, database: &str, rows: &str) -> i64 {
        let sql = format!("SELECT count(*) FROM {}.{rows}", fixture::SDK_SCHEMA);
        self.query(database, &sql).await[0].get(0)
    }

    /// Without a pool, because a database with a connection cannot be copied.
    async fn query(&self, database: &str, sql: &str) -> Vec<PgRow> {
        let mut conn = PgConnection::connect(&self.url(database)).await.unwrap();
        let rows = sqlx::query(AssertSqlSafe(sql)).fetch_all(&mut conn).await;
        conn.close().await.unwrap();
        rows.expect(sql)
    }

    fn url(&self, database: &str) -> String {
        let (server, _) = self.postgres.url().rsplit_once('/').unwrap();
        format!("{server}/{database}")
    }
}
