//! Holds, challenges and captures, by gRPC and by the processor's records.

use std::time::Duration;

use serde_json::Value;
use tercet_contracts::{
    command::command_id,
    payment::v1::{CapturePaymentRequest, HoldPaymentRequest, payment::State},
    saga::v1::{CommandContext, Direction},
};
use tercet_service_kit::client::request;
use tercet_testbed::eventually;
use tonic::{Code, Status};

use super::{
    fixture::{AMOUNT, Saga, WITHIN},
    gateway::gateway,
    rpc::{self, answered},
    startup::Service,
};
use crate::gateway::{Gateway as _, HoldCall, HoldState, IntentId};

const CHALLENGED: &str = "pm_card_threeDSecure2Required";
const RETURN_URL: &str = "https://shop.example/paid";

impl Service {
    async fn hold(&self, saga: Saga, card: &str) -> Saga {
        self.hold_returning_to(saga, card, "").await
    }

    async fn hold_returning_to(&self, saga: Saga, card: &str, url: &str) -> Saga {
        let charge = rpc::charge(saga, card);
        let hold = HoldPaymentRequest {
            context: charge.context,
            payment_id: charge.payment_id,
            order_id: charge.order_id,
            amount_minor: charge.amount_minor,
            currency: charge.currency,
            payment_method: charge.payment_method,
            return_url: url.to_owned(),
            challenge_ttl: Some(Duration::from_hours(1).into()),
            ..Default::default()
        };
        let call = async || {
            self.client
                .clone()
                .hold_payment(request(hold.clone(), WITHIN))
                .await
        };
        answered(call).await.unwrap();
        saga
    }

    async fn challenged(&self) -> Saga {
        let saga = self.hold(Saga::new(), CHALLENGED).await;
        self.has_events(saga, "Challenged").await;
        saga
    }

    async fn capture(&self, saga: Saga) -> Result<(), Status> {
        let step = "capture-payment".to_owned();
        let context = CommandContext {
            command_id: command_id(saga.id, &step, Direction::Forward),
            step,
            ..rpc::context(saga, Direction::Forward)
        };
        let capture = CapturePaymentRequest {
            context: Some(context),
            payment_id: saga.payment.to_string(),
        };
        let call = async || {
            let request = request(capture.clone(), WITHIN);
            self.client.clone().capture_payment(request).await
        };
        answered(call).await.map(drop)
    }

    async fn authenticate(&self, saga: Saga, result: &str) {
        let path = format!("sim/authenticate/{}?result={result}", saga.payment);
        self.sim.post(&path, "none", &[]).await;
    }

    /// Waits for as many events as `wanted` has, and compares them.
    async fn has_events(&self, saga: Saga, wanted: &str) {
        let sql =
            "SELECT substr(event_type, 25) FROM outbox_events WHERE aggregate_id = $1 ORDER BY id";
        let found = eventually(wanted, WITHIN, async || {
            let names = sqlx::query_scalar(sql).bind(saga.payment.to_string());
            let names: Vec<String> = names.fetch_all(self.database.pool()).await.unwrap();
            (names.len() >= wanted.split(' ').count()).then(|| names.join(" "))
        });
        assert_eq!(found.await, wanted);
    }

    async fn intent(&self, saga: Saga) -> Value {
        let mut intents = self.sim.account(saga.payment).await.intents;
        assert_eq!(intents.len(), 1);
        intents.remove(0)
    }

    /// Whether its open challenge has a page to send the browser to.
    async fn has_redirect(&self, saga: Saga) -> bool {
        let intent = IntentId(self.intent(saga).await["id"].as_str().unwrap().to_owned());
        let processor = gateway(&self.sim.url(), WITHIN);
        let state = processor
            .call_hold(&intent, saga.payment.into(), HoldCall::Retrieve)
            .await;
        let Ok(HoldState::Challenged { redirect_url, .. }) = &state else {
            panic!("no open challenge: {state:?}")
        };
        redirect_url.is_some()
    }

    async fn assert_released(&self, saga: Saga, state: State, reason: &str) {
        assert_eq!(self.wait_for(saga, state).await.decline_reason, reason);
        assert_eq!(self.intent(saga).await["status"], "canceled");
    }

    async fn execute(&self, sql: &'static str) -> u64 {
        sqlx::query(sql)
            .execute(self.database.pool())
            .await
            .unwrap()
            .rows_affected()
    }
}

#[tokio::test]
async fn passed_challenge_moves_no_money_before_its_capture() {
    let service = Service::start().await;
    let saga = service.challenged().await;
    let early = service.capture(saga).await.unwrap_err();
    assert_eq!(early.code(), Code::FailedPrecondition);

    // Only polling finds it.
    service.authenticate(saga, "succeeded").await;
    assert_eq!(service.intent(saga).await["held"], AMOUNT);
    service.has_events(saga, "Challenged Held").await;
    assert_eq!(service.execute("SELECT FROM ledger_entries").await, 0);

    for _ in 0..2 {
        service.capture(saga).await.unwrap();
        service.has_events(saga, "Challenged Held Charged").await;
    }
    let charges = service.sim.account(saga.payment).await.charges;
    assert_eq!(
        charges[0]["idempotency_key"],
        format!("capture:{}", saga.payment)
    );
    assert_eq!(service.execute("SELECT FROM ledger_entries").await, 2);
}

#[tokio::test]
async fn challenge_that_fails_or_expires_is_cancelled_at_the_processor() {
    let service = Service::start().await;
    let failed = service.challenged().await;
    service.authenticate(failed, "failed").await;
    service.hold(failed, CHALLENGED).await;
    service
        .assert_released(failed, State::Declined, "AUTHENTICATION_FAILED")
        .await;

    let abandoned = service.challenged().await;
    service
        .execute("UPDATE payments SET challenge_until = now()")
        .await;
    service.hold(abandoned, CHALLENGED).await;
    service
        .assert_released(abandoned, State::Declined, "AUTHENTICATION_EXPIRED")
        .await;
}

#[tokio::test]
async fn undo_releases_a_challenge_that_has_just_been_passed() {
    let service = Service::start().await;
    let saga = service.challenged().await;
    service.authenticate(saga, "succeeded").await;
    service.refund(saga).await;
    service.assert_released(saga, State::Voided, "").await;
    // From a saga whose database was restored.
    service.capture(saga).await.unwrap();
    let declined = "SELECT FROM outbox_events WHERE event_type LIKE '%Declined'";
    assert_eq!(service.execute(declined).await, 1);
}

#[tokio::test]
async fn capture_that_is_refused_or_expired_leaves_no_hold() {
    let service = Service::start().await;
    for (card, reason) in [
        ("pm_sim_capture_refused", "CAPTURE_REFUSED"),
        ("pm_sim_hold_expires", "HOLD_CANCELED"),
    ] {
        let saga = service.hold(Saga::new(), card).await;
        service.has_events(saga, "Held").await;
        service.capture(saga).await.unwrap();
        service.assert_released(saga, State::Declined, reason).await;
    }
}

#[tokio::test]
async fn reason_outlives_a_cancel_whose_result_is_not_saved() {
    let declines = async |card, reason| {
        let service = Service::start().await;
        for refuse_first_decline in [
            "CREATE SEQUENCE declines",
            "GRANT USAGE ON declines TO payment_service",
            "ALTER TABLE payments ADD CHECK (CASE status WHEN 'DECLINED' THEN nextval('declines') > 1 END)",
        ] {
            service.execute(refuse_first_decline).await;
        }
        let saga = service.hold(Saga::new(), card).await;
        if card == CHALLENGED {
            service.has_events(saga, "Challenged").await;
            service.authenticate(saga, "failed").await;
        } else if reason == "CAPTURE_REFUSED" {
            service.has_events(saga, "Held").await;
            service.capture(saga).await.unwrap();
        }
        eventually("the decline", WITHIN, async || {
            let payment = service.get(saga).await;
            let is_declined = payment.state() == State::Declined;
            assert_eq!(payment.decline_reason.is_empty(), !is_declined);
            is_declined.then_some(())
        })
        .await;
        service.assert_released(saga, State::Declined, reason).await;
        service
    };
    // Kept until all have finished: deleting a database blocks the thread on which the other services run.
    let _services = tokio::join!(
        declines(CHALLENGED, "AUTHENTICATION_FAILED"),
        declines("pm_sim_capture_refused", "CAPTURE_REFUSED"),
        declines("pm_card_chargeDeclined", "CARD_DECLINED"),
        declines("pm_sim_500_stored", "PROCESSOR_ERROR"),
    );
}

#[tokio::test]
async fn stored_error_of_a_hold_or_a_capture_is_resolved_by_asking() {
    let service = Service::start().await;
    for card in [
        "pm_sim_500_stored_once",
        "pm_sim_500_stored_acts",
        "pm_sim_capture_500_stored_once",
    ] {
        let saga = service.hold(Saga::new(), card).await;
        service.has_events(saga, "Held").await;
        service.capture(saga).await.unwrap();
        service.has_events(saga, "Held Charged").await;
        assert_eq!(service.intent(saga).await["captured"], AMOUNT, "{card}");
    }
}

#[tokio::test]
async fn challenge_of_any_token_redirects_only_with_a_return_url() {
    let service = Service::start().await;
    for url in [RETURN_URL, ""] {
        let token = service.sim.confirmation_token(CHALLENGED).await;
        for card in [CHALLENGED, &token, &format!("{token}.allowed")] {
            let saga = service.hold_returning_to(Saga::new(), card, url).await;
            service.has_events(saga, "Challenged").await;
            assert_eq!(service.has_redirect(saga).await, !url.is_empty(), "{card}");
        }
    }
}

/// Release 0.1.9 has confirmed the hold, and the database has no record of that: after a crash, or a restore.
#[tokio::test]
async fn hold_key_of_an_earlier_release_keeps_its_parameters() {
    let service = Service::start().await;
    let (sim, amount) = (&service.sim, AMOUNT.to_string());
    for (card, status, events, confirms) in [
        ("pm_card_visa", 200, "Held", 1),
        ("pm_sim_500_stored_acts", 500, "Held", 1),
        ("pm_sim_500_stored_once", 500, "Held", 2),
        (CHALLENGED, 200, "Challenged Held", 1),
    ] {
        let (saga, token) = (Saga::new(), sim.confirmation_token(card).await);
        let id = saga.payment.to_string();
        let form = [
            ("amount", amount.as_str()),
            ("currency", "eur"),
            ("payment_method_types[]", "card"),
            ("metadata[payment_id]", id.as_str()),
            ("capture_method", "manual"),
        ];
        let intent = sim
            .post("v1/payment_intents", &format!("create:{id}"), &form)
            .await;
        let path = format!(
            "v1/payment_intents/{}/confirm",
            intent["id"].as_str().unwrap()
        );
        let form = [
            ("return_url", RETURN_URL),
            ("confirmation_token", token.as_str()),
        ];
        let earlier = sim.send(&path, &format!("hold:{id}"), &form).await;
        assert_eq!(earlier.status().as_u16(), status, "{card}");

        service.hold_returning_to(saga, &token, RETURN_URL).await;
        if card == CHALLENGED {
            service.has_events(saga, "Challenged").await;
            assert!(!service.has_redirect(saga).await);
            service.authenticate(saga, "succeeded").await;
        }
        service.has_events(saga, events).await;
        let intent = service.intent(saga).await;
        assert_eq!(intent["held"], AMOUNT, "{card}");
        assert_eq!(intent["confirm_calls"], confirms, "{card}");
    }
}

#[tokio::test]
async fn replayed_confirm_does_not_show_a_hold_that_is_gone() {
    let service = Service::start().await;
    let saga = service.hold(Saga::new(), "pm_card_visa").await;
    service.has_events(saga, "Held").await;
    let id = service.intent(saga).await["id"].clone();
    let cancel = format!("v1/payment_intents/{}/cancel", id.as_str().unwrap());
    service.sim.post(&cancel, "by hand", &[]).await;
    // As a restored database does, it has never seen the hold.
    for forget in [
        "DELETE FROM command_guards",
        "DELETE FROM gateway_attempts",
        "DELETE FROM payments",
        "DELETE FROM outbox_pending",
        "DELETE FROM outbox_events",
    ] {
        service.execute(forget).await;
    }
    service.hold(saga, "pm_card_visa").await;
    service.has_events(saga, "Declined").await;
}
