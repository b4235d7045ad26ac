//! The cost of a charge, alone and beside others. Measurements without a bound: they depend on the machine.

use std::{
    fs,
    time::{Duration, Instant},
};

use futures::future::join_all;
use tercet_testbed::{eventually, print_line, short_or_long};

use super::fixture::{Fixture, Saga, WITHIN};
use crate::app::App;

const CALLERS: [u32; 5] = [1, 4, 8, 32, 128];
/// The unit of CPU times in /proc on Linux.
const MS_PER_TICK: f64 = 10.0;

/// The cost of one item.
struct Cost {
    wall_ms: f64,
    postgres_ms: f64,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
#[ignore = "a benchmark: make bench-services"]
async fn throughput_of_concurrent_charges() {
    for callers in CALLERS {
        let mut fixture = Fixture::new().await;
        let instance = fixture.instance("a");
        let rounds = short_or_long(1, 256 / callers + 4);
        charge(&instance.app, callers).await; // connections and plans
        // No worker runs yet.
        let accepted = measure(&fixture, callers * rounds, async {
            for _ in 0..rounds {
                charge(&instance.app, callers).await;
            }
        });
        let accepted = accepted.await;

        let app = fixture.run(instance);
        all_are_closed(&fixture).await;
        let completed = measure(&fixture, callers * rounds, async {
            for _ in 0..rounds {
                charge(&app, callers).await;
                all_are_closed(&fixture).await;
            }
        });
        let completed = completed.await;
        print_line(&format!(
            "{callers:3} callers: accepted in {:.2} ms, PostgreSQL {:.2} ms; completed in {:.2} ms, PostgreSQL {:.2} ms",
            accepted.wall_ms, accepted.postgres_ms, completed.wall_ms, completed.postgres_ms,
        ));
    }
}

/// One charge by each caller, at the same time.
async fn charge(app: &App, callers: u32) {
    join_all((0..callers).map(|_| Saga::new().send_charge(app, "pm_card_visa"))).await;
}

async fn all_are_closed(fixture: &Fixture) {
    eventually("all payments are closed", WITHIN, async || {
        let open: bool = sqlx::query_scalar(
            "SELECT EXISTS (SELECT FROM payments WHERE next_attempt_at IS NOT NULL)",
        )
        .fetch_one(fixture.database.pool())
        .await
        .unwrap();
        (!open).then_some(())
    })
    .await;
}

async fn measure(fixture: &Fixture, items: u32, work: impl Future<Output = ()>) -> Cost {
    let session: i32 = sqlx::query_scalar("SELECT pg_backend_pid()")
        .fetch_one(fixture.database.pool())
        .await
        .unwrap();
    let server = process(&session.to_string()).unwrap().parent;
    let (started, before) = (Instant::now(), cpu_time(server));
    work.await;
    let wall: Duration = started.elapsed();
    let items = f64::from(items);
    Cost {
        wall_ms: wall.as_secs_f64() * 1_000.0 / items,
        postgres_ms: (cpu_time(server) - before) * MS_PER_TICK / items,
    }
}

/// The CPU time of a PostgreSQL server and its sessions, in ticks.
fn cpu_time(server: u32) -> f64 {
    let entries = fs::read_dir("/proc").unwrap().flatten();
    let processes = entries.filter_map(|entry| process(entry.file_name().to_str()?));
    let sessions = processes.filter(|process| process.parent == server);
    let ended = process(&server.to_string()).unwrap().ended_children;
    sessions.map(|session| session.own).sum::<f64>() + ended
}

/// CPU times in ticks.
struct Process {
    parent: u32,
    own: f64,
    ended_children: f64,
}

/// See proc(5): `pid (name) state ppid …`.
fn process(pid: &str) -> Option<Process> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, rest) = stat.rsplit_once(')')?;
    let fields: Vec<&str> = rest.split_whitespace().collect();
    let ticks =
        |at: usize| fields[at].parse::<f64>().unwrap() + fields[at + 1].parse::<f64>().unwrap();
    Some(Process {
        parent: fields[1].parse().ok()?,
        own: ticks(11),
        ended_children: ticks(13),
    })
}
