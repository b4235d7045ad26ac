//! inventory-service and payment-service.

use tercet_harness::stack::Part;
use tercet_order_model::Service;

use super::{
    Report,
    proxy::{self, Behaviour},
};
use crate::fixture::{self, Fixture, without_waiting_for_disks};

pub(super) const RESERVE: &str = "ReserveStock (reserve-stock)";
pub(super) const RELEASE: &str = "ReleaseReservation (reserve-stock)";
pub(super) const COMMIT: &str = "CommitReservation (commit-stock)";
pub(super) const SELL: &str = "CommitReservation (sell-stock)";
pub(super) const UNDO_SELL: &str = "ReturnStock (sell-stock)";
pub(super) const RETURN: &str = "ReturnStock (return-stock)";
pub(super) const RESTOCK: &str = "RestockLines (restock-lines)";
pub(super) const INVENTORY: [&str; 7] =
    [RESERVE, RELEASE, COMMIT, SELL, UNDO_SELL, RETURN, RESTOCK];

const CHARGE: &str = "ChargePayment (charge-payment)";
const UNDO_CHARGE: &str = "RefundPayment (charge-payment)";
const HOLD: &str = "HoldPayment (hold-payment)";
const UNDO_HOLD: &str = "RefundPayment (hold-payment)";
const CAPTURE: &str = "CapturePayment (capture-payment)";
const REFUND: &str = "RefundPayment (refund-payment)";
const REFUND_RETURN: &str = "RefundReturn (refund-return)";
const PAYMENT: [&str; 7] = [
    CHARGE,
    UNDO_CHARGE,
    HOLD,
    UNDO_HOLD,
    CAPTURE,
    REFUND,
    REFUND_RETURN,
];

/// The rules that hold for every command, and that a quick participant gives a chance to test.
const COMMON_RULES: [&str; 8] = [
    "a repeated command",
    "of concurrent copies",
    "a stale epoch",
    "an invalid context",
    "each outcome is published",
    "each reply has the IDs",
    "the partition",
    "all that the check did",
];

#[test]
#[ignore = "slow: make test-all"]
fn our_participants_keep_every_rule_and_their_stock_and_money() {
    fixture::run(async {
        let fixture = Fixture::start("check-ours", without_waiting_for_disks).await;
        // So each trial must give the unit back.
        fixture.api.offer("LAST-ONE", 1).await;
        for (service, options, commands) in [
            (Service::Inventory, "--sku LAST-ONE", INVENTORY),
            (
                Service::Payment,
                "--card pm_card_visa --declined-card pm_card_chargeDeclined",
                PAYMENT,
            ),
        ] {
            let url = fixture.stack.url(Part::of(service));
            let report = Report::of(&url, options, &fixture.operator_variables()).await;
            report.assert_passed();
            for rule in COMMON_RULES {
                assert_eq!(report.commands(rule, "passed"), commands.into(), "{rule}");
            }
            assert!(report.commands("a refusal", "passed").contains(commands[0]));
        }
        let stock = "SELECT on_hand, reserved FROM stock WHERE sku = 'LAST-ONE'";
        let stock = sqlx::query_as(stock).fetch_one(&fixture.pools.inventory);
        assert_eq!(stock.await.ok(), Some((1_i64, 0_i64)));
        let states = sqlx::query_scalar("SELECT DISTINCT status FROM payments ORDER BY 1");
        let states: Vec<String> = states.fetch_all(&fixture.pools.payment).await.unwrap();
        assert_eq!(states, ["DECLINED", "REFUNDED", "VOIDED"]);
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn check_names_each_fault_of_a_payment_participant() {
    fixture::run(async {
        let fixture = Fixture::start("check-payment", without_waiting_for_disks).await;
        let (url, variables) = (
            fixture.stack.url(Part::of(Service::Payment)),
            fixture.operator_variables(),
        );
        let check = async |behaviour| {
            let (url, _serving) = proxy::start(&url, behaviour);
            Report::of(&url, "--card pm_card_visa", &variables).await
        };
        let report = check(Behaviour::WrongOrderId).await;
        report.assert_only_broken(&[("each reply has the IDs", &PAYMENT)]);
        let report = check(Behaviour::WrongPaymentId).await;
        report.assert_only_broken(&[
            ("each reply has the IDs", &PAYMENT),
            ("the key is", &PAYMENT),
        ]);
        let report = check(Behaviour::NoEpochCheck).await;
        report.assert_only_broken(&[("a stale epoch", &PAYMENT)]);

        let first = &["charge-payment:forward", "hold-payment:forward"];
        let report = check(Behaviour::NoGuard(first)).await;
        report.assert_broken_by("a repeated command", &[CHARGE, HOLD]);
        let later = [UNDO_CHARGE, UNDO_HOLD, CAPTURE, REFUND, REFUND_RETURN];
        assert_eq!(
            report.commands("a repeated command", "not_tested"),
            later.into()
        );
        let others = &[
            ":backward",
            "capture-payment:forward",
            "refund-payment:forward",
            "refund-return:forward",
        ];
        let report = check(Behaviour::NoGuard(others)).await;
        report.assert_broken_by("a repeated command", &later);
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn refused_prerequisite_is_listed_as_not_tested() {
    fixture::run(async {
        let fixture = Fixture::start("check-refused", without_waiting_for_disks).await;
        let url = fixture.stack.url(Part::of(Service::Inventory));
        let report = Report::of(&url, "--sku SOLD-OUT", &fixture.operator_variables()).await;
        report.assert_passed();
        assert_eq!(
            report.commands("a stale epoch", "passed"),
            [RESERVE, RELEASE].into()
        );
        assert_eq!(
            report.rule("a stale epoch")["not_tested"][0]["detail"],
            format!("the outcome of {RESERVE} is ReservationRefused")
        );
        fixture.remove().await;
    });
}
