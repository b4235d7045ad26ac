//! The same for a saga of the SDK: in one process, and in two over gRPC and Kafka. Each crash has its own databases.
//! The processes are this test program, started again, so that nothing more must be built.

mod program;

use std::{
    env, fs, net::SocketAddr, ops::RangeInclusive, os::unix::process::ExitStatusExt as _,
    path::Path,
};

use futures::{StreamExt as _, stream};
use serde::{Deserialize, Serialize};
use tercet_testbed::{
    eventually, kafka,
    local::free_port,
    postgres::TestDatabase,
    process::{Process, ProcessOptions, Ready},
};

use super::{is_wanted, points};
use crate::{
    fixture::{self, FINISHES_WITHIN, SOON, print_line, sample},
    trips::airline::Airline,
};
use Journey::{
    Abandoned, Approved, ApprovedEarly, Cancelled, Confirmed, PutOff, Rejected, Retried,
};
use Role::{Both, Orchestrator, Participant};
use program::{EFFECTS, Settings, TRIP};

const TEST: &str = "crash_matrix::sdk::every_crash_point_is_survived_on_both_transports";
/// With this variable, that test is the process that crashes.
const SETTINGS: &str = "TERCET_CRASH_PROGRAM";
/// They mostly wait for timers. It is also the most that CI's sample has.
const CONCURRENT_CRASHES: usize = 4;
const SIGABRT: i32 = 6;

const SAGAS: &[Role] = &[Both, Orchestrator];
const HANDLERS: &[Role] = &[Both, Participant];
/// Each point with its processes, and with the passes at which they crash. Later journeys leave out the passes that
/// they share with the first.
const POINTS: &[(Journey, &str, &[Role], RangeInclusive<u32>)] = &[
    (Approved, "saga.register", SAGAS, 1..=1),
    (Approved, "orchestrator.start", SAGAS, 1..=1),
    (Approved, "saga.send", SAGAS, 1..=4),
    (Approved, "participant.execute", HANDLERS, 1..=4),
    (Approved, "outside.call", HANDLERS, 1..=1),
    (Approved, "outside.end", HANDLERS, 1..=1),
    (Approved, "participant.decide", HANDLERS, 1..=1),
    (Approved, "outbox.publish", &[Participant], 1..=5),
    (Approved, "outbox.mark", &[Participant], 1..=1),
    (Approved, "inbox.take_partition", &[Orchestrator], 1..=1),
    (Approved, "inbox.handle", &[Orchestrator], 1..=1),
    (Approved, "inbox.offsets", &[Orchestrator], 1..=1),
    (Approved, "saga.outcome", &[Orchestrator], 1..=2),
    (ApprovedEarly, "decision.keep", HANDLERS, 1..=1),
    (ApprovedEarly, "participant.execute", HANDLERS, 3..=3),
    (Confirmed, "orchestrator.decide", SAGAS, 1..=2),
    (Confirmed, "saga.send", SAGAS, 4..=4),
    (PutOff, "outside.pause", HANDLERS, 1..=1),
    (PutOff, "outside.begin", HANDLERS, 1..=1),
    (PutOff, "outside.end", HANDLERS, 1..=2),
    (Retried, "participant.execute", HANDLERS, 3..=3),
    (Retried, "outside.end", HANDLERS, 1..=1),
    (Rejected, "saga.outcome", &[Both], 1..=1),
    (Retried, "saga.timer", SAGAS, 1..=1),
    (Retried, "saga.input", SAGAS, 1..=1),
    (Rejected, "participant.decide", HANDLERS, 1..=1),
    (Rejected, "participant.execute", HANDLERS, 4..=4),
    (Rejected, "outside.call", HANDLERS, 2..=2),
    (Rejected, "outside.end", HANDLERS, 2..=2),
    (Cancelled, "orchestrator.cancel", SAGAS, 1..=1),
    (Cancelled, "saga.send", SAGAS, 4..=6),
    (Cancelled, "participant.execute", HANDLERS, 4..=6),
    (Abandoned, "abandoned.store", &[Participant], 1..=1),
    (Abandoned, "abandoned.reported", &[Participant], 1..=1),
    (Abandoned, "abandoned.told", &[Orchestrator], 1..=1),
];

#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, Serialize, Deserialize)]
enum Role {
    /// Without a broker.
    Both,
    Orchestrator,
    Participant,
}

impl Role {
    fn service(self) -> &'static str {
        if self == Participant { "desk" } else { "trips" }
    }
}

#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, Serialize, Deserialize)]
enum Journey {
    Approved,
    /// As soon as the first step is done.
    ApprovedEarly,
    /// Approved, with two waits after that. The second is decided first.
    Confirmed,
    /// Approved, after the airline has booked and answered 504.
    Retried,
    /// Approved, after the first booking of each process was answered with "not now".
    PutOff,
    Rejected,
    /// While it waits for the decision.
    Cancelled,
    /// The same at a step without an undo. Its wait must end too.
    Abandoned,
}

impl Journey {
    /// The effects in the databases, sorted, and the airline's flights: ever booked, and still valid.
    fn expected(self) -> (&'static str, (usize, usize)) {
        match self {
            Approved | Confirmed | PutOff | Retried => {
                ("asked decided done issued requested spent", (1, 1))
            }
            ApprovedEarly => ("asked done issued requested spent", (1, 1)),
            Rejected => ("asked credited decided requested spent undone", (1, 0)),
            Cancelled => ("asked credited requested spent undone withdrawn", (1, 0)),
            Abandoned => ("asked credited ended requested spent undone", (1, 0)),
        }
    }
}

#[test]
fn every_crash_point_of_the_sdk_has_a_journey() {
    let names = points::of_sdk_sagas();
    assert!(names.len() > 5, "{names:?}");
    for name in names {
        assert!(POINTS.iter().any(|row| row.1 == name), "{name}");
    }
}

#[test]
#[ignore = "takes minutes: make crash-matrix"]
fn every_crash_point_is_survived_on_both_transports() {
    if let Some(settings) = env::var_os(SETTINGS) {
        let settings = serde_json::from_str(settings.to_str().unwrap()).unwrap();
        let runtime = tokio::runtime::Runtime::new().unwrap();
        runtime.block_on(program::serve(settings)).unwrap();
        return;
    }
    let mut crashes = Vec::new();
    for (journey, name, roles, passes) in POINTS {
        for role in *roles {
            for side in ["before", "after"] {
                crashes.extend(passes.clone().map(|pass| Crash {
                    journey: *journey,
                    role: *role,
                    point: format!("{name}.{side}"),
                    pass,
                    is_last_of_several: pass > *passes.start() && pass == *passes.end(),
                }));
            }
        }
    }
    crashes.retain(Crash::is_wanted);
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let crashes = stream::iter(sample::of(crashes, CONCURRENT_CRASHES));
        crashes
            .for_each_concurrent(CONCURRENT_CRASHES, Crash::sweep)
            .await;
    });
}

#[derive(Hash)]
struct Crash {
    journey: Journey,
    role: Role,
    point: String,
    pass: u32,
    is_last_of_several: bool,
}

impl Crash {
    fn label(&self) -> String {
        format!("{}:{} in {:?}", self.point, self.pass, self.role)
    }

    fn is_wanted(&self) -> bool {
        is_wanted(self.journey, &self.label())
    }

    /// A command that is sent again passes its points again, and the last steps then come at later passes. So after
    /// the last pass in the table, it continues until the saga finishes without a crash.
    async fn sweep(mut self) {
        let mut must_crash = true;
        while self.is_wanted() && Box::pin(self.run(must_crash)).await && self.is_last_of_several {
            (self.pass, must_crash) = (self.pass + 1, false);
        }
    }

    /// Whether the process has crashed.
    async fn run(&self, must_crash: bool) -> bool {
        let (airline, prefix) = (Airline::start().await, kafka::unique("sdk-crash"));
        airline.records().timeout_ratio = usize::from(self.journey == Retried);
        let logs = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&prefix);
        fs::create_dir_all(&logs).unwrap();
        let title = format!("{:?}: {}", self.journey, self.label());
        let what = format!("{title}; see {}", logs.display());
        let desk = SocketAddr::from(([127, 0, 0, 1], free_port()));
        let roles: &[Role] = if self.role == Both {
            &[Both]
        } else {
            &[Participant, Orchestrator]
        };
        let (mut databases, mut processes) = (Vec::new(), Vec::new());
        for &role in roles {
            let database = TestDatabase::from_sql("effects", &[EFFECTS]).await;
            let process = Process::start(ProcessOptions {
                name: role.service().to_owned(),
                program: env::current_exe().unwrap(),
                arguments: [TEST, "--exact", "--ignored", "--nocapture"]
                    .map(str::to_owned)
                    .into(),
                variables: self.variables(role, database.url(), &airline, desk, &prefix),
                log: logs.join(format!("{}.log", role.service())),
                ready: Ready::Tcp(desk),
            });
            let mut process = process.unwrap();
            if role == Participant {
                process.wait_ready(SOON).await.unwrap();
            }
            databases.push(database);
            processes.push(process);
        }

        let mut has_crashed = false;
        eventually(&what, 2 * FINISHES_WITHIN, async || {
            for process in &mut processes {
                if !process.is_running() {
                    let status = process.wait_for_exit().await.unwrap();
                    let log = fs::read_to_string(process.log()).unwrap();
                    assert_eq!(
                        (status.signal(), has_crashed),
                        (Some(SIGABRT), false),
                        "{what}"
                    );
                    assert!(log.contains(&format!("{} reached", self.point)), "{what}");
                    has_crashed = true;
                    process.remove_variable(tercet_crash_point::VARIABLE);
                    process.restart().await.unwrap();
                }
            }
            // Done or undone.
            let found = effects(&databases).await;
            let is_finished =
                found.contains("done") && (self.journey != Abandoned || found.contains("ended"));
            (is_finished && (has_crashed || !must_crash)).then_some(())
        })
        .await;
        let found = effects(&databases).await;
        assert_eq!(
            (found.as_str(), airline.flights(TRIP)),
            self.journey.expected(),
            "{what}"
        );
        if has_crashed {
            print_line(&format!("SDK, {title}: survived"));
        }
        // `DROP DATABASE` waits for logins under way, and those of the other sweeps need this thread.
        let deletion = tokio::task::spawn_blocking(move || drop((processes, databases)));
        deletion.await.unwrap();
        fs::remove_dir_all(logs).unwrap();
        has_crashed
    }

    fn variables(
        &self,
        role: Role,
        database: &str,
        airline: &Airline,
        desk: SocketAddr,
        prefix: &str,
    ) -> Vec<(String, String)> {
        let settings = Settings {
            role,
            journey: self.journey,
            airline_url: airline.url_for(0),
            desk_url: format!("http://{desk}"),
        };
        let mut variables = vec![
            (SETTINGS, serde_json::to_string(&settings).unwrap()),
            ("TRIPS_DATABASE_URL", database.to_owned()),
            ("DESK_DATABASE_URL", database.to_owned()),
            ("DESK_GRPC_ADDR", desk.to_string()),
            ("TOPIC_PREFIX", prefix.to_owned()),
            // The same after the restart, which then need not wait for its predecessor's partitions.
            ("INSTANCE_ID", format!("{prefix}-{}", role.service())),
        ];
        if role != Both {
            variables.push(("KAFKA_BROKERS", kafka::brokers()));
        }
        if role == self.role {
            let point = format!("{}:{}", self.point, self.pass);
            variables.push((tercet_crash_point::VARIABLE, point));
        }
        let variables = variables.into_iter();
        variables.map(|(name, it)| (name.to_owned(), it)).collect()
    }
}

async fn effects(databases: &[TestDatabase]) -> String {
    let mut names = Vec::new();
    for database in databases {
        let query = sqlx::query_scalar::<_, String>("SELECT name FROM effects");
        names.extend(query.fetch_all(database.pool()).await.unwrap());
    }
    names.sort();
    names.join(" ")
}
