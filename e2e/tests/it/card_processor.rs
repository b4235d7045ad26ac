//! A card processor's failed refunds, disputes and 3-D Secure, from the processor to the order and the operator.

use std::time::Duration;

use serde_json::Value;
use tercet_contracts::{
    order::v1::{Order, order::State},
    payment::v1::ListDisputesRequest,
};
use tercet_harness::stack::Part;
use tercet_inspect::audit;
use tercet_testbed::eventually;
use tokio::process::Command;

use crate::{
    fixture::{self, Fixture, SOON, program},
    settlement,
};

const SKU: &str = "E2E-PROCESSOR";

async fn ordered(fixture: &Fixture, card: &'static str) -> Order {
    let order = fixture.api.place(card, &[(SKU, 1)]).await;
    fixture.api.ended(&order.order_id).await
}

async fn cancelled(fixture: &Fixture, order: &Order) -> Order {
    fixture.api.cancel(&order.order_id).await.unwrap();
    fixture.api.ended(&order.order_id).await
}

/// The output of a command that succeeds.
async fn tercet(fixture: &Fixture, arguments: &str) -> String {
    let mut command = Command::new(program("tercet"));
    command.args(arguments.split(' ')).env("USER", "ann");
    command.env("TERCET_ORDER_URL", fixture.stack.url(Part::Order(0)));
    command.env("TERCET_PAYMENT_URL", fixture.stack.url(Part::Payment));
    let output = command.output().await.unwrap();
    assert!(output.status.success(), "{arguments}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "slow: make test-all"]
fn failed_refund_reaches_order_and_operator_without_a_webhook() {
    fixture::run(async {
        let fixture = Fixture::start("failed-refund", |options| {
            options
                .with_variable(Part::Gateway, "GATEWAY_WEBHOOK_FAULTS", "lose")
                .with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "300")
        })
        .await;
        fixture.api.offer(SKU, 5).await;
        let order = ordered(&fixture, "pm_card_visa").await;
        let (id, payment) = (&order.order_id, &order.payment_id);
        cancelled(&fixture, &order).await;
        fixture.fail_refunds(&order).await;

        assert_eq!(
            fixture.shows_failed_refund(&order, true).await.stage,
            "cancelled; a refund failed, an operator must act (EXPIRED_OR_CANCELED_CARD)"
        );
        let words = [
            "waits for 10.00 EUR",
            "tercet payment repaid",
            "REFUND req_",
        ];
        fixture.why_becomes(id, "REFUND_FAILED", &words).await;
        let shown = tercet(&fixture, &format!("payment get {payment}")).await;
        assert!(
            shown.contains("waits for 10.00 EUR") && shown.contains(" req_"),
            "{shown}"
        );
        let listed = tercet(&fixture, "payment failed-refunds --json").await;
        let listed: Value = serde_json::from_str(&listed).unwrap();
        assert_eq!(listed[0]["payment_id"], **payment);
        eventually("the metric has it", SOON, async || {
            let failed = fixture.measured(Part::Payment, "tercet_payment_refunds_failed");
            (failed.await? > 0.0).then_some(())
        })
        .await;
        fixture.published().await;
        let report = audit::audit(&fixture.sources, Duration::ZERO)
            .await
            .unwrap();
        let broken: Vec<_> = report.findings().map(|(name, _)| name).collect();
        assert_eq!(broken, ["FAILED_REFUNDS_ARE_RESOLVED"]);
        assert_eq!(
            settlement::agreed(&fixture).await,
            3,
            "charge, refund, failure"
        );

        let repaid = format!("payment repaid {payment} 10.00 --reason transfer");
        tercet(&fixture, &repaid).await;
        assert_eq!(
            fixture.shows_failed_refund(&order, false).await.stage,
            "cancelled"
        );
        eventually("the history has all four events", SOON, async || {
            let history = tercet(&fixture, &format!("order history {id}")).await;
            let events = [
                " RefundFailed",
                "OrderRefundFailed",
                "FailedRefundResolved",
                "OrderRefundResolved",
            ];
            events.iter().all(|it| history.contains(it)).then_some(())
        })
        .await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn disputes_outside_refunds_and_3ds_cards_have_defined_ends() {
    fixture::run(async {
        let fixture = Fixture::start("webhooks", |options| options).await;
        fixture.api.offer(SKU, 5).await;

        // The budgets are endless here, so only the decline can have cancelled it.
        let order = ordered(&fixture, "pm_card_authenticationRequired").await;
        let reason = order.cancel_reason.unwrap();
        assert_eq!(reason.reason, "AUTHENTICATION_REQUIRED");
        assert!(reason.message.contains("3-D Secure"), "{reason:?}");

        let order = ordered(&fixture, "pm_card_visa").await;
        fixture.refund_outside(&order, "300").await;
        fixture
            .payment_when(&order, |it| it.refunded_minor == 300)
            .await;
        assert_eq!(cancelled(&fixture, &order).await.state(), State::Cancelled);

        for end in ["won", "lost"] {
            let order = ordered(&fixture, "pm_card_visa").await;
            fixture.dispute(&order, "needs_response").await;
            let words = ["10.00 EUR is withdrawn"];
            fixture
                .why_becomes(&order.order_id, "DISPUTED", &words)
                .await;
            fixture.shows_withdrawn(&order, order.total_minor).await;
            assert_eq!(
                cancelled(&fixture, &order).await.stage,
                "confirmed; it could not be cancelled (CHARGE_DISPUTED); money is withdrawn"
            );
            fixture.dispute(&order, end).await;
            assert_eq!(cancelled(&fixture, &order).await.state(), State::Cancelled);
        }
        // Three charges, three refunds, two disputes and a reversal.
        assert_eq!(settlement::agreed(&fixture).await, 9);
        assert!(fixture.webhooks("accepted").await > 0.0);
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn pending_refund_waits_visibly_and_its_saga_is_not_overdue() {
    fixture::run(async {
        let fixture = Fixture::start("pending-refund", |options| options).await;
        fixture.api.offer(SKU, 5).await;
        let order = ordered(&fixture, "pm_sim_refund_held").await;
        let (id, payment) = (&order.order_id, &order.payment_id);
        fixture.api.cancel(id).await.unwrap();

        let words = ["10.00 EUR", "INSUFFICIENT_FUNDS", "add funds"];
        fixture.why_becomes(id, "REFUND_PENDING", &words).await;
        let shown = tercet(&fixture, &format!("payment get {payment}")).await;
        assert!(shown.contains("(INSUFFICIENT_FUNDS)"), "{shown}");
        eventually("only the refund's metric has the wait", SOON, async || {
            let refund = "tercet_payment_refund_pending_oldest_seconds";
            let refund = fixture.measured(Part::Payment, refund).await?;
            let labels = [("kind", "cancel-order"), ("status", "RUNNING")];
            let live = fixture
                .measured_as(Part::Order(0), "tercet_sagas", &labels)
                .await?;
            let oldest = "tercet_saga_oldest_live_seconds";
            let oldest = fixture.measured_as(Part::Order(0), oldest, &labels[..1]);
            (refund > 0.0 && live > 0.0 && oldest.await? <= 0.0).then_some(())
        })
        .await;
        fixture.published().await;
        fixture.audit().await;

        let settle = format!("sim/settle_refunds/{payment}");
        fixture.post_to_processor(&settle, &[]).await;
        assert_eq!(fixture.api.ended(id).await.state(), State::Cancelled);
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn operator_checks_and_lists_disputes_and_reads_the_processors_message() {
    fixture::run(async {
        let fixture = Fixture::start("disputes", |options| {
            options.with_variable(Part::Gateway, "GATEWAY_WEBHOOK_FAULTS", "lose")
        })
        .await;
        fixture.api.offer(SKU, 5).await;
        for (change, expected) in [
            (
                "lost&returned=300",
                "10.00 EUR withdrawn and 3.00 EUR returned",
            ),
            ("prevented&refund=true", "WON (PREVENTED)"),
            ("needs_response", "OPEN (NEEDS_RESPONSE)"),
        ] {
            let payment = ordered(&fixture, "pm_card_visa").await.payment_id;
            let path = format!("sim/dispute/{payment}?status={change}");
            fixture.post_to_processor(&path, &[]).await;
            let shown = tercet(&fixture, &format!("payment check {payment}")).await;
            assert!(shown.contains(expected), "{shown}");
        }
        let lost = tercet(&fixture, "payment disputes --state lost --json").await;
        let lost: Vec<Value> = serde_json::from_str(&lost).unwrap();
        assert_eq!((lost.len(), &lost[0]["reinstated_minor"]), (1, &300.into()));

        let (remote, mut states) = (&fixture.payment_service, Vec::new());
        let mut page = ListDisputesRequest {
            page_size: 1,
            ..ListDisputesRequest::default()
        };
        for _ in 0..3 {
            let request = remote.request(page.clone());
            let answer = remote.payment_admin_service().list_disputes(request).await;
            let answer = answer.unwrap().into_inner();
            states.extend(answer.disputes.into_iter().map(|it| it.processor_status));
            page.page_token = answer.next_page_token;
        }
        assert_eq!(states, ["NEEDS_RESPONSE", "PREVENTED", "LOST"]);
        assert_eq!(page.page_token, "");

        let refused = ordered(&fixture, "pm_sim_confirm_refused").await.payment_id;
        let shown = tercet(&fixture, &format!("payment get {refused}")).await;
        assert!(shown.contains("CONFIRM: HTTP 400"), "{shown}");
        fixture.close().await;
    });
}
