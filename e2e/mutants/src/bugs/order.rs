//! The order service.

use crate::bug::{Bug, It, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a charge with an unknown outcome is not undone",
        file: "services/order/model/src/saga/place_order.rs",
        before: ".undo(refund_payment),",
        after: ".nothing_to_undo(),",
        test: Unit("saga::place_order::tests::cancel_during_an_unknown_charge_voids_or_refunds_it"),
    },
    Bug {
        name: "a refused credential uses up a saga's attempts",
        file: "services/order/src/saga/acks.rs",
        before: "|| is_credential_refused(status) {",
        after: "|| (is_credential_refused(status) && false) {",
        test: Unit("saga::acks::tests::refused_credential_is_an_outage"),
    },
    Bug {
        name: "a delayed refund counts as done",
        file: "services/order/model/src/saga/place_order.rs",
        before: "Reply::RefundDelayed { reason } => Verdict::Info(Notice::Waiting(reason.clone())),",
        after: "Reply::RefundDelayed { .. } => Verdict::Succeeded,",
        test: Unit("saga::place_order::tests::delayed_refund_keeps_the_saga_waiting"),
    },
    Bug {
        name: "an outcome for an unknown saga is skipped",
        file: "services/order/src/saga/consumer.rs",
        before: "Ok(false) => Err(poison(Poison::UnknownSaga(saga_id))),",
        after: "Ok(false) => Ok(Handled::Skipped),",
        test: It("outcomes::invalid_outcomes_move_to_dead_letters"),
    },
];
