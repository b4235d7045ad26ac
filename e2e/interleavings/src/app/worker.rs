//! Payment's workers. Each call to the processor is a step, and so is saving the result.

use std::{sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use futures::FutureExt as _;

use super::{attempt::Attempt, replay::Replay};
use crate::{
    domain::{AttemptResult, ChargeOutcome, HoldStage, Operation, Status, refund::Origin},
    network::Message,
    processor::{Request, Response},
    rows::{Payments, Worker},
    world::{Kind, Steps, World},
};

/// More attempts than any few faults can cause.
const ATTEMPTS_MAX: i32 = 20;

enum Progress {
    Calls(Request),
    Ended(AttemptResult, Attempt<Replay>),
}

pub(crate) fn steps(steps: &mut Steps<'_>) {
    let it = &steps.from.payment;
    for (index, worker) in it.workers.iter().enumerate() {
        let who = if index == 0 {
            "payment's worker"
        } else {
            "a later worker"
        };
        match worker.run() {
            Some(Progress::Calls(request)) => call(steps, index, who, &request),
            Some(Progress::Ended(result, attempt)) => {
                steps.add(Kind::Due, format!("{who} saves its result"), |world| {
                    let it = &mut world.payment;
                    it.workers.remove(index);
                    it.claims_unsaved -= 1;
                    it.may_have_intent |= attempt
                        .calls
                        .0
                        .iter()
                        .any(|it| it.operation != Operation::CreateIntent);
                    world.save_result(&worker.claim, &result, attempt.intent_id)
                });
            }
            None => steps.add(Kind::Due, format!("{who} continues"), |_| {
                anyhow::bail!("its call is not modelled")
            }),
        }
        steps.add(Kind::Fault, format!("{who} crashes"), |world| {
            world.payment.workers.remove(index);
            Ok(())
        });
    }
    if !it.is_open() {
        return;
    }
    let (kind, text) = match (it.is_due, it.is_leased && !it.workers.is_empty()) {
        (true, false) => (Kind::Due, "a worker claims the payment"),
        (_, true) => (
            Kind::Fault,
            "the payment's lease ends, and another worker claims it",
        ),
        (false, false) => (
            Kind::Fault,
            "the payment's timer fires, and a worker claims it",
        ),
    };
    steps.add(kind, text, |world| world.payment.claim());
    let hold = it.row.as_ref().and_then(|it| it.hold.as_ref());
    if hold.is_some_and(|it| it.stage == HoldStage::Challenged && !it.challenge_left.is_zero()) {
        steps.add(Kind::Due, "the time for the challenge is up", |world| {
            world
                .payment
                .row()?
                .hold
                .as_mut()
                .context("no hold")?
                .challenge_left = Duration::ZERO;
            world.payment.make_due();
            Ok(())
        });
    }
}

fn call(steps: &mut Steps<'_>, index: usize, who: &str, request: &Request) {
    let respond = |world: &mut World, response| {
        world
            .payment
            .workers
            .get_mut(index)
            .context("no such worker")?
            .responses
            .push(response);
        Ok(())
    };
    let asks = format!("{who} asks the processor to {request}");
    steps.add(Kind::Due, &asks, |world| {
        let response = world.processor.execute(request, None);
        respond(world, response)
    });
    for (kind, twist, text) in steps.from.processor.twists(request) {
        steps.add(kind, format!("{asks}, which {text}"), |world| {
            let response = world.processor.execute(request, Some(twist));
            respond(world, response)
        });
    }
    steps.add(
        Kind::Fault,
        format!("{asks}, and the call times out"),
        |world| {
            world.network.insert(Message::LateCall(request.clone()));
            respond(world, Response::TimedOut)
        },
    );
}

impl Payments {
    pub(super) fn claim(&mut self) -> anyhow::Result<()> {
        let all_ended_at_create = self.claims_unsaved == 0 && !self.may_have_intent;
        let row = self.row()?;
        row.attempts += 1;
        ensure!(
            row.attempts <= ATTEMPTS_MAX,
            "the payment's workers never finish"
        );
        let is_undo = row.payment.undo == Some(Origin::Undo);
        let worker = Worker {
            has_no_intent: is_undo
                && row.payment.gateway_intent_id.is_none()
                && all_ended_at_create,
            claim: row.clone(),
            refund: self.open_refund.clone(),
            responses: Vec::new(),
        };
        self.workers.push(worker);
        self.claims_unsaved += 1;
        (self.is_due, self.is_leased) = (true, true);
        Ok(())
    }
}

impl Worker {
    /// A future cannot be cloned. So the attempt runs again from its start, up to its first call without a response.
    fn run(&self) -> Option<Progress> {
        let replay = Arc::new(Replay::new(&self.responses));
        let mut attempt = Attempt::new(Arc::clone(&replay));
        match self.attempt(&mut attempt).now_or_never() {
            Some(result) => Some(Progress::Ended(result, attempt)),
            None => replay.next_request().map(Progress::Calls),
        }
    }

    /// The choice of `Worker::step` in `advance_payment.rs`.
    async fn attempt(&self, attempt: &mut Attempt<Replay>) -> AttemptResult {
        let (claim, payment) = (&self.claim, &self.claim.payment);
        match (&self.refund, &claim.hold) {
            (Some(refund), _) if payment.status == Status::Refunding => {
                match attempt.read_refunds(claim, refund).await {
                    Ok((intent, listed)) => {
                        attempt
                            .refund(payment, intent, refund.clone(), &listed)
                            .await
                    }
                    Err(result) => result,
                }
            }
            _ if self.has_no_intent => AttemptResult::Charge(ChargeOutcome::Canceled),
            _ if payment.must_be_canceled() => attempt.cancel_charge(claim).await,
            (_, Some(hold)) => attempt.hold(claim, hold).await,
            (_, None) => attempt.charge(claim).await,
        }
    }
}
