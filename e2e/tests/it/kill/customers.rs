//! Customers that keep ordering while services are killed. Each call is repeated under one key
//! until it is answered, and some orders are cancelled.

use std::time::Duration;

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use tercet_contracts::order::v1::Order;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep},
};
use tonic::Code;
use uuid::Uuid;

use crate::fixture::{ApiClient, Basket, FINISHES_WITHIN, Fixture};

const CUSTOMERS: u64 = 4;
const PAUSE_MAX_MS: u64 = 900;
const CANCEL_AFTER_MAX_MS: u64 = 1_200;
const RELEASE_AFTER: Duration = Duration::from_millis(1_500);

/// The pause between two attempts.
const RETRY_AFTER: Duration = Duration::from_millis(100);

const PLENTY: &str = "KILL-PLENTY";
const OTHER: &str = "KILL-OTHER";
/// Expires during the charge.
const SCARCE: &str = "KILL-SCARCE";

/// A card, how likely it is, and how many of ten such orders are cancelled.
const CARDS: [(&str, u32, u32); 8] = [
    ("pm_card_visa", 8, 1),
    ("pm_card_chargeDeclined", 3, 0),
    ("pm_sim_confirm_acts_then_times_out", 4, 6),
    ("pm_sim_confirm_times_out", 2, 3),
    ("pm_sim_confirm_acts_late", 2, 4),
    ("pm_sim_confirm_held", 2, 3),
    ("pm_sim_slow", 2, 5),
    ("pm_sim_500_stored", 1, 0),
];
const DELAYED: &str = "pm_sim_confirm_held";

/// The running customers.
pub(super) struct Customers {
    leave: watch::Sender<bool>,
    ordering: JoinSet<Vec<String>>,
}

impl Customers {
    pub(super) async fn come(fixture: &Fixture, seed: u64) -> Self {
        fixture.api.offer(PLENTY, 100_000).await;
        fixture.api.offer(OTHER, 100_000).await;
        fixture.api.offer(SCARCE, 40).await;
        let (leave, leaving) = watch::channel(false);
        let mut ordering = JoinSet::new();
        for customer in 0..CUSTOMERS {
            let random = StdRng::seed_from_u64(seed ^ (customer + 1));
            ordering.spawn(order(fixture.api.clone(), random, leaving.clone()));
        }
        Self { leave, ordering }
    }

    /// Stops them. Returns the IDs of all their orders.
    pub(super) async fn go(self) -> Vec<String> {
        self.leave.send_replace(true);
        self.ordering.join_all().await.concat()
    }
}

async fn order(api: ApiClient, mut random: StdRng, leaving: watch::Receiver<bool>) -> Vec<String> {
    let mut placed = Vec::new();
    while !*leaving.borrow() {
        let (card, _, cancelled_of_ten) =
            *CARDS.choose_weighted(&mut random, |card| card.1).unwrap();
        let order = place(&api, basket(card, &mut random)).await;
        placed.push(order.order_id.clone());
        if random.random_ratio(cancelled_of_ten, 10) {
            sleep(Duration::from_millis(
                random.random_range(0..CANCEL_AFTER_MAX_MS),
            ))
            .await;
            cancel(&api, &order).await;
        } else if card == DELAYED {
            sleep(RELEASE_AFTER).await;
            // The processor may not have the payment yet. It is then held back until its budget is
            // exceeded.
            api.release(&order.payment_id).await;
        }
        sleep(Duration::from_millis(random.random_range(0..PAUSE_MAX_MS))).await;
    }
    placed
}

fn basket(card: &'static str, random: &mut StdRng) -> Basket {
    let second = if random.random_ratio(1, 4) {
        SCARCE
    } else {
        OTHER
    };
    let quantity = random.random_range(1..=3);
    Basket::new(card, &[(PLENTY, quantity), (second, 1)])
}

/// The service may crash before, while and after it places the order, so the call is repeated until
/// it is answered.
pub(crate) async fn place(api: &ApiClient, basket: Basket) -> Order {
    let key = Uuid::now_v7().to_string();
    let deadline = Instant::now() + FINISHES_WITHIN;
    loop {
        let status = match api.try_place_under(&key, &basket).await {
            Ok((order, _)) => return order,
            Err(status) => status,
        };
        let refused = matches!(
            status.code(),
            Code::InvalidArgument | Code::NotFound | Code::FailedPrecondition
        );
        assert!(!refused, "{basket:?}: {status:?}");
        assert!(Instant::now() < deadline, "no answer: {status:?}");
        sleep(RETRY_AFTER).await;
    }
}

/// Before or after the stock is being committed. In between the call is rejected as retryable, and
/// is not repeated.
async fn cancel(api: &ApiClient, order: &Order) {
    let deadline = Instant::now() + FINISHES_WITHIN;
    while let Err(status) = api.cancel(&order.order_id).await {
        if status.code() == Code::Aborted {
            return;
        }
        assert!(Instant::now() < deadline, "no answer: {status:?}");
        sleep(RETRY_AFTER).await;
    }
}
