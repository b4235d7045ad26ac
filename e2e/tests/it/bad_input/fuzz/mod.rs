//! Tens of thousands of random calls: valid ones that are changed a little, much, or beyond
//! recognition. Each response says what is wrong or what was done, and the databases contain
//! exactly what the responses say.
//!
//! `make fuzz` draws many, `make test-all` a few. A call with a wrong response is reduced to the
//! simplest one that still fails before it is printed.

mod answer;
mod effects;
mod generate;
mod mutate;
mod take_back;

use std::{
    cell::RefCell,
    collections::BTreeMap,
    future::ready,
    time::{Duration, Instant},
};

use futures::{StreamExt as _, stream};
use http::HeaderValue;
use proptest::{
    strategy::{Strategy, ValueTree},
    test_runner::{Config, RngAlgorithm, TestRng, TestRunner},
};
use prost::bytes::Bytes;
use sqlx::PgPool;
use tercet_contracts::{
    payment::v1::RefundPaymentRequest,
    saga::v1::{CommandContext, Direction},
};
use tercet_harness::stack::{Part, Timings};
use tercet_testbed::eventually;
use tonic::{Code, Status};
use uuid::Uuid;

use super::{KnownData, MethodTable, Wire, part_of, requests, table::TIMEOUT, tables, wire::Call};
use crate::fixture::{self, Fixture, print_line, without_waiting_for_disks};
use answer::Reasons;
use effects::Effects;
use generate::{GeneratedCall, TOO_LATE, draws};
use mutate::Model;

const INPUTS: usize = 2_000;
/// The orders that random commands take back, and the draws for each.
const SALES: usize = 4;
const DRAWS_PER_SALE: usize = 50;
const FUZZING_MAX: Duration = Duration::from_mins(15);
const IN_FLIGHT: usize = 48;
/// Attempts to simplify one failing call.
const SIMPLER_MAX: usize = 300;
/// On a busy machine, large imports keep the catalogue locked for many seconds.
const REPEATED_FOR: Duration = Duration::from_mins(1);
/// IDs from earlier responses that later calls may use.
const SEEN_MAX: usize = 400;
/// Commands that no saga sent: the order service rightly reports their outcomes.
const ALARMS: [&str; 2] = [
    "stock is reserved for less time than asked",
    "an outcome of a saga that does not exist",
];
/// Accepted orders and charges take a while to finish.
const END_WITHIN: Duration = Duration::from_mins(3);

#[test]
#[ignore = "slow: make test-all"]
fn random_calls_are_answered_and_stored_correctly() {
    fixture::run(async {
        let inputs = setting("TERCET_FUZZ_INPUTS").unwrap_or(INPUTS as u64);
        let seed = setting("TERCET_FUZZ_SEED").unwrap_or(1);
        print_line(&format!(
            "fuzz: TERCET_FUZZ_SEED={seed} TERCET_FUZZ_INPUTS={inputs}"
        ));
        let fixture = Fixture::start("fuzz", |options| {
            // A command may be drawn for a running saga, which then finishes only when its budget
            // is exceeded.
            without_waiting_for_disks(options).with_timings(Timings::default())
        })
        .await;
        let fuzz = Fuzz::new(&fixture).await;

        let began = Instant::now();
        let seed = [seed.to_le_bytes(); 4].concat();
        let random = TestRng::from_seed(RngAlgorithm::ChaCha, &seed);
        let mut runner = TestRunner::new_with_rng(Config::default(), random);
        let strategy = draws();
        let drawn = (0..inputs).map(|_| strategy.new_tree(&mut runner).unwrap());
        let in_time = drawn.take_while(|_| began.elapsed() < FUZZING_MAX);
        let wrong: Vec<String> = stream::iter(in_time)
            .map(|tree| fuzz.judge(tree))
            .buffer_unordered(IN_FLIGHT)
            .filter_map(|judged| ready(judged.err()))
            .take(1)
            .collect()
            .await;
        fuzz.report(began.elapsed());
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));

        fixture.all_ended(END_WITHIN).await;
        let effects = fuzz.effects.take();
        let wrong = effects.compare(&fixture.pools).await;
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
        refund_part(&fixture).await;
        no_reservation_ends_soon(&fixture).await;
        fixture.audit().await;

        for call in fuzz.after_audit.take() {
            fuzz.send(&call).await.unwrap();
        }
        for sale in 0..SALES {
            let drawn = (0..DRAWS_PER_SALE).map(|_| strategy.new_tree(&mut runner).unwrap());
            let drawn: Vec<_> = drawn.map(|tree| tree.current()).collect();
            take_back::sell_and_take_back(&fixture, &fuzz, &format!("SALE-{sale}"), &drawn).await;
        }
        healthy(&fixture).await;
        fixture.remove().await;
    });
}

struct Fuzz {
    models: Vec<(Model, Wire)>,
    reasons: Reasons,
    orders: PgPool,
    /// The drawn calls that may take back a sale.
    after_audit: RefCell<Vec<Call>>,
    effects: RefCell<Effects>,
    seen: RefCell<Vec<String>>,
    /// How often each response occurred.
    answers: RefCell<BTreeMap<String, usize>>,
}

impl Fuzz {
    async fn new(fixture: &Fixture) -> Self {
        let known = KnownData::make(fixture).await;
        let seen = known.words();
        let requests = requests();
        let mut models = Vec::new();
        for MethodTable { method, valid, .. } in tables(&known) {
            let model = Model::new(valid, requests[method].clone(), &seen);
            let wire = Wire::connect(fixture.stack.address(part_of(method))).await;
            models.push((model, wire));
        }
        Self {
            models,
            reasons: Reasons::read(),
            orders: fixture.pools.order.clone(),
            after_audit: RefCell::default(),
            effects: RefCell::new(Effects::before(&fixture.pools).await),
            seen: RefCell::new(seen),
            answers: RefCell::default(),
        }
    }

    /// Sends what was drawn. After a wrong response, searches for the simplest call that causes
    /// one.
    async fn judge(&self, mut tree: impl ValueTree<Value = GeneratedCall>) -> Result<(), String> {
        let mut judged = self.send_drawn(&tree.current()).await;
        let mut wrong = None;
        for _ in 0..SIMPLER_MAX {
            let goes_on = match judged {
                Err(why) => {
                    wrong = Some(why);
                    tree.simplify()
                }
                // The call as drawn is right, or was simplified too far.
                Ok(()) => wrong.is_some() && tree.complicate(),
            };
            if !goes_on {
                break;
            }
            judged = self.send_drawn(&tree.current()).await;
        }
        wrong.map_or(Ok(()), Err)
    }

    async fn send_drawn(&self, draw: &GeneratedCall) -> Result<(), String> {
        let (model, _) = &self.models[draw.method.index(self.models.len())];
        let call = model.call(draw, &self.seen.borrow());
        if self.takes_back_a_sale(&call).await {
            self.after_audit.borrow_mut().push(call);
            return Ok(());
        }
        let judged = self.send(&call).await.map(drop);
        judged.map_err(|why| format!("{why}\ndrawn as {draw:#?}"))
    }

    /// Whether the call was accepted, or what is wrong with its response.
    async fn send(&self, call: &Call) -> Result<bool, String> {
        let mut models = self.models.iter();
        let (model, wire) = models
            .find(|(model, _)| model.method() == call.method)
            .unwrap();
        let mut timeouts = call.headers.iter().filter(|(name, _)| *name == TIMEOUT);
        let was_begun = !timeouts.any(|(_, value)| TOO_LATE.contains(&value.to_str().unwrap()));
        let mut answer = wire.call(call.clone()).await;
        let deadline = Instant::now() + REPEATED_FOR;
        while Instant::now() < deadline {
            let code = answer.as_ref().map_or_else(Status::code, |_| Code::Ok);
            if !was_begun || !matches!(code, Code::DeadlineExceeded | Code::Unavailable) {
                break;
            }
            // It may have been processed, or a lock was not available. A client would retry.
            let long_timeout = [HeaderValue::from_static("10S")];
            answer = wire.call(call.clone().with(&TIMEOUT, long_timeout)).await;
        }
        let judged = self.look(model, call, &answer).map(|()| answer.is_ok());
        judged.map_err(|why| format!("{why}\nasked by {call:?}"))
    }

    /// A participant trusts the orchestrator, so it would take back the goods or the money of a real order. The audit
    /// would rightly report that, so such a call is sent after it.
    async fn takes_back_a_sale(&self, call: &Call) -> bool {
        if !take_back::METHODS.contains(&call.method.as_str()) {
            return false;
        }
        let ids = mutate::ids_in(&call.body).map(|(_, id)| Uuid::try_parse_ascii(id).unwrap());
        let is_real = sqlx::query_scalar(
            "SELECT EXISTS (SELECT FROM orders WHERE ARRAY[reservation_id, payment_id] && $1)",
        );
        let is_real = is_real.bind(ids.collect::<Vec<_>>());
        is_real.fetch_one(&self.orders).await.unwrap()
    }

    fn look(
        &self,
        model: &Model,
        call: &Call,
        answer: &Result<Bytes, Status>,
    ) -> Result<(), String> {
        let outcome = match answer {
            Err(status) => self.reasons.check(status, model.request())?,
            Ok(answer) => {
                self.effects.borrow_mut().taken(call, answer)?;
                self.remember(answer);
                "taken".to_owned()
            }
        };
        *self.answers.borrow_mut().entry(outcome).or_default() += 1;
        Ok(())
    }

    fn remember(&self, answer: &Bytes) {
        let mut seen = self.seen.borrow_mut();
        let ids = mutate::ids_in(answer).map(|(_, id)| String::from_utf8_lossy(id).into_owned());
        let room = SEEN_MAX.saturating_sub(seen.len());
        seen.extend(ids.take(room));
    }

    fn report(&self, elapsed: Duration) {
        let answers = self.answers.borrow();
        let calls: usize = answers.values().sum();
        print_line(&format!("fuzz: {calls} calls in {elapsed:.0?}"));
        for (outcome, count) in answers.iter() {
            print_line(&format!("fuzz: {count:>7} {outcome}"));
        }
    }
}

/// Direct charges have no order, so the audit expects them to be undone. The rows list them,
/// because a caller that disconnected early received no response.
async fn refund_part(fixture: &Fixture) {
    let payment_service = fixture.stack.remote(Part::Payment).unwrap();
    for undo in undos(fixture).await {
        let undone = payment_service
            .payment_service()
            .refund_payment(payment_service.request(undo))
            .await;
        undone.unwrap();
    }
    eventually("no payment is in progress", END_WITHIN, async || {
        let open = "SELECT count(*) FROM payments WHERE next_attempt_at IS NOT NULL";
        let open: i64 = sqlx::query_scalar(open)
            .fetch_one(&fixture.pools.payment)
            .await
            .ok()?;
        (open == 0).then_some(())
    })
    .await;
}

async fn undos(fixture: &Fixture) -> Vec<RefundPaymentRequest> {
    let own: Vec<(Uuid, Uuid)> = sqlx::query_as("SELECT payment_id, saga_id FROM orders")
        .fetch_all(&fixture.pools.order)
        .await
        .unwrap();
    let (payments, sagas): (Vec<_>, Vec<_>) = own.into_iter().unzip();
    let charges: Vec<(Uuid, Uuid, i64, String, Uuid, String)> = sqlx::query_as(
        "SELECT payment_id, order_id, amount_minor, currency, charge_saga_id, charge_step
           FROM payments
          WHERE (payment_id, charge_saga_id) NOT IN (SELECT * FROM unnest($1::uuid[], $2::uuid[]))
            AND refund_saga_id IS NULL AND charge_saga_id IS NOT NULL AND NOT is_doubted
            AND status IN ('CHARGING', 'OUTCOME_UNKNOWN', 'CHARGED', 'REFUNDING')",
    )
    .bind(payments)
    .bind(sagas)
    .fetch_all(&fixture.pools.payment)
    .await
    .unwrap();
    let undo = |(payment, order, amount_minor, currency, saga, step)| RefundPaymentRequest {
        context: Some(CommandContext {
            saga_id: Uuid::to_string(&saga),
            command_id: format!("{saga}:{step}:backward"),
            step,
            direction: Direction::Backward.into(),
            epoch: i64::MAX, // no lower than that of any charge
        }),
        payment_id: Uuid::to_string(&payment),
        order_id: Uuid::to_string(&order),
        amount_minor,
        currency,
    };
    charges.into_iter().map(undo).collect()
}

/// The audit expects that no reservation expires while it runs.
async fn no_reservation_ends_soon(fixture: &Fixture) {
    eventually("no reservation expires soon", END_WITHIN, async || {
        let soon = "SELECT count(*) FROM reservations
                     WHERE state = 'PENDING' AND expires_at < now() + interval '20 seconds'";
        let soon: i64 = sqlx::query_scalar(soon)
            .fetch_one(&fixture.pools.inventory)
            .await
            .ok()?;
        (soon == 0).then_some(())
    })
    .await;
}

/// No service panicked or reported an internal error, and all are ready.
async fn healthy(fixture: &Fixture) {
    for part in fixture::services() {
        let url = format!("http://{}/readyz", fixture.stack.admin_address(part));
        let ready = reqwest::get(url).await.unwrap().status();
        assert!(ready.is_success(), "{part}: {ready}");
        let log = std::fs::read_to_string(fixture.stack.log(part)).unwrap();
        let is_bad = |line: &&str| {
            let is_error = [r#""level":"ERROR""#, r#""target":"tercet_"#];
            let is_error = is_error.iter().all(|it| line.contains(it));
            line.contains("panicked") || is_error && !ALARMS.iter().any(|it| line.contains(it))
        };
        assert_eq!(log.lines().find(is_bad), None, "{part}");
    }
}

#[expect(clippy::disallowed_methods, reason = "for a manual run")]
fn setting(name: &str) -> Option<u64> {
    let given = std::env::var(name).ok()?;
    Some(
        given
            .parse()
            .unwrap_or_else(|_| panic!("{name} is a number")),
    )
}
