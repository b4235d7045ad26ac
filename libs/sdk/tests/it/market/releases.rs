//! Sleeping sagas under another release of their program.

use serde::de::DeserializeOwned;
use tercet_sdk::{Timing, json, untyped::Reply};

use super::*;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Grown {
    cents: i64,
    #[serde(default)]
    gift: bool,
}

#[tokio::test]
async fn old_replica_leaves_a_saga_with_a_new_field_to_the_new_one() {
    let market = Market::new().await;
    let release = async || {
        market
            .service()
            .saga::<Sale<Grown>>()
            .start()
            .await
            .unwrap()
    };
    let (old, new, id) = (market.run().await, release().await, Uuid::now_v7());
    new.start_once::<Sale<Grown>>(
        id,
        Grown {
            cents: 1,
            gift: true,
        },
    )
    .await
    .unwrap();
    asleep_at(&new, id, "start").await;
    stop([new]).await;

    let cancel = old.cancel(id, Failure::new("CANCELLED", "")).await;
    let decision = old.decide_step(id, START, Outcome::Done(())).await;
    assert_eq!(
        [cancel.unwrap_err().kind(), decision.unwrap_err().kind()],
        [ErrorKind::Unavailable; 2]
    );
    // The old replica has tried that timer once it has fired a later one.
    let own = order(&old).await;
    expire(&old, id).await;
    expire(&old, own).await;
    asleep_at(&old, own, "review").await;
    let left = old.saga(id).await.unwrap();
    assert_eq!((&*left.step, left.stuck_reason), ("start", None));
    assert!(left.next_action_at <= Some(old.saga(own).await.unwrap().updated_at));

    // Without a release that can read it, it is flagged after a while, and still stays due.
    let overdue = sqlx::query(
        "UPDATE sagas SET next_action_at = now() - interval '2 min' WHERE subject_id = $1",
    );
    overdue.bind(id).execute(old.db()).await.unwrap();
    let flagged = until(&old, id, "it is flagged", |saga| {
        saga.stuck_reason.is_some()
    })
    .await;
    assert!(flagged.next_action_at < left.next_action_at);
    let new = release().await;
    asleep_at(&new, id, "review").await;
    stop([old, new]).await;
}

#[tokio::test]
async fn finished_saga_answers_a_repeat_after_its_steps_were_removed() {
    let market = Market::new().await;
    let old = market.run().await;
    let id = order(&old).await;
    done(&old, id, START).await;
    approve(&old, id, "ann").await;
    done(&old, id, RECEIPT).await;
    until_status(&old, id, "COMPLETED").await;
    stop([old]).await;

    let new = rentals::<0>(&market, quick()).start().await.unwrap();
    assert_eq!(approve(&new, id, "ann").await, Decided::Applied);
    assert_eq!(approve(&new, id, "bob").await, Decided::TooLate);
    assert!(!new.cancel(id, Failure::new("CANCELLED", "")).await.unwrap());
    stop([new]).await;
}

const ASK: Action<Order> = Action::new("office", "ask");

/// Release 0 starts the sagas. Each other one changes one thing.
struct Rental<const RELEASE: usize>;

impl<const RELEASE: usize> Saga for Rental<RELEASE> {
    saga!(name = "rental", data = Order);
    const DEADLINE: Option<Duration> = if RELEASE == 1 { Some(DAY) } else { None };
    const LONG_WAITS: &[&str] = if RELEASE == 2 { &["BANK"] } else { &[] };

    fn steps() -> Vec<Step<Self>> {
        let days = |release: usize| if RELEASE == release { 2 * DAY } else { DAY };
        let handler = if RELEASE == 3 {
            Action::new("office", "other").as_step("ask")
        } else {
            ASK
        };
        let ask = handler
            .with(|order: &Order| Order {
                cents: order.cents + i64::from(RELEASE == 4),
            })
            .undoable()
            .only_if(|order: &Order| order.cents > if RELEASE == 5 { 10 } else { 0 })
            .budget(days(6))
            .attempts_max(if RELEASE == 7 { 5 } else { 4 });
        vec![
            // It is done, so only its undo matters.
            RESERVE
                .with(|_| format!("{}", RELEASE == 8))
                .undoable()
                .budget(days(14)),
            Step::delay("pause", days(9)),
            if RELEASE == 10 {
                ask
            } else {
                ask.may_wait(days(11))
            },
            START.until(
                |_| std::time::UNIX_EPOCH + DAY * if RELEASE == 12 { 2 } else { 1 },
                Otherwise::Continue,
            ),
        ]
    }

    fn budget_before_pivot() -> Option<Duration> {
        Some(DAY * if RELEASE == 13 { 2 } else { 1 })
    }
}

fn rentals<const RELEASE: usize>(market: &Market, timing: Timing) -> Service {
    async fn ask(_: Call<'_>, _: Order) -> Result<Outcome> {
        Ok(Outcome::waiting("APPROVAL"))
    }
    async fn withdraw(_: Call<'_>, _: Order) -> Result {
        Ok(())
    }
    let office = |config| {
        let with =
            |service: Service, action| service.handle(action, ask).handle_undo(action, withdraw);
        [ASK, Action::new("office", "other")]
            .into_iter()
            .fold(Service::new(config), with)
    };
    market
        .service()
        .local_participant("office", office)
        .saga_with::<Rental<RELEASE>>(timing)
}

/// It learns its price, and a review follows above `LIMIT`.
struct Quote<const LIMIT: i64>;

const PRICE: Wait<i64> = Wait::named("price");

impl<const LIMIT: i64> Saga for Quote<LIMIT> {
    saga!(name = "quote", data = i64);

    fn steps() -> Vec<Step<Self>> {
        let review = REVIEW.within(DAY, Otherwise::Undo);
        vec![
            PRICE.within(DAY, Otherwise::Undo),
            START.within(DAY, Otherwise::Continue),
            review.only_if(|cents| *cents > LIMIT),
        ]
    }

    fn learn_from(step: &str, cents: &mut i64, reply: &Reply) {
        *cents = PRICE.result_in(step, reply).unwrap_or(*cents);
    }
}

#[tokio::test]
async fn check_compares_the_terms_for_what_a_saga_has_learned() {
    let (market, id) = (Market::new().await, Uuid::now_v7());
    let sagas = market.service().saga::<Quote<50>>().start().await.unwrap();
    sagas.start::<Quote<50>>(id, 0).await.unwrap();
    let priced = sagas.decide_step(id, PRICE, Outcome::Done(70)).await;
    assert_eq!(priced.unwrap(), Decided::Applied);
    assert_eq!(changes(market.service().saga::<Quote<60>>()).await, "");
    let found = changes(market.service().saga::<Quote<80>>()).await;
    assert_eq!(found, "1 review's condition");
    // This one differs only for the data of the start, which some functions of a step still get.
    let found = changes(market.service().saga::<Quote<-1>>()).await;
    assert_eq!(found, "1 review's condition");
    stop([sagas]).await;
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct WithCoupon {
    cents: i64,
    coupon: Option<String>,
}

/// It has a coupon only during its reservation, whose undo therefore needs former data.
struct Coupon<D>(PhantomData<D>);

impl<D> Saga for Coupon<D>
where
    D: Clone + std::fmt::Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    saga!(name = "coupon", data = D);

    fn steps() -> Vec<Step<Self>> {
        vec![
            START.within(DAY, Otherwise::Continue),
            RESERVE.with(|_| String::new()).undoable(),
            REVIEW.within(DAY, Otherwise::Undo),
        ]
    }

    fn learn_from(step: &str, data: &mut D, _: &Reply) {
        let coupon = (step == "start").then_some("SPRING");
        *data = D::deserialize(json!({ "cents": 1, "coupon": coupon })).unwrap();
    }
}

#[tokio::test]
async fn check_names_a_field_that_only_former_data_has() {
    let (market, id) = (Market::new().await, Uuid::now_v7());
    let old = market.service().saga::<Coupon<WithCoupon>>();
    let (sagas, coupon) = (old.start().await.unwrap(), None);
    let started = sagas.start::<Coupon<_>>(id, WithCoupon { cents: 1, coupon });
    started.await.unwrap();
    done(&sagas, id, START).await;
    asleep_at(&sagas, id, "review").await;
    let new = market.service().saga::<Coupon<Order>>();
    let gaps = new.check_deployment().await.unwrap().gaps;
    assert!(
        matches!(&*gaps, [gap] if gap.text.contains("loses the field coupon")),
        "{gaps:?}"
    );
    // If it is deployed anyway, it must not undo the reservation without the coupon.
    let new = new.start().await.unwrap();
    let cancel = new.cancel(id, Failure::new("CANCELLED", "")).await;
    assert_eq!(cancel.unwrap_err().kind(), ErrorKind::Unavailable);
    stop([sagas, new]).await;
}

/// It cannot sleep. Release 1 gives it a deadline, and each release has its items in another order.
struct Basket<const RELEASE: u32>;

const PACK: Action<[u32; 2]> = Action::new("packer", "pack");

impl<const RELEASE: u32> Saga for Basket<RELEASE> {
    saga!(name = "basket", data = ());
    const DEADLINE: Option<Duration> = if RELEASE == 0 { None } else { Some(DAY) };

    fn steps() -> Vec<Step<Self>> {
        vec![PACK.with(|()| [RELEASE % 2, 1 - RELEASE % 2]).pivot()]
    }
}

#[tokio::test]
async fn check_names_a_new_deadline_of_a_saga_that_cannot_sleep_but_not_the_order_of_a_set() {
    let market = Market::new().await;
    let packer = || {
        let pack = async |_, _| Err(tercet_sdk::Error::retry_after(DAY));
        let outside = tercet_sdk::Outside::new();
        let packer = |config| Service::new(config).handle_outside(PACK, &outside, pack);
        market.service().local_participant("packer", packer)
    };
    let first = packer().saga::<Basket<0>>().start().await.unwrap();
    first.start::<Basket<0>>(Uuid::now_v7(), ()).await.unwrap();
    let second = packer().saga::<Basket<1>>().start().await.unwrap();
    second.start::<Basket<1>>(Uuid::now_v7(), ()).await.unwrap();
    let found = changes(packer().saga::<Basket<2>>()).await;
    assert_eq!(found, "1 its deadline");
    stop([first, second]).await;
}

/// Each with the number of its sagas.
async fn changes(service: Service) -> String {
    let gaps = service.check_deployment().await.unwrap().gaps;
    assert!(gaps.iter().all(|gap| gap.is_change), "{gaps:?}");
    let short =
        |gap: &tercet_sdk::Gap| format!("{} {}", gap.sagas, gap.text.split(": ").nth(1).unwrap());
    gaps.iter()
        .map(short)
        .collect::<Vec<_>>()
        .join(", ")
        .replace(" changes", "")
}

#[tokio::test]
async fn check_names_each_change_that_a_sleeping_saga_would_meet() {
    let (market, timing) = (&Market::new().await, Timing::default);
    let sagas = rentals::<0>(market, timing()).start().await.unwrap();
    for cents in [5, 50] {
        let id = sagas
            .start::<Rental<0>>(Uuid::now_v7(), Order { cents })
            .await
            .unwrap();
        until(&sagas, id, "it sleeps", |saga| saga.step == "pause").await;
    }
    for (release, expected) in [
        (rentals::<0>(market, timing()), ""),
        (rentals::<1>(market, timing()), "2 its deadline"),
        (rentals::<2>(market, timing()), "2 its long waits"),
        (
            rentals::<3>(market, timing()),
            "2 ask's handler, 2 ask's undo's handler",
        ),
        (
            rentals::<4>(market, timing()),
            "2 ask's argument.cents, 2 ask's undo's argument.cents",
        ),
        (rentals::<5>(market, timing()), "1 ask's condition"),
        (rentals::<6>(market, timing()), "2 ask's budget"),
        (rentals::<7>(market, timing()), "2 ask's limit of errors"),
        (
            rentals::<8>(market, timing()),
            "2 reserve's undo's argument",
        ),
        (rentals::<9>(market, timing()), "2 pause's limit"),
        (rentals::<10>(market, timing()), "2 ask's limit"),
        (rentals::<11>(market, timing()), "2 ask's limit"),
        (rentals::<12>(market, timing()), "2 start's limit"),
        (
            rentals::<13>(market, timing()),
            "2 its budget before the pivot",
        ),
        (rentals::<14>(market, timing()), ""),
        (rentals::<0>(market, quick()), "2 its pauses"),
    ] {
        assert_eq!(changes(release).await, expected);
    }

    // An earlier SDK stored no terms.
    let forget = sqlx::query("DELETE FROM saga_log WHERE entry = 'SAGA_TERMS'");
    assert_eq!(forget.execute(sagas.db()).await.unwrap().rows_affected(), 2);
    assert_eq!(changes(rentals::<0>(market, timing())).await, "");
    assert_eq!(
        changes(rentals::<1>(market, timing())).await,
        "2 its deadline"
    );
    assert_eq!(
        changes(rentals::<9>(market, timing())).await,
        "2 pause's limit"
    );
    stop([sagas]).await;
}
