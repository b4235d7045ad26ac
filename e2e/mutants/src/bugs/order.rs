//! The order service.

use crate::bug::{Bug, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "an order whose money is withdrawn is claimed unawares",
        file: "services/order/src/domain/after_sale/shipping.rs",
        before: "withdrawn_minor > 0 && !accepts_withdrawn",
        after: "withdrawn_minor < 0 && !accepts_withdrawn",
        test: Unit(
            "domain::after_sale::tests::withdrawn_money_stops_a_claim_that_does_not_accept_it_and_no_parcel",
        ),
    },
    Bug {
        name: "a return refunds more than its share",
        file: "services/order/src/domain/after_sale/returns.rs",
        before: "amount_minor == share_minor",
        after: "amount_minor >= share_minor",
        test: Unit("domain::after_sale::tests::return_refunds_a_stated_amount_from_0_to_its_share"),
    },
    Bug {
        name: "a shipped order is cancelled after its release",
        file: "services/order/src/domain/after_sale/mod.rs",
        before: "is_with_warehouse()",
        after: "is_claimed",
        test: Unit(
            "domain::after_sale::tests::customer_gets_no_money_for_what_is_claimed_or_shipped_or_after_the_limit",
        ),
    },
    Bug {
        name: "a customer returns shipped units",
        file: "services/order/src/domain/after_sale/returns.rs",
        before: "request.only_unshipped || party != Party::Shop",
        after: "request.only_unshipped",
        test: Unit(
            "domain::after_sale::tests::customer_gets_no_money_for_what_is_claimed_or_shipped_or_after_the_limit",
        ),
    },
    Bug {
        name: "an order that is being cancelled is claimed",
        file: "services/order/src/domain/after_sale/shipping.rs",
        before: "self.check_confirmed()?;",
        after: "",
        test: Unit(
            "domain::after_sale::tests::only_a_confirmed_order_is_claimed_shipped_or_returned",
        ),
    },
    Bug {
        name: "a carrier's early report takes all lines",
        file: "services/order/src/domain/after_sale/shipping.rs",
        before: " && !report.is_from_carrier()",
        after: "",
        test: Unit(
            "domain::after_sale::tests::reports_lead_to_the_same_parcels_in_any_order_and_twice",
        ),
    },
    Bug {
        name: "each return is rounded alone, and a cent is lost",
        file: "services/order/src/domain/after_sale/returns.rs",
        before: "let before = self.after_sale.returned(sku);",
        after: "let before = 0;",
        test: Unit(
            "domain::after_sale::tests::returns_agree_with_a_plain_model_of_money_and_units",
        ),
    },
    Bug {
        name: "a unit is returned twice",
        file: "services/order/src/domain/after_sale/returns.rs",
        before: "check_within(lines, &kept)?;",
        after: "",
        test: Unit(
            "domain::after_sale::tests::returns_agree_with_a_plain_model_of_money_and_units",
        ),
    },
    Bug {
        name: "shipping costs are refunded twice",
        file: "services/order/src/domain/after_sale/returns.rs",
        before: "any(|earlier| earlier.refunds_shipping)",
        after: "any(|_| false)",
        test: Unit(
            "domain::after_sale::tests::share_has_the_tax_and_discount_of_its_line_and_a_part_of_the_order_s",
        ),
    },
    Bug {
        name: "a higher total than the expected one is charged",
        file: "services/order/src/domain/draft.rs",
        before: "minor != total.minor",
        after: "minor > total.minor",
        test: Unit("domain::draft::tests::any_other_total_than_the_expected_one_is_refused"),
    },
    Bug {
        name: "an outcome for an unknown saga is skipped",
        file: "services/order/src/saga/consumer.rs",
        before: "return Ok(false);",
        after: "return Ok(true);",
        test: Unit("tests::outcomes::invalid_outcomes_move_to_dead_letters"),
    },
    Bug {
        name: "a reply about another order moves the saga",
        file: "services/order/src/saga/reply_check.rs",
        before: "Uuid::try_parse(&id) != Ok(own)",
        after: "Uuid::try_parse(&id).is_err()",
        test: Unit("tests::outcomes::invalid_outcomes_move_to_dead_letters"),
    },
    Bug {
        name: "a refused capture leaves the stock sold",
        file: "services/order/src/saga/place.rs",
        before: ".undo(return_stock)",
        after: ".nothing_to_undo()",
        test: Unit("saga::place::tests::refused_capture_undoes_all_three_steps"),
    },
    Bug {
        name: "an open challenge counts as a hold",
        file: "services/order/src/saga/commands.rs",
        before: "Reply::Waiting { reason: CHALLENGE_OPEN.to_owned() }",
        after: "Reply::Done",
        test: Unit("saga::place::tests::refused_capture_undoes_all_three_steps"),
    },
    Bug {
        name: "a charge with an unknown outcome is not undone",
        file: "services/order/src/saga/place.rs",
        before: "charge_payment).undo(undo_payment)",
        after: "charge_payment).nothing_to_undo()",
        test: Unit("saga::place::tests::cancel_during_an_unknown_charge_voids_or_refunds_it"),
    },
    Bug {
        name: "a saga is closed while its money may still move",
        file: "services/order/src/app/back_office/sagas/intervene.rs",
        before: ".is_some_and(awaits_answer)",
        after: ".is_some_and(|reason| awaits_answer(reason) && reason.is_empty())",
        test: Unit("tests::intervene::stuck_saga_is_closed_with_its_order_confirmed_or_cancelled"),
    },
    Bug {
        name: "a delayed refund counts as done",
        file: "services/order/src/saga/reply.rs",
        before: "Self::Waiting { reason } => Verdict::Info(Notice::Waiting(reason.clone())),",
        after: "Self::Waiting { .. } => Verdict::Succeeded,",
        test: Unit("saga::place::tests::delayed_refund_keeps_the_saga_waiting"),
    },
];
