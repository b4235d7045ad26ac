//! A running participant answers as the guard's table says. The test takes the place of the orchestrator.

use std::collections::BTreeSet;

use serde_json::Value;
use tercet_contracts::{
    payment::v1::{ChargePaymentRequest, RefundPaymentRequest},
    saga::v1::{CommandAck, CommandContext, DecidedOutcome, Direction},
};
use tercet_grpc_status::decode;
use tercet_testbed::{eventually, kafka};
use tonic::{Code, Status};
use uuid::Uuid;

use super::page;
use crate::fixture::{self, Fixture, SOON};

#[test]
fn answers_match_the_page() {
    fixture::run(async {
        let fixture = Fixture::start("protocol-answers", |options| options).await;
        let mut seen = BTreeSet::new();
        let mut expect = |state: &str, answer: &Result<CommandAck, Status>| {
            let listed = page::row("The guard", "state", state).name("answer");
            assert_eq!(name_of(answer), listed, "{state}: {answer:?}");
            seen.insert(state.to_owned());
        };

        let saga = Saga::new(&fixture);
        expect("fresh", &saga.charge(1).await);
        expect("open", &saga.charge(2).await);
        let stale = saga.charge(1).await;
        expect("stale", &stale);
        assert_eq!(decode(&stale.unwrap_err()).metadata["highest_epoch"], "2");
        // If it marked the charge as undone, no outcome would follow.
        expect("stale", &saga.undo(1).await);

        let outcome = eventually("the charge is decided", SOON, async || {
            fixture.api.release(&saga.payment_id).await;
            saga.charge(2).await.ok()?.decided
        })
        .await;
        expect("decided", &saga.charge(2).await);
        assert_is_published(&fixture, &outcome).await;

        // The order of the table's rows.
        expect("fresh", &saga.undo(2).await);
        expect("undone", &saga.charge(2).await);
        expect("stale", &saga.charge(1).await);

        let overtaken = Saga::new(&fixture);
        expect("fresh", &overtaken.undo(1).await);
        expect("undone", &overtaken.charge(1).await);
        expect("decided", &overtaken.undo(1).await);

        assert_eq!(page::column("The guard", "state"), seen);
        // No audit: these payments have no orders.
        fixture.remove().await;
    });
}

/// The ack's state, or the error's reason.
fn name_of(answer: &Result<CommandAck, Status>) -> String {
    match answer {
        Ok(ack) => ack.state().as_str_name().to_owned(),
        Err(status) => {
            let error = decode(status);
            let expected = (Code::FailedPrecondition, "tercet.dev");
            assert_eq!((error.code, &*error.domain), expected, "{error:?}");
            error.reason
        }
    }
}

async fn assert_is_published(fixture: &Fixture, outcome: &DecidedOutcome) {
    fixture.published().await;
    let topic = format!("{}.payment.events.v1", fixture.stack.topic_prefix());
    let mut records = kafka::read_all(&topic).await.into_iter();
    let record = records.find(|it| it.headers["ce_id"] == outcome.event_id);
    let record = record.expect("the outcome is not on the topic");
    assert_eq!(record.headers["ce_type"], outcome.event_type);
    let json = |bytes| serde_json::from_slice::<Value>(bytes).unwrap();
    assert_eq!(json(&record.payload), json(outcome.payload.as_bytes()));
    for name in page::row("Stored outcome", "field", "headers").names("value") {
        assert_eq!(record.headers[name], outcome.headers[name]);
    }
}

/// The commands of one saga's charge, which the card processor holds until it is released.
struct Saga<'a> {
    fixture: &'a Fixture,
    id: String,
    order_id: String,
    payment_id: String,
}

impl<'a> Saga<'a> {
    fn new(fixture: &'a Fixture) -> Self {
        let [id, order_id, payment_id] = [(); 3].map(|()| Uuid::now_v7().to_string());
        Self {
            fixture,
            id,
            order_id,
            payment_id,
        }
    }

    fn context(&self, direction: Direction, suffix: &str, epoch: i64) -> CommandContext {
        CommandContext {
            saga_id: self.id.clone(),
            command_id: format!("{}:charge-payment:{suffix}", self.id),
            step: "charge-payment".to_owned(),
            direction: direction.into(),
            epoch,
        }
    }

    async fn charge(&self, epoch: i64) -> Result<CommandAck, Status> {
        let service = &self.fixture.payment_service;
        let request = service.request(ChargePaymentRequest {
            context: Some(self.context(Direction::Forward, "forward", epoch)),
            payment_id: self.payment_id.clone(),
            order_id: self.order_id.clone(),
            amount_minor: 1_000,
            currency: "EUR".to_owned(),
            payment_method: "pm_sim_confirm_held".to_owned(),
            ..Default::default()
        });
        let response = service.payment_service().charge_payment(request).await?;
        Ok(response.into_inner().ack.unwrap())
    }

    async fn undo(&self, epoch: i64) -> Result<CommandAck, Status> {
        let service = &self.fixture.payment_service;
        let request = service.request(RefundPaymentRequest {
            context: Some(self.context(Direction::Backward, "backward", epoch)),
            payment_id: self.payment_id.clone(),
            order_id: self.order_id.clone(),
            amount_minor: 1_000,
            currency: "EUR".to_owned(),
        });
        let response = service.payment_service().refund_payment(request).await?;
        Ok(response.into_inner().ack.unwrap())
    }
}
