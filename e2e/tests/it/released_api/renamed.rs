//! Everything that has another name since the first release, by its former name.

use std::{collections::BTreeMap, convert::Infallible, time::Duration};

use sqlx::{Connection as _, PgConnection};
use tercet_inbox::{
    Envelope, GUARD_SCHEMA, HandleError, Handled, Handler, INBOX_SCHEMA, dead_letters,
    guard::{self, Admission, BackwardAdmission, CommandKey, Direction, KeptOutcome},
};
use tercet_saga::{
    Definition, Failure, Input, Judgement, Saga, Status, Step, Timing, UnknownWord, Verdict,
    recovery::{Candidate, Leave, decide},
    testing::Dialogue,
};
use tercet_saga_postgres::{Engine, Fed, OutcomeEvent, SCHEMA, SagaRef, participants_fn};
use tercet_service_kit::{breaker, client, server, shutdown::Shutdown, startup};
use tercet_testbed::{
    eventually,
    local::{LocalKafka, LocalPostgres, PostgresOptions},
    postgres::{self, TestDatabase},
    process::{Process, ProcessOptions, Ready},
    say,
    way::Way,
};
use uuid::Uuid;

const SOON: Duration = Duration::from_secs(30);

struct BookAHotel;

impl Saga for BookAHotel {
    const NAME: &'static str = "book-a-hotel";
    type Data = ();
    type Command = &'static str;
    type Local = Infallible;
    type Reply = Verdict;

    fn steps() -> Vec<Step<Self>> {
        let hotel = Step::compensatable("book-hotel", |()| "book").undo(|()| "cancel");
        vec![hotel, Step::pivot("pay", |()| "pay")]
    }
}

#[test]
fn saga() {
    let mut hotel = Dialogue::start::<BookAHotel>(());
    hotel.asks("book").acks().is_silent();
    hotel.is_alone(Duration::from_secs(1));
    match hotel.hears(Input::Cancel(Failure::new("CHANGED_MIND", ""))) {
        Judgement::Obeyed => {}
        Judgement::Late
        | Judgement::Early
        | Judgement::Ignored
        | Judgement::TooLate
        | Judgement::TooEarly => panic!("not cancelled"),
    }

    let unknown: Result<Status, UnknownWord> = "LOST".parse();
    assert!(unknown.is_err());
    let definition = Definition::<BookAHotel>::build(Timing::default()).unwrap();
    let row = Candidate {
        saga_id: Uuid::now_v7(),
        definition: definition.id(),
        status: Status::Completed,
        next_action_at: None,
        lease_until: None,
    };
    let left = decide(&row, &definition.id(), hotel.now(), SOON);
    assert_eq!(left, Err(Leave::Ended));
}

#[tokio::test]
async fn saga_postgres() {
    let database = TestDatabase::from_sql("hotels", &[SCHEMA, INBOX_SCHEMA]).await;
    let hotel = participants_fn(async |_| Ok(Verdict::Succeeded));
    let steps = Definition::<BookAHotel>::build(Timing::default()).unwrap();
    let engine = Engine::new(database.pool().clone(), steps, hotel, "hotels");
    let mut conn = database.pool().acquire().await.unwrap();
    let saga = SagaRef::new(Uuid::now_v7());
    drop(engine.start(&mut conn, saga.clone(), ()).await.unwrap());
    let booked = OutcomeEvent {
        event_id: Uuid::now_v7(),
        event_type: "Booked".into(),
        saga_id: saga.saga_id,
        command_id: format!("{}:book-hotel:forward", saga.saga_id),
        payload: serde_json::to_vec(&Verdict::Succeeded).unwrap(),
        headers: BTreeMap::new(),
    };
    let fed: Fed = engine.outcome(booked.clone()).await.unwrap();
    assert_eq!(fed, Fed::Obeyed);
    assert_eq!(engine.outcome(booked).await.unwrap(), Fed::Duplicate);
}

struct Points;

impl Handler for Points {
    async fn handle(&self, message: Envelope) -> Result<Handled, HandleError> {
        assert_eq!(message.lane(), "ann");
        Ok(Handled::Done)
    }
}

#[tokio::test]
async fn inbox() {
    let database = TestDatabase::from_sql("points", &[INBOX_SCHEMA, GUARD_SCHEMA]).await;
    let pool = database.pool();
    let parked = "INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, key, payload, headers, error)
                  VALUES ('points', 'points', 0, 7, 'ann', '', '{}', 'no such account') RETURNING id";
    let id: i64 = sqlx::query_scalar(parked).fetch_one(pool).await.unwrap();
    let wish = dead_letters::Wish {
        actor: "bob",
        reason: "it exists now",
    };
    let redriven = dead_letters::redrive(pool, &Points, id, SOON, wish).await;
    assert_eq!(redriven.unwrap(), dead_letters::Redriven::Done);

    let mut tx = pool.begin().await.unwrap();
    let command = CommandKey {
        saga_id: Uuid::now_v7(),
        step: "give-points".into(),
        command_id: "give".into(),
        epoch: 1,
    };
    let given = KeptOutcome {
        event_id: Uuid::now_v7(),
        event_type: "PointsGiven".into(),
        payload: serde_json::json!({}),
        headers: BTreeMap::new(),
    };
    let admitted = guard::admit_forward(&mut tx, &command).await.unwrap();
    assert_eq!(admitted, Admission::Fresh);
    let (saga_id, step) = (command.saga_id, "give-points");
    guard::lock_step(&mut tx, saga_id, step).await.unwrap();
    let kept = guard::keep_outcome(&mut tx, saga_id, step, Direction::Forward, &given).await;
    kept.unwrap();
    let again: Result<_, tercet_inbox::Error> = guard::admit_forward(&mut tx, &command).await;
    assert_eq!(again.unwrap(), Admission::Decided(given));
    let undo = CommandKey {
        command_id: "take".into(),
        ..command
    };
    let admitted = guard::admit_backward(&mut tx, &undo).await.unwrap();
    assert_eq!(admitted, BackwardAdmission::Fresh { forward_ran: true });
}

struct Bank;

impl startup::Dependency for Bank {
    const EVERY: Duration = Duration::from_secs(1);

    async fn look(&mut self) -> Result<(), String> {
        Err("the bank is closed".into())
    }
}

#[tokio::test]
async fn service_kit() {
    let bank = breaker::Breaker::new("bank", SOON);
    assert_eq!(bank.ask(SOON), breaker::Leave::Go);
    for _ in 0..10 {
        bank.failed();
    }
    assert!(matches!(bank.ask(SOON), breaker::Leave::Rest(_)));
    bank.answered();
    assert_eq!(bank.ask(SOON), breaker::Leave::Go);
    let broken = tonic::Status::unavailable("broken off");
    assert!(!client::was_never_taken(&broken));
    assert_eq!(
        tercet_service_kit::chain(&std::fmt::Error),
        std::fmt::Error.to_string()
    );

    let (any, shutdown) = ("127.0.0.1:0".parse().unwrap(), Shutdown::new(SOON));
    let mut starting = startup::Startup::begin(any, any, shutdown).await.unwrap();
    starting.watch("bank", Bank);
    let frame = server::Frame::new(tercet_grpc_status::ErrorDomain::new("example.com"));
    let service = starting.serve(frame).unwrap();
    let ready = format!("http://{}/readyz", service.admin_addr);
    tokio::spawn(service.run());
    eventually("the bank is missed", SOON, async || {
        let ready = reqwest::get(&ready).await.ok()?.text().await.ok()?;
        ready.contains("the bank is closed").then_some(())
    })
    .await;
}

#[tokio::test]
async fn testbed() {
    let server = postgres::server_url();
    let way = Way::to(postgres::address_of(&server)).await;
    let url = postgres::url_at(&server, way.address());
    let mut conn = PgConnection::connect(&url).await.unwrap();
    way.cut();
    assert!(conn.ping().await.is_err());
    way.mend();
    way.lead_to(postgres::address_of(&server));
    let mut conn = eventually("it is reached again", SOON, async || {
        PgConnection::connect(&url).await.ok()
    })
    .await;
    way.silence();
    let silent = tokio::time::timeout(Duration::from_millis(100), conn.ping()).await;
    assert!(silent.is_err());

    let folder = tempfile::tempdir().unwrap();
    let mut sleep = Process::start(ProcessOptions {
        name: "sleep".into(),
        program: "sleep".into(),
        arguments: vec!["0.1".into()],
        variables: Vec::new(),
        log: folder.path().join("sleep.log"),
        ready: Ready::Tcp(way.address()),
    })
    .unwrap();
    sleep.freeze().unwrap();
    sleep.wake().unwrap();
    assert!(sleep.wait_ended(SOON).await.unwrap().success());
    assert!(sleep.ended().await.unwrap().success());

    let mut postgres = LocalPostgres::start(PostgresOptions::default())
        .await
        .unwrap();
    let pid = postgres.pid().to_string();
    let killed = std::process::Command::new("kill").arg(pid).status();
    assert!(killed.unwrap().success());
    say(&format!("{}", postgres.ended().await.unwrap()));
    let _ = LocalKafka::ended; // it takes long to start
}

#[tokio::test]
async fn created_topics_have_twelve_partitions() {
    use rdkafka::consumer::{BaseConsumer, Consumer as _};
    use tercet_operator::topics;
    use tercet_testbed::{eventually, kafka};

    let (brokers, prefix) = (kafka::brokers(), kafka::unique("released"));
    topics::create(&brokers, &prefix).await.unwrap();
    let consumer: BaseConsumer = rdkafka::ClientConfig::new()
        .set("bootstrap.servers", &brokers)
        .create()
        .unwrap();
    for topic in topics::names(&prefix) {
        let partitions = eventually("the broker knows the topic", SOON, async || {
            let metadata = consumer.fetch_metadata(Some(&topic), SOON).ok()?;
            Some(metadata.topics()[0].partitions().len()).filter(|count| *count > 0)
        });
        assert_eq!((partitions.await, topics::PARTITIONS), (12, 12));
    }
    topics::delete(&brokers, &prefix).await.unwrap();
}
