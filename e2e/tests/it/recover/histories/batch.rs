//! Plays histories side by side in one system, phase by phase, and judges them.

use std::time::Duration;

use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::eventually;
use tokio::time::{Instant, sleep};

use super::{
    calls::{HTTP, each, update},
    history::{History, Phase, Restore},
    observe::{audit, observe},
    operator,
    oracle::{self, Fault, Rule},
    play::{Play, pass_hours},
    report::Failure,
    rest::Rest,
    world::STOCK,
};
use crate::{
    fixture::{self, FINISHES_WITHIN, Fixture, NEVER, print_line, receiver::Receiver},
    recover::scene::{self, SKU, VISA, as_owner, back_up, stop_and_restore},
};

/// Between the starts of two services.
const START_GAP: Duration = Duration::from_millis(700);
/// An order has one return at a time, and each may need a round to begin and one to be settled.
const CLOSING_ROUNDS_MAX: usize = 14;
/// A fault counts when no figure of any fault has changed for so long.
const FINAL_AFTER: Duration = Duration::from_secs(12);
/// The relay skips the events that are stored from now on. The restore replaces the table, and so ends that.
const STALL_RELAY: &str =
    "ALTER TABLE outbox_pending ALTER next_attempt_at SET DEFAULT now() + interval '1 day'";

/// A return that waits behind a pending refund begins its own only when its saga asks again, which may be in an hour.
const ASK_AGAIN: &str = "UPDATE sagas SET next_action_at = now()
    WHERE subject_id = ANY ($1::text[]::uuid[]) AND waiting_reason = 'REFUND_PENDING' AND next_action_at > now()";

struct Batch {
    fixture: Fixture,
    shop: Receiver,
    plays: Vec<Play>,
    rest: Rest,
}

pub(super) async fn run(histories: Vec<History>, restore: &Restore) -> Vec<Failure> {
    let began = Instant::now();
    let mut batch = Box::pin(Batch::start(histories)).await;
    if restore.databases.is_empty() {
        batch.play(Phase::BeforeBackup).await;
    } else {
        Box::pin(batch.play_with_restore(restore)).await;
    }
    Box::pin(batch.close()).await;
    let (failures, with_person) = Box::pin(batch.judge(restore)).await;
    print_line(&format!(
        "{restore:?}: {} histories, {with_person} left to a person, {} faults, {:.0?}",
        batch.plays.len(),
        failures.len(),
        began.elapsed()
    ));
    // Otherwise its databases and logs stay.
    if failures.is_empty() {
        batch.fixture.remove().await;
    }
    failures
}

impl Batch {
    async fn start(histories: Vec<History>) -> Self {
        let shop = Receiver::start(|_| Some(200)).await;
        let fixture = Fixture::start("histories", |options| {
            shop.add_to(fixture::without_waiting_for_disks(options))
                .with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "300")
                // A charge waits until its step, however slow the machine.
                .with_variable(
                    Part::Gateway,
                    "GATEWAY_HANG_MS",
                    &NEVER.as_millis().to_string(),
                )
                // No order is refused because others wait, for example for a recovery.
                .with_variable(Part::Order(0), "ORDER_WAIT_MAX_MS", "3600000")
        })
        .await;
        let plays = histories.into_iter().enumerate();
        let plays: Vec<_> = plays
            .map(|(number, it)| Play::new(number, it, shop.clone()))
            .collect();
        fixture.api.offer(SKU, STOCK).await;
        each(plays.iter().map(|it| fixture.api.offer(&it.sku, STOCK))).await;
        Self {
            fixture,
            shop,
            plays,
            rest: Rest::default(),
        }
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

    async fn play_with_restore(&mut self, restore: &Restore) {
        let bystander = scene::buy(&self.fixture, 1).await;
        self.play(Phase::BeforeBackup).await;
        let early = restore.databases.len() - usize::from(restore.has_late_backup);
        let (early, late) = restore.databases.split_at(early);
        tokio::join!(
            Box::pin(back_up(&self.fixture, early)),
            Box::pin(play_phase(
                &self.fixture,
                &mut self.plays,
                &mut self.rest,
                Phase::DuringBackup
            ))
        );
        tokio::join!(
            Box::pin(back_up(&self.fixture, late)),
            Box::pin(play_phase(
                &self.fixture,
                &mut self.plays,
                &mut self.rest,
                Phase::AfterBackup
            ))
        );
        let placed = self.plays.iter_mut().filter(|it| it.is_placed());
        each(placed.map(|it| it.note_confirmation(&self.fixture))).await;
        self.fixture.published().await;
        if restore.databases.contains(&Service::Order) {
            as_owner(&self.fixture, Service::Order, STALL_RELAY).await;
        }
        self.play(Phase::Unpublished).await;
        Box::pin(self.restore_and_start(restore)).await;
        if restore.is_recovery_late {
            self.wait_for_webhooks().await;
            self.rest.wait(&self.fixture).await;
        }
        self.play(Phase::BeforeRecovery).await;
        Box::pin(self.recover(&bystander)).await;
        self.play(Phase::AfterRecovery).await;
        // Cases that waited for a dispute, a pending refund or a saga can end now.
        Box::pin(self.close()).await;
        Box::pin(operator::recover(
            &self.fixture,
            &mut self.plays,
            &bystander,
        ))
        .await;
    }

    async fn restore_and_start(&mut self, restore: &Restore) {
        stop_and_restore(&mut self.fixture, &restore.databases).await;
        for service in Service::ALL {
            if !restore.databases.contains(&service) {
                self.fixture.stack.kill9(Part::of(service)).await.unwrap();
            }
        }
        self.play(Phase::Outage).await;
        for service in &restore.start_order {
            self.fixture
                .stack
                .restart_unready(Part::of(*service))
                .await
                .unwrap();
            sleep(START_GAP).await;
        }
        for part in fixture::services() {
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
                .extend(oracle::judge_recovery(&play.world, seen));
        }
        each(
            self.plays
                .iter_mut()
                .map(|it| it.repeat_calls(&self.fixture)),
        )
        .await;
        self.rest.wait(&self.fixture).await;
    }

    /// Ends all that is open outside Tercet: disputes, pending refunds, charges, challenges, and calls that are due.
    async fn close(&mut self) {
        let fixture = &self.fixture;
        for play in &mut self.plays {
            self.shop.set_refused(&play.order.order_id, false);
            play.may_be_blocked = false;
            if play.has_open_dispute {
                play.dispute(fixture, "won").await;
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
        let ids: Vec<_> = orders.iter().map(|it| it.order_id.clone()).collect();
        for _ in 0..CLOSING_ROUNDS_MAX {
            update(fixture, Service::Order, ASK_AGAIN, &ids).await;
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

    /// Also returns how many histories were judged only on wrong movements, because a person has their order.
    async fn judge(&self, restore: &Restore) -> (Vec<Failure>, usize) {
        self.wait_for_webhooks().await;
        let faults = self.lasting_faults(restore).await;
        let seen = observe(&self.fixture, &self.plays).await;
        let judged = self.plays.iter().zip(&seen);
        let with_person = judged
            .filter(|(play, seen)| oracle::is_with_person(&play.world, seen))
            .count();
        let findings = audit(&self.fixture).await;
        let mut failures = Vec::new();
        for ((play, mut faults), seen) in self.plays.iter().zip(faults).zip(seen) {
            if seen.is_waiting_unpaid() && play.claim(&self.fixture).await.is_some() {
                faults.push((
                    Rule::UnpaidOrderIsClaimed,
                    "all its money is gone".to_owned(),
                ));
            }
            faults.extend(play.faults.iter().cloned());
            if !play.world.has_open_case {
                let ids = [
                    &play.order.order_id,
                    &play.order.payment_id,
                    &play.order.reservation_id,
                ];
                let own = findings
                    .iter()
                    .filter(|it| ids.iter().any(|id| it.contains(*id)));
                faults.extend(own.map(|it| (Rule::AuditObjects, it.clone())));
            }
            failures.extend(faults.into_iter().map(|(rule, figures)| Failure {
                rule,
                figures: format!("{figures} (order {})", play.order.order_id),
                history: play.history.clone(),
                restore: restore.clone(),
            }));
        }
        (failures, with_person)
    }

    /// For each play. Events may still be on their way, so a fault is judged again until nothing changes.
    async fn lasting_faults(&self, restore: &Restore) -> Vec<Vec<Fault>> {
        const HURRY: &str = "UPDATE webhook_deliveries SET next_attempt_at = now()
            WHERE order_id = ANY ($1::text[]::uuid[]) AND next_attempt_at > now()";
        let ids: Vec<_> = self
            .plays
            .iter()
            .map(|it| it.order.order_id.clone())
            .collect();
        let has_lost_stock = restore.databases.contains(&Service::Inventory);
        let (mut known, mut changed) = (Vec::new(), Instant::now());
        loop {
            update(&self.fixture, Service::Order, HURRY, &ids).await;
            let seen = observe(&self.fixture, &self.plays).await;
            let judged = self.plays.iter().zip(&seen);
            let faults: Vec<_> = judged
                .map(|(play, seen)| oracle::judge(&play.world, seen, has_lost_stock))
                .collect();
            if faults.iter().all(Vec::is_empty) {
                return faults;
            }
            if !known.contains(&faults) {
                known.push(faults);
                changed = Instant::now();
            } else if changed.elapsed() > FINAL_AFTER {
                return faults;
            }
            sleep(Duration::from_secs(1)).await;
        }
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
