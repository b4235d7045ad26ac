//! Clients that arrive independently, whatever the system does, and their record.

mod customer;
mod kinds;
mod record;

use std::{convert::Infallible, ops::Range, sync::Arc, time::Duration};

use anyhow::anyhow;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use tercet_client::{remote::Remote, service::Service};
use tercet_contracts::order::v1::{OrderLine, PlaceOrderRequest};
use tokio::{
    sync::Semaphore,
    task::JoinSet,
    time::{Instant, sleep_until},
};

pub(crate) use kinds::{KINDS, catalogue, ending};
pub(crate) use record::{Answer, Entry, Loss, Record, customer_id, recovery};

use crate::cluster::Instance;
use customer::{CALL_TIMEOUT, Customer, POLLS_MAX, Shop};
use kinds::{Kind, PRODUCTS, sku};

/// Around the time that a call takes, so that some of these calls are abandoned during their commit.
const PATIENCE_MS: Range<u64> = 2..60;

/// The clients stop when this is dropped.
#[derive(Debug)]
pub(crate) struct Clients {
    shop: Arc<Shop>,
    running: JoinSet<()>,
}

impl Clients {
    pub(crate) fn new(record: Arc<Record>) -> anyhow::Result<Self> {
        let instances =
            Instance::of(Service::Order).map(|it| remote(&format!("http://{}", it.grpc_proxy())));
        let instances = instances.map(|remote| Ok((remote?, Semaphore::new(POLLS_MAX))));
        let instances = instances.collect::<anyhow::Result<_>>()?;
        Ok(Self {
            shop: Arc::new(Shop {
                instances,
                record,
                browser: reqwest::Client::builder()
                    .no_proxy()
                    .timeout(CALL_TIMEOUT)
                    .build()?,
            }),
            running: JoinSet::new(),
        })
    }

    /// Starts clients as a Poisson process, until the future is dropped. Those that have arrived continue.
    pub(crate) async fn arrive(
        &mut self,
        seed: u64,
        rate: u32,
        with_new_kinds: bool,
    ) -> anyhow::Result<Infallible> {
        let (mut random, mut next) = (StdRng::seed_from_u64(!seed), Instant::now());
        loop {
            let gap = -(1.0 - random.random::<f64>()).ln() / f64::from(rate);
            next += Duration::from_secs_f64(gap.abs());
            sleep_until(next).await;
            let kind = KINDS.choose_weighted(&mut random, |it| {
                it.share * u32::from(with_new_kinds || !it.is_new())
            })?;
            let entry = Entry {
                loss: self.shop.record.present_loss(),
                ..Entry::new(kind, next)
            };
            let mut entries = self.shop.record.entries();
            let customer = Customer {
                shop: self.shop.clone(),
                number: entries.len(),
                request: request(kind, entries.len(), &mut random),
                patience: Duration::from_millis(random.random_range(PATIENCE_MS)),
            };
            entries.push(entry.clone());
            self.running.spawn(customer.run(entry));
            while let Some(ended) = self.running.try_join_next() {
                ended?;
            }
        }
    }
}

/// A client of the order service at `url`.
pub(crate) fn remote(url: &str) -> anyhow::Result<Remote> {
    Remote::new(Service::Order.facts().program, url, CALL_TIMEOUT).map_err(|it| anyhow!(it.what))
}

fn request(kind: &Kind, number: usize, random: &mut StdRng) -> PlaceOrderRequest {
    let count = random.random_range(1..=3);
    let mut skus: Vec<_> = (0..count)
        .map(|_| sku(random.random_range(0..PRODUCTS)))
        .collect();
    skus.extend(kind.extra_sku.map(str::to_owned));
    let line = |sku| OrderLine {
        sku,
        quantity: 1,
        ..Default::default()
    };
    let card = kind.cards.choose(random).copied().unwrap_or_default();
    PlaceOrderRequest {
        customer_id: customer_id(number),
        currency: "EUR".to_owned(),
        payment_method: card.to_owned(),
        lines: skus.into_iter().map(line).collect(),
        customer_present: kind.has_hold,
        ..Default::default()
    }
}
