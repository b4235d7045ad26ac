//! Sleeping sagas under another release of their program.

use serde::de::DeserializeOwned;
use tercet_sdk::{json, untyped::Reply};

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

    let new = market
        .service()
        .saga::<Coupon<Order>>()
        .start()
        .await
        .unwrap();
    assert_eq!(approve(&new, id, "ann").await, Decided::Applied);
    assert_eq!(approve(&new, id, "bob").await, Decided::TooLate);
    assert!(!new.cancel(id, Failure::new("CANCELLED", "")).await.unwrap());
    stop([new]).await;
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
