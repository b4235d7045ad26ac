//! A bank that records its calls, and the sagas that pay through it.

use std::sync::{Arc, Mutex};

use futures::{TryFutureExt as _, future::join_all};
use tercet_sdk::{Error, Outside, OutsideCall, SagaView, Timing};
use tercet_testbed::{eventually, kafka};
use tokio::{sync::Semaphore, time::Instant};

use super::*;
use crate::library::TIMEOUT;

pub(super) const PAY: Action<String> = Action::new("bank", "pay");
pub(super) const PAUSE: Duration = Duration::from_millis(200);

/// Its data is the seller.
pub(super) struct Payout<const SECONDS: u64 = 0>;

impl<const SECONDS: u64> Saga for Payout<SECONDS> {
    saga!(name = "payout", data = String);
    const DEADLINE: Option<Duration> = match SECONDS {
        0 => None,
        _ => Some(Duration::from_secs(SECONDS)),
    };

    fn steps() -> Vec<Step<Self>> {
        vec![
            RESERVE.with(|_| "reserved".into()).undoable(),
            PAY.with(String::clone).pivot(),
        ]
    }
}

/// Pays before its pivot.
pub(super) struct Advance;

impl Saga for Advance {
    saga!(name = "advance", data = String);
    const DEADLINE: Option<Duration> = Some(Duration::from_hours(7 * 24));

    fn steps() -> Vec<Step<Self>> {
        vec![PAY.with(String::clone).undoable()]
    }
}

/// Pays after its pivot.
pub(super) struct Settlement;

impl Saga for Settlement {
    saga!(name = "settlement", data = String);

    fn steps() -> Vec<Step<Self>> {
        vec![
            CAPTURE.with(|_| "captured".into()).pivot(),
            PAY.with(String::clone).retriable(),
        ]
    }
}

/// A seller's name says how it answers. A call for a `slow` one ends when the gate is opened.
#[derive(Clone)]
pub(super) struct Bank {
    pub(super) calls: Arc<Mutex<Vec<(String, Instant)>>>,
    pub(super) gate: Arc<Semaphore>,
}

impl Bank {
    pub(super) fn new() -> Self {
        let (calls, gate) = (Arc::default(), Arc::new(Semaphore::new(0)));
        Self { calls, gate }
    }

    async fn pay(self, seller: String) -> Result<Outcome> {
        (self.calls.lock().unwrap()).push((seller.clone(), Instant::now()));
        match &*seller {
            "slow" => drop(self.gate.acquire().await),
            "failing" => return Err("504".into()),
            "unknown" => return Ok(Outcome::refused("NO_ACCOUNT", "")),
            "throttled" | "unlucky" if self.count(&seller) == 1 => {
                return Err(Error::retry_after(PAUSE));
            }
            "throttled" | "blocked" => return Err(Error::retry_after(DAY)),
            _ => {}
        }
        Ok(Outcome::Done(()))
    }

    pub(super) fn service(&self, config: Config, outside: &Outside) -> Service {
        let bank = self.clone();
        let pay = move |_: OutsideCall, seller| bank.clone().pay(seller);
        let bank = self.clone();
        let undo =
            move |_: OutsideCall, seller| bank.clone().pay(format!("not {seller}")).map_ok(drop);
        Service::new(config)
            .handle_outside(PAY, outside, pay)
            .handle_outside_undo(PAY, outside, undo)
    }

    pub(super) fn count(&self, seller: &str) -> usize {
        let calls = self.calls.lock().unwrap();
        calls.iter().filter(|call| call.0 == seller).count()
    }

    pub(super) async fn until_called(&self, seller: &str, times: usize) {
        eventually(seller, TIMEOUT, async || {
            (self.count(seller) >= times).then_some(())
        })
        .await;
    }

    /// Starts a replica, which has an `Outside` of its own.
    pub(super) async fn replica<S: Payable>(&self, market: &Market, outside: Outside) -> Running {
        let mut config = Config::new("market", market.0.url(), "");
        config.always_listens = true;
        let service = Service::new(config).local_participant("shop", shop);
        let service = service.local_participant("bank", |config| self.service(config, &outside));
        service.saga_with::<S>(timing()).start().await.unwrap()
    }

    /// Starts the orchestrator, and the bank as another service on another database.
    async fn split<S: Payable>(&self, markets: &[Market; 2], brokers: &str) -> Vec<Running> {
        let prefix = kafka::unique("payouts");
        let config = |name, market: &Market| {
            let mut config = Config::new(name, market.0.url(), brokers);
            (config.topic_prefix, config.always_listens) = (prefix.clone(), true);
            config
        };
        let bank = self.service(config("bank", &markets[1]), &one_at_a_time());
        let bank = bank.start().await.unwrap();
        let service = Service::new(config("market", &markets[0])).participant("bank", bank.url());
        let service = service.local_participant("shop", shop);
        let sagas = service.saga_with::<S>(timing()).start().await.unwrap();
        vec![sagas, bank]
    }
}

pub(super) trait Payable:
    Saga<
        Data = String,
        Command = tercet_sdk::untyped::Command,
        Local = tercet_sdk::Local,
        Reply = tercet_sdk::untyped::Reply,
    >
{
}
impl<const SECONDS: u64> Payable for Payout<SECONDS> {}
impl Payable for Advance {}
impl Payable for Settlement {}

/// Runs `test` with an orchestrator whose bank takes one call at a time: in one process, and split with and without Kafka.
pub(super) async fn on_each_transport<S: Payable>(test: impl AsyncFn(&Bank, &Running)) {
    let run = async |brokers: Option<String>| {
        let (bank, markets) = (Bank::new(), [Market::new().await, Market::new().await]);
        let services = match brokers {
            None => vec![bank.replica::<S>(&markets[0], one_at_a_time()).await],
            Some(brokers) => bank.split::<S>(&markets, &brokers).await,
        };
        test(&bank, &services[0]).await;
        bank.gate.close();
        for service in services {
            service.stop().await.unwrap();
        }
        // Dropping a database blocks the thread, and with it the other transports.
        markets
    };
    join_all([None, Some(kafka::brokers()), Some(String::new())].map(run)).await;
}

pub(super) fn one_at_a_time() -> Outside {
    Outside::new().calls_max(1).timeout(DAY)
}

/// A saga that sleeps in the queue does not ask during a test.
pub(super) fn timing() -> Timing {
    Timing {
        cap_elsewhere: DAY,
        ..quick()
    }
}

pub(super) async fn pay<S: Payable>(sagas: &Running, seller: &str) -> Uuid {
    let subject_id = Uuid::now_v7();
    sagas.start::<S>(subject_id, seller.into()).await.unwrap();
    subject_id
}

pub(super) async fn asleep(sagas: &Running, id: Uuid) -> SagaView {
    until(sagas, id, "it sleeps in the queue", |saga| {
        saga.waiting_reason.as_deref() == Some("CALL_QUEUED")
            && saga.next_action_at > Some(saga.updated_at + Duration::from_mins(30))
    })
    .await
}

/// Returns the subject of a payout that sleeps behind one which has the only permit.
pub(super) async fn queue_behind_another<S: Payable>(
    bank: &Bank,
    sagas: &Running,
    seller: &str,
) -> Uuid {
    pay::<S>(sagas, "slow").await;
    bank.until_called("slow", 1).await;
    let queued = pay::<S>(sagas, seller).await;
    asleep(sagas, queued).await;
    queued
}

/// Returns the number of rows.
pub(super) async fn run(service: &Running, sql: &'static str) -> u64 {
    let ran = sqlx::raw_sql(sql).execute(service.db()).await;
    ran.unwrap().rows_affected()
}
