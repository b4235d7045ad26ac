//! Queued payouts whose services go down, are restored or split, or get other names and handlers.

use tercet_sdk::{Outside, OutsideCall};
use tercet_testbed::eventually;

use super::{bank::*, limits::close_or_skip, restores::backup, *};
use crate::library::TIMEOUT;

fn config(name: &'static str, market: &Market) -> Config {
    let mut config = Config::new(name, market.0.url(), "");
    config.always_listens = true;
    config
}

fn once_a_day() -> Outside {
    Outside::new().rate(1, DAY)
}

fn often() -> Outside {
    Outside::new().rate(1, PAUSE)
}

async fn orchestrator(config: Config, bank: &Running) -> Running {
    let service = Service::new(config).participant("bank", bank.url());
    let service = service.local_participant("shop", shop);
    let service = service.saga_with::<Settlement>(timing());
    service.start().await.unwrap()
}

/// Uses up the day's only call, and returns the subjects of the payouts that sleep after it.
async fn queue<const N: usize>(sagas: &Running, sellers: [&str; N]) -> [Uuid; N] {
    until_status(sagas, pay::<Settlement>(sagas, "first").await, "COMPLETED").await;
    let mut subjects = [Uuid::nil(); N];
    for (subject, seller) in subjects.iter_mut().zip(sellers) {
        *subject = pay::<Settlement>(sagas, seller).await;
        asleep(sagas, *subject).await;
    }
    subjects
}

/// A split whose bank is down, with the queued payouts of ann and bob.
struct Outage {
    bank: Bank,
    market: Market,
    of_bank: Market,
    sagas: Running,
    subjects: [Uuid; 2],
}

impl Outage {
    async fn begin() -> Self {
        let (bank, market, of_bank) = (Bank::new(), Market::new().await, Market::new().await);
        let remote = start_bank(&bank, &of_bank, once_a_day()).await;
        let sagas = orchestrator(config("market", &market), &remote).await;
        let subjects = queue(&sagas, ["ann", "bob"]).await;
        stop([remote]).await;
        Self {
            bank,
            market,
            of_bank,
            sagas,
            subjects,
        }
    }

    /// An operator pays ann by hand.
    async fn skip(&self) {
        let flag = "UPDATE sagas SET stuck_reason = 'TIME_IS_UP' WHERE data = '\"ann\"'";
        run(&self.sagas, flag).await;
        let saga = self.sagas.saga(self.subjects[0]).await.unwrap();
        close_or_skip(&self.sagas, saga.saga_id, false).await;
        self.sagas.shut_down().await.unwrap();
    }

    async fn lasts(&self, time: &str) {
        let age = sqlx::query(
            "UPDATE tercet_sdk.tercet_orchestrators SET reported_at = now() - $1::interval",
        );
        age.bind(time).execute(self.of_bank.0.pool()).await.unwrap();
    }

    /// Starts the orchestrator again, and checks that the bank has paid only bob.
    async fn end(self, remote: Running) {
        let sagas = orchestrator(config("market", &self.market), &remote).await;
        until_status(&sagas, self.subjects[1], "COMPLETED").await;
        assert_eq!(run(&remote, "TABLE tercet_queued_calls").await, 0);
        stop([sagas, remote]).await;
        assert_eq!(["ann", "bob"].map(|seller| self.bank.count(seller)), [0, 1]);
    }
}

async fn start_bank(bank: &Bank, of_bank: &Market, outside: Outside) -> Running {
    let service = bank.service(config("bank", of_bank), &outside);
    service.start().await.unwrap()
}

#[tokio::test]
async fn participant_that_was_down_does_not_pay_a_skipped_payout() {
    let (outage, other_market) = (Outage::begin().await, Market::new().await);
    outage.skip().await;
    outage.lasts("1 minute").await;
    // Its orchestrator does not reach it yet, and another one's later payout passes.
    let remote = start_bank(&outage.bank, &outage.of_bank, often()).await;
    let others = orchestrator(config("bazaar", &other_market), &remote).await;
    until_status(&others, pay::<Settlement>(&others, "cy").await, "COMPLETED").await;
    stop([others]).await;
    assert_eq!(outage.bank.count("bob"), 0);
    outage.end(remote).await;
}

#[tokio::test]
async fn report_that_leaves_out_a_skipped_payout_does_not_open_the_queue() {
    let outage = Outage::begin().await;
    outage.skip().await;
    outage.lasts("1 minute").await;
    let (market, of_bank) = (outage.market.0.pool(), outage.of_bank.0.pool());
    // A whole page comes before the skip, and the next one does not arrive.
    let page = "INSERT INTO tercet_sdk.tercet_abandoned
                SELECT lpad(n::text, 32, '0')::uuid, 'older', 'bank', 'market' FROM generate_series(1, 500) AS n";
    sqlx::query(page).execute(market).await.unwrap();
    let cut = "ALTER TABLE tercet_sdk.tercet_abandoned ADD CONSTRAINT cut CHECK (step = 'older')";
    sqlx::query(cut).execute(of_bank).await.unwrap();
    let remote = start_bank(&outage.bank, &outage.of_bank, often()).await;
    let sagas = orchestrator(config("market", &outage.market), &remote).await;
    eventually("the page is reported", TIMEOUT, async || {
        let untold = "SELECT FROM tercet_abandoned WHERE untold IS NOT NULL";
        (run(&sagas, untold).await == 1).then_some(())
    })
    .await;
    let open = "SELECT FROM tercet_orchestrators WHERE reported_at > now() - interval '1 minute'";
    assert_eq!(run(&remote, open).await, 0);
    stop([sagas]).await;
    run(&remote, "ALTER TABLE tercet_abandoned DROP CONSTRAINT cut").await;
    outage.end(remote).await;
}

#[tokio::test]
async fn release_without_the_saga_still_reports_its_skipped_payout() {
    let outage = Outage::begin().await;
    outage.skip().await;
    outage.lasts("1 minute").await;
    let remote = start_bank(&outage.bank, &outage.of_bank, often()).await;
    let service = Service::new(config("market", &outage.market)).participant("bank", remote.url());
    let former = service
        .saga_with::<Advance>(timing())
        .start()
        .await
        .unwrap();
    outage.bank.until_called("bob", 1).await;
    stop([former]).await;
    outage.end(remote).await;
}

#[tokio::test]
async fn participant_that_was_down_beyond_the_retention_does_not_pay_a_skipped_payout() {
    let outage = Outage::begin().await;
    outage.skip().await;
    outage.lasts("30 days").await;
    let purge = sqlx::query("DELETE FROM tercet_sdk.tercet_abandoned");
    purge.execute(outage.market.0.pool()).await.unwrap();
    let remote = start_bank(&outage.bank, &outage.of_bank, often()).await;
    outage.end(remote).await;
}

#[tokio::test]
async fn restored_participant_does_not_pay_what_was_skipped_in_the_lost_time() {
    let outage = Outage::begin().await;
    let restored = backup(&outage.of_bank).await;
    outage.skip().await;
    // The original has heard of the skip.
    let told = sqlx::query("UPDATE tercet_sdk.tercet_abandoned SET untold = NULL");
    told.execute(outage.market.0.pool()).await.unwrap();
    let remote = start_bank(&outage.bank, &restored, often()).await;
    outage.end(remote).await;
}

#[tokio::test]
async fn queued_call_is_made_after_a_split() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let whole = bank.replica::<Settlement>(&market, once_a_day()).await;
    let [id] = queue(&whole, ["ann"]).await;
    stop([whole]).await;

    let remote = bank.service(config("bank", &market), &often());
    let remote = remote.start().await.unwrap();
    let sagas = orchestrator(config("market", &market), &remote).await;
    until_status(&sagas, id, "COMPLETED").await;
    stop([sagas, remote]).await;
    assert_eq!(bank.count("ann"), 1);
}

#[tokio::test]
async fn queued_call_is_made_after_its_service_was_renamed() {
    let (bank, market) = (Bank::new(), Market::new().await);
    let former = bank.replica::<Settlement>(&market, once_a_day()).await;
    let [id] = queue(&former, ["ann"]).await;
    stop([former]).await;

    let service = Service::new(config("bazaar", &market)).local_participant("shop", shop);
    let service = service.local_participant("bank", |config| bank.service(config, &often()));
    let service = service.saga_with::<Settlement>(timing());
    let sagas = service.start().await.unwrap();
    until_status(&sagas, id, "COMPLETED").await;
    stop([sagas]).await;
    assert_eq!(bank.count("ann"), 1);
}

#[tokio::test]
async fn release_with_a_further_handler_keeps_the_rate() {
    const AUDIT: Action<()> = Action::new("bank", "audit");
    let (bank, market) = (Bank::new(), Market::new().await);
    let former = bank.replica::<Settlement>(&market, once_a_day()).await;
    queue(&former, []).await;
    stop([former]).await;

    let (outside, audit) = (once_a_day(), async |_: OutsideCall, ()| {
        Ok(Outcome::Done(()))
    });
    let service = market.service().local_participant("bank", |config| {
        let service = bank.service(config, &outside);
        service.handle_outside(AUDIT, &outside, audit)
    });
    let service = service.saga_with::<Settlement>(timing());
    let sagas = service.start().await.unwrap();
    asleep(&sagas, pay::<Settlement>(&sagas, "ann").await).await;
    assert_eq!(bank.count("ann"), 0);
    run(
        &sagas,
        "UPDATE tercet_paces SET last_call = last_call - interval '1 day'",
    )
    .await;
    bank.until_called("ann", 1).await;
    stop([sagas]).await;
}
