//! Queued payouts whose services go down, split, or get other names and handlers.

use tercet_sdk::{Outside, OutsideCall};

use super::{bank::*, limits::close_or_skip, *};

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

#[tokio::test]
async fn participant_that_was_down_does_not_pay_a_skipped_payout() {
    let bank = Bank::new();
    let [market, other_market, of_bank] = [
        Market::new().await,
        Market::new().await,
        Market::new().await,
    ];
    let start_bank = async |outside| {
        let service = bank.service(config("bank", &of_bank), &outside);
        service.start().await.unwrap()
    };
    let remote = start_bank(once_a_day()).await;
    let sagas = orchestrator(config("market", &market), &remote).await;
    let [by_hand, waiting] = queue(&sagas, ["ann", "bob"]).await;
    stop([remote]).await;
    run(
        &sagas,
        "UPDATE sagas SET stuck_reason = 'TIME_IS_UP' WHERE data = '\"ann\"'",
    )
    .await;
    close_or_skip(&sagas, sagas.saga(by_hand).await.unwrap().saga_id, false).await;
    stop([sagas]).await;

    // The bank returns a minute later, and its orchestrator does not reach it. Another one's later payout passes.
    let later = "UPDATE tercet_sdk.tercet_orchestrators SET reported_at = reported_at - interval '1 minute'";
    sqlx::query(later).execute(of_bank.0.pool()).await.unwrap();
    let remote = start_bank(often()).await;
    let others = orchestrator(config("bazaar", &other_market), &remote).await;
    until_status(&others, pay::<Settlement>(&others, "cy").await, "COMPLETED").await;
    assert_eq!(["ann", "bob"].map(|seller| bank.count(seller)), [0, 0]);

    let sagas = orchestrator(config("market", &market), &remote).await;
    until_status(&sagas, waiting, "COMPLETED").await;
    assert_eq!(run(&remote, "TABLE tercet_queued_calls").await, 0);
    stop([sagas, others, remote]).await;
    assert_eq!(["ann", "bob"].map(|seller| bank.count(seller)), [0, 1]);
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
