//! Payouts that wait in the queue of a bank, judged by the bank's records.

use std::sync::{Arc, Mutex};

use futures::future::join_all;
use tercet_sdk::{Error, Outside, OutsideCall, SagaView, Timing};
use tercet_testbed::{eventually, kafka};
use tokio::{sync::Semaphore, time::Instant};

use super::{limits::close_or_skip, *};
use crate::library::TIMEOUT;

const PAY: Action<String> = Action::new("bank", "pay");
const PAUSE: Duration = Duration::from_millis(200);

/// Its data is the seller.
struct Payout<const SECONDS: u64 = 0>;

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

/// A seller's name says how it answers. A call for a `slow` one ends when the gate is opened.
#[derive(Clone)]
struct Bank {
    calls: Arc<Mutex<Vec<(String, Instant)>>>,
    gate: Arc<Semaphore>,
}

impl Bank {
    fn new() -> Self {
        let (calls, gate) = (Arc::default(), Arc::new(Semaphore::new(0)));
        Self { calls, gate }
    }

    async fn pay(self, seller: String) -> Result<Outcome> {
        (self.calls.lock().unwrap()).push((seller.clone(), Instant::now()));
        match &*seller {
            "slow" => drop(self.gate.acquire().await),
            "failing" => return Err("504".into()),
            "throttled" if self.count("throttled") == 1 => return Err(Error::retry_after(PAUSE)),
            "throttled" => return Err(Error::retry_after(DAY)),
            _ => {}
        }
        Ok(Outcome::Done(()))
    }

    fn service(&self, config: Config, outside: &Outside) -> Service {
        let bank = self.clone();
        let pay = move |_: OutsideCall, seller| bank.clone().pay(seller);
        Service::new(config).handle_outside(PAY, outside, pay)
    }

    fn count(&self, seller: &str) -> usize {
        let calls = self.calls.lock().unwrap();
        calls.iter().filter(|call| call.0 == seller).count()
    }

    async fn until_called(&self, seller: &str, times: usize) {
        eventually(seller, TIMEOUT, async || {
            (self.count(seller) >= times).then_some(())
        })
        .await;
    }

    /// Starts a replica, which has an `Outside` of its own.
    async fn replica<S: Payable>(&self, market: &Market, outside: Outside) -> Running {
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

trait Payable:
    Saga<
        Data = String,
        Command = tercet_sdk::untyped::Command,
        Local = tercet_sdk::Local,
        Reply = tercet_sdk::untyped::Reply,
    >
{
}
impl<const SECONDS: u64> Payable for Payout<SECONDS> {}

/// Runs `test` with an orchestrator whose bank takes one call at a time: in one process, and split with and without Kafka.
async fn on_each_transport<S: Payable>(test: impl AsyncFn(&Bank, &Running)) {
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

fn one_at_a_time() -> Outside {
    Outside::new().calls_max(1).timeout(DAY)
}

/// A saga that sleeps in the queue does not ask during a test.
fn timing() -> Timing {
    Timing {
        cap_elsewhere: DAY,
        ..quick()
    }
}

async fn pay<S: Payable>(sagas: &Running, seller: &str) -> Uuid {
    let subject_id = Uuid::now_v7();
    sagas.start::<S>(subject_id, seller.into()).await.unwrap();
    subject_id
}

async fn asleep(sagas: &Running, id: Uuid) -> SagaView {
    until(sagas, id, "it sleeps in the queue", |saga| {
        saga.waiting_reason.as_deref() == Some("CALL_QUEUED")
            && saga.next_action_at > Some(saga.updated_at + DAY / 2)
    })
    .await
}

#[tokio::test]
async fn replicas_share_one_rate() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let mut replicas = Vec::new();
    for _ in 0..3 {
        replicas.push(
            bank.replica::<Payout>(&market, Outside::new().rate(1, PAUSE))
                .await,
        );
    }
    let began = Instant::now();
    let payouts = replicas.iter().cycle().take(12);
    join_all(payouts.map(async |sagas| {
        until_status(sagas, pay::<Payout>(sagas, "ann").await, "COMPLETED").await;
    }))
    .await;
    let calls = bank.calls.lock().unwrap().clone();
    assert_eq!(calls.len(), 12);
    for (earlier, (_, time)) in (0..).zip(calls) {
        assert!(time - began >= earlier * PAUSE, "call {earlier}");
    }
    join_all(replicas.into_iter().map(|sagas| stop([sagas]))).await;
}

#[tokio::test]
async fn queued_call_outlasts_its_process_and_a_mistaken_rate() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let first = bank
        .replica::<Payout>(&market, Outside::new().rate(1, DAY))
        .await;
    until_status(&first, pay::<Payout>(&first, "ann").await, "COMPLETED").await;
    let id = pay::<Payout>(&first, "bob").await;
    asleep(&first, id).await;
    stop([first]).await;

    assert_eq!(bank.count("bob"), 0);
    let corrected = Outside::new().rate(1, PAUSE);
    let next = bank.replica::<Payout>(&market, corrected).await;
    until_status(&next, id, "COMPLETED").await;
    assert_eq!(bank.count("bob"), 1);
    stop([next]).await;
}

#[tokio::test]
async fn error_wakes_a_queued_saga() {
    on_each_transport::<Payout>(async |bank, sagas| {
        pay::<Payout>(sagas, "slow").await;
        bank.until_called("slow", 1).await;
        let id = pay::<Payout>(sagas, "failing").await;
        asleep(sagas, id).await;
        bank.gate.close();
        let stuck = report(sagas, id).await;
        assert_eq!(stuck.saga.stuck_reason.as_deref(), Some("NO_ACK"));
        assert!(stuck.last_errors["pay"].contains("504"));
        assert!(bank.count("failing") >= 3);
    })
    .await;
}

#[tokio::test]
async fn pivot_that_is_queued_at_the_deadline_is_never_called() {
    on_each_transport::<Payout<4>>(async |bank, sagas| {
        let called = pay::<Payout<4>>(sagas, "slow").await;
        bank.until_called("slow", 1).await;
        let queued = pay::<Payout<4>>(sagas, "ann").await;
        let saga = until_status(sagas, queued, "COMPENSATED").await;
        assert_eq!(
            report(sagas, queued).await.failure.unwrap().reason,
            "TIME_IS_UP"
        );
        assert_eq!(
            effects(sagas.db(), queued).await,
            ["reserved", "not reserved"]
        );
        let lines = sagas.timeline(&saga).await.unwrap();
        assert!(lines.iter().all(|line| line.entry != "STUCK"), "{lines:#?}");

        // A call that has begun may take effect, so its saga can only wait.
        assert_eq!(
            report(sagas, called).await.saga.stuck_reason.unwrap(),
            "TIME_IS_UP"
        );
        bank.gate.close();
        until_status(sagas, called, "COMPLETED").await;
        until_status(sagas, pay::<Payout<4>>(sagas, "bob").await, "COMPLETED").await;
        assert_eq!(bank.count("ann"), 0);
    })
    .await;
}

#[tokio::test]
async fn seller_that_is_always_put_off_holds_back_no_other_and_gets_an_operator() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let sagas = bank.replica::<Payout>(&market, one_at_a_time()).await;
    let run = async |sql: &'static str| sqlx::raw_sql(sql).execute(sagas.db()).await.unwrap();
    let is_put_off = async |times: i32| {
        let put_offs = sqlx::query_scalar("SELECT put_offs FROM tercet_queued_calls");
        let put_offs: Option<i32> = put_offs.fetch_optional(sagas.db()).await.unwrap();
        (put_offs == Some(times)).then_some(())
    };
    let throttled = pay::<Payout>(&sagas, "throttled").await;
    eventually("it is put off for an hour", TIMEOUT, async || {
        is_put_off(2).await
    })
    .await;
    until_status(&sagas, pay::<Payout>(&sagas, "ann").await, "COMPLETED").await;
    assert_eq!(asleep(&sagas, throttled).await.stuck_reason, None);

    let next_hour = "UPDATE tercet_queued_calls SET turn = now(), put_off_since = put_off_since - interval '1 hour';
                     UPDATE tercet_paces SET next_repeat = now()";
    run(next_hour).await;
    eventually("it is put off again", TIMEOUT, async || is_put_off(3).await).await;
    run("UPDATE sagas SET next_action_at = now() WHERE status = 'RUNNING'").await;
    let stuck = report(&sagas, throttled).await;
    assert!(stuck.stuck_cause.unwrap().contains("429"));

    close_or_skip(&sagas, stuck.saga.saga_id, true).await;
    run(next_hour).await;
    eventually("the queue is empty", TIMEOUT, async || {
        (run("SELECT FROM tercet_queued_calls").await.rows_affected() == 0).then_some(())
    })
    .await;
    stop([sagas]).await;
    assert_eq!((bank.count("throttled"), bank.count("ann")), (3, 1));
}

#[tokio::test]
async fn command_that_arrives_after_its_step_was_abandoned_makes_no_call() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let sagas = bank.replica::<Payout>(&market, Outside::new()).await;
    // As if an operator had closed the saga while its command was on its way.
    let overtake = "CREATE FUNCTION abandon() RETURNS trigger LANGUAGE plpgsql
                        AS $$ BEGIN INSERT INTO tercet_abandoned VALUES (NEW.id, 'pay'); RETURN NULL; END $$;
                    CREATE TRIGGER abandon AFTER INSERT ON sagas FOR EACH ROW EXECUTE FUNCTION abandon()";
    sqlx::raw_sql(overtake).execute(sagas.db()).await.unwrap();
    let id = pay::<Payout>(&sagas, "ann").await;
    until(&sagas, id, "it was repeated", |saga| {
        saga.step == "pay" && saga.waiting_reason.is_some()
    })
    .await;
    stop([sagas]).await;
    assert_eq!(bank.count("ann"), 0);
}
