//! Plays histories side by side in one system, phase by phase, and judges them.

mod judge;

use std::{rc::Rc, time::Duration};

use tercet_contracts::order::v1::Order;
use tercet_harness::stack::{Broker, Part};
use tercet_order_model::Service;
use tercet_testbed::eventually;
use tokio::time::{Instant, sleep};

use super::{
    calls::{Clients, HTTP, each},
    history::{History, Phase, Setup},
    observe::observe,
    operator, oracle,
    play::{Play, pass_hours},
    report::Failure,
    requests::{SHARED, SOLD_OUT},
    rest::Rest,
    trouble::Disturber,
    world::STOCK,
};
use crate::{
    connect::{files::Files, tokens::Issuer},
    fixture::{self, FINISHES_WITHIN, Fixture, NEVER, print_line, receiver::Receiver},
    recover::scene::{self, SKU, VISA, as_owner, back_up, stop_and_restore},
};

/// Between the starts of two services.
const START_GAP: Duration = Duration::from_millis(700);
/// An order has one return at a time, and each may need a round to begin and one to be settled.
const CLOSING_ROUNDS_MAX: usize = 14;
/// The relay skips the events that are stored from now on. The restore replaces the table, and so ends that.
const STALL_RELAY: &str =
    "ALTER TABLE outbox_pending ALTER next_attempt_at SET DEFAULT now() + interval '1 day'";

struct Batch {
    fixture: Fixture,
    shop: Receiver,
    plays: Vec<Play>,
    rest: Rest,
    disturber: Disturber,
    /// The keys of the tokens.
    _files: Files,
}

/// Numbers of histories.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Counts {
    pub(super) with_person: usize,
    pub(super) exchange_named_beside_a_wait: usize,
}

pub(super) async fn run(histories: Vec<History>, setup: &Setup) -> (Vec<Failure>, Counts) {
    let began = Instant::now();
    let mut batch = Box::pin(Batch::start(histories, setup)).await;
    if setup.databases.is_empty() {
        batch.play(Phase::BeforeBackup).await;
        Box::pin(batch.play_in_trouble(&[])).await;
        batch.disturber.end_lag().await;
        batch.play(Phase::AfterRecovery).await;
        Box::pin(batch.judge_answers()).await;
    } else {
        Box::pin(batch.play_with_restore(setup)).await;
    }
    Box::pin(batch.close()).await;
    let (failures, with_person) = Box::pin(batch.judge(setup)).await;
    print_line(&format!(
        "{setup:?}: {} histories, {with_person} left to a person, {} faults, {:.0?}",
        batch.plays.len(),
        failures.len(),
        began.elapsed()
    ));
    let plays = batch.plays.iter();
    let named = plays.filter(|it| it.world.was_exchange_named_beside_a_wait);
    let counts = Counts {
        with_person,
        exchange_named_beside_a_wait: named.count(),
    };
    // Otherwise its databases and logs stay.
    if failures.is_empty() {
        batch.fixture.remove().await;
    }
    (failures, counts)
}

impl Batch {
    async fn start(histories: Vec<History>, setup: &Setup) -> Self {
        let shop = Receiver::start(|_| Some(200)).await;
        let disturber = Disturber::new(setup.trouble).await;
        let (files, issuer) = (Files::new(), Issuer::es256());
        let orchestrator = issuer.token("order-service", "service");
        let mut fixture = Fixture::start("histories", |mut options| {
            if let Disturber::Kafka(kafka) = &disturber {
                options.broker = Broker::Kafka(kafka.brokers().to_owned());
            }
            // The retries of the charges that wait would otherwise be most of the work.
            options.timings.resolve_after = Duration::from_secs(2);
            if setup.has_tokens {
                let keys = files.write("jwks", &issuer.jwks());
                for part in fixture::services() {
                    options = options.with_variable(part, "AUTH_JWKS_FILE", &keys);
                }
                options = options.with_variable(Part::Order(0), "TERCET_TOKEN", &orchestrator);
                options =
                    options.with_variable(Part::Order(0), "ORDER_RESTRICT_CUSTOMERS", "false");
            }
            options = shop
                .add_to(fixture::without_waiting_for_disks(options))
                .with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "1500")
                // A charge waits until its step, however slow the machine.
                .with_variable(
                    Part::Gateway,
                    "GATEWAY_HANG_MS",
                    &NEVER.as_millis().to_string(),
                )
                // No order is refused because others wait, for example for a recovery.
                .with_variable(Part::Order(0), "ORDER_WAIT_MAX_MS", "3600000");
            options
                .extra
                .insert(Part::Order(1), options.extra[&Part::Order(0)].clone());
            options.with_order_instances(setup.order_instances)
        })
        .await;
        if setup.has_tokens {
            fixture.sign_in(&issuer.token("ann", "operator"), &orchestrator);
        }
        let clients = Rc::new(Clients::new(&fixture, setup.has_tokens.then_some(issuer)));
        let plays = histories.into_iter().enumerate();
        let plays: Vec<_> = plays
            .map(|(number, it)| Play::new(number, it, shop.clone(), Rc::clone(&clients)))
            .collect();
        for (sku, stock) in [(SKU, STOCK), (SHARED, 10_000), (SOLD_OUT, 0)] {
            fixture.api.offer(sku, stock).await;
        }
        each(plays.iter().map(|it| fixture.api.offer(&it.sku, STOCK))).await;
        Self {
            fixture,
            shop,
            plays,
            rest: Rest::default(),
            disturber,
            _files: files,
        }
    }

    /// `late` are the databases that are backed up meanwhile.
    async fn play_in_trouble(&mut self, late: &[Service]) {
        self.disturber.begin(&self.fixture).await;
        let playing = play_phase(
            &self.fixture,
            &mut self.plays,
            &mut self.rest,
            Phase::AfterBackup,
        );
        tokio::join!(Box::pin(back_up(&self.fixture, late)), Box::pin(playing));
        if !matches!(self.disturber, Disturber::None) {
            self.judge_progress().await;
        }
        self.disturber.end_outage().await;
    }

    async fn play(&mut self, phase: Phase) {
        Box::pin(play_phase(
            &self.fixture,
            &mut self.plays,
            &mut self.rest,
            phase,
        ))
        .await;
    }

    async fn play_with_restore(&mut self, setup: &Setup) {
        let bystander = scene::buy(&self.fixture, 1).await;
        self.play(Phase::BeforeBackup).await;
        let early = setup.databases.len() - usize::from(setup.has_late_backup);
        let (early, late) = setup.databases.split_at(early);
        tokio::join!(
            Box::pin(back_up(&self.fixture, early)),
            Box::pin(play_phase(
                &self.fixture,
                &mut self.plays,
                &mut self.rest,
                Phase::DuringBackup
            ))
        );
        Box::pin(self.play_in_trouble(late)).await;
        let placed = self.plays.iter_mut().filter(|it| it.is_placed());
        each(placed.map(|it| it.note_confirmation(&self.fixture))).await;
        self.fixture.published().await;
        if setup.databases.contains(&Service::Order) {
            as_owner(&self.fixture, Service::Order, STALL_RELAY).await;
        }
        self.play(Phase::Unpublished).await;
        Box::pin(self.restore_and_start(setup)).await;
        if setup.is_recovery_late {
            self.wait_for_webhooks().await;
            self.rest.wait(&self.fixture).await;
        }
        self.play(Phase::BeforeRecovery).await;
        Box::pin(self.recover(&bystander)).await;
        self.play(Phase::AfterRecovery).await;
        Box::pin(self.judge_answers()).await;
        // Cases that waited for a dispute, a pending refund or a saga can end now.
        Box::pin(self.close()).await;
        Box::pin(operator::recover(
            &self.fixture,
            &mut self.plays,
            &bystander,
        ))
        .await;
        each(self.plays.iter_mut().map(Play::repeat_all)).await;
    }

    async fn restore_and_start(&mut self, setup: &Setup) {
        let second = (1..setup.order_instances).map(Part::Order);
        for part in second.clone() {
            self.fixture.stack.kill9(part).await.unwrap();
        }
        stop_and_restore(&mut self.fixture, &setup.databases).await;
        for service in Service::ALL {
            if !setup.databases.contains(&service) {
                self.fixture.stack.kill9(Part::of(service)).await.unwrap();
            }
        }
        self.play(Phase::Outage).await;
        self.disturber.end_lag().await;
        for part in setup
            .start_order
            .iter()
            .map(|it| Part::of(*it))
            .chain(second)
        {
            self.fixture.stack.restart_unready(part).await.unwrap();
            sleep(START_GAP).await;
        }
        for part in Part::services(setup.order_instances) {
            let url = format!("http://{}/readyz", self.fixture.stack.admin_address(part));
            eventually("the service is ready", FINISHES_WITHIN, async || {
                HTTP.get(&url).send().await.ok()?.error_for_status().ok()
            })
            .await;
        }
        self.rest = Rest::default();
    }

    async fn recover(&mut self, bystander: &Order) {
        Box::pin(operator::recover(&self.fixture, &mut self.plays, bystander)).await;
        let seen = observe(&self.fixture, &self.plays).await;
        for (play, seen) in self.plays.iter_mut().zip(&seen) {
            play.faults
                .extend((0..2).filter_map(|line| oracle::judge_recovery(&play.world, seen, line)));
            play.faults
                .extend(oracle::recovery_of_exchange(&play.world, seen));
        }
        each(self.plays.iter_mut().map(Play::repeat_all)).await;
        self.rest.wait(&self.fixture).await;
    }

    /// Ends all that is open outside Tercet: disputes, pending refunds, charges, challenges, and calls that are due.
    async fn close(&mut self) {
        let fixture = &self.fixture;
        for play in &mut self.plays {
            self.shop.set_refused(&play.order.order_id, false);
            play.may_be_blocked = false;
            if play.has_open_dispute {
                play.dispute(fixture, "won", 1).await;
            }
        }
        each(
            self.plays
                .iter()
                .map(|it| it.simulate(fixture, "release", "")),
        )
        .await;
        self.rest.wait(fixture).await;
        let orders: Vec<_> = self.plays.iter().map(|it| &it.order).collect();
        pass_hours(fixture, &orders).await;
        for _ in 0..CLOSING_ROUNDS_MAX {
            self.rest.wait(fixture).await;
            let are_busy = each(self.plays.iter_mut().map(|it| async move {
                let has_settled = it.simulate(fixture, "settle_refunds", "").await;
                it.retry_returns(fixture).await || has_settled
            }))
            .await;
            if !are_busy.contains(&true) {
                break;
            }
        }
    }

    /// After a kill, the consumers get their partitions only when the old session has timed out.
    async fn wait_for_webhooks(&self) {
        let order = self.fixture.api.place(VISA, &[(SKU, 1)]).await;
        eventually("webhooks arrive", FINISHES_WITHIN, async || {
            self.shop.events_of(&order.order_id).pop()
        })
        .await;
    }
}

/// The steps of a phase that follow its last awaited one overlap with what comes next, such as the backup.
async fn play_phase(fixture: &Fixture, plays: &mut [Play], rest: &mut Rest, phase: Phase) {
    while plays.iter().any(|it| it.has_awaited_step(phase)) {
        let due = plays.iter_mut().filter(|it| it.has_awaited_step(phase));
        each(due.map(|it| it.advance(fixture, phase))).await;
        rest.wait(fixture).await;
    }
    each(plays.iter_mut().map(|it| it.advance(fixture, phase))).await;
}
