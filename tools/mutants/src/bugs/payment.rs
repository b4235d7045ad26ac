//! The payment service.

use crate::bug::{Bug, It};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a refund is sent without its idempotency key",
        file: "services/payment/src/gateway/http.rs",
        before: r#".header("idempotency-key", refund.idempotency_key.as_str())"#,
        after: "",
        test: It("refund_payment::charge_is_refunded_once_with_the_payment_id_as_key"),
    },
    Bug {
        name: "a charge is confirmed without its idempotency key",
        file: "services/payment/src/gateway/http.rs",
        before: r#".header("idempotency-key", key("charge", payment_id, key_number))"#,
        after: "",
        test: It("advance_payment::charge_with_a_lost_answer_is_captured_once"),
    },
    Bug {
        name: "a refund is retried without searching the refunds",
        file: "services/payment/src/app/attempt/refund.rs",
        before: "if record.attempts > 1 {",
        after: "if false {",
        test: It("refund_payment::refund_with_a_lost_answer_is_searched_before_a_retry"),
    },
    Bug {
        name: "a refund is requested without checking the claim",
        file: "services/payment/src/app/advance_payment.rs",
        before: "if !owns_claim {",
        after: "if false {",
        test: It("refund_payment::worker_without_its_claim_does_not_call_the_processor"),
    },
    Bug {
        name: "a charge is confirmed during its undo",
        file: "services/payment/src/app/advance_payment.rs",
        before: "attempt.cancel_charge(&record)",
        after: "attempt.charge(&record)",
        test: It("refund_payment::undo_cancels_a_charge_that_hangs"),
    },
    Bug {
        name: "a payment is claimed before its lease expires",
        file: "services/payment/src/store/payments.rs",
        before: "AND lease_until <= now()",
        after: "",
        test: It("advance_payment::payment_of_a_dead_worker_is_claimed_after_its_lease"),
    },
    Bug {
        name: "the result of a charge does not wait for its undo",
        file: "services/payment/src/store/payments.rs",
        before: "ORDER BY direction DESC FOR UPDATE) AS guard",
        after: "ORDER BY direction DESC) AS guard",
        test: It("guard::result_that_waited_for_an_undo_is_refunded"),
    },
    Bug {
        name: "a small refund with a stored 500 is sent under a second key",
        file: "services/payment/src/app/attempt/refund.rs",
        before: "if refund.amount.minor() > payment.refundable_minor() / 2 {",
        after: "if payment.refundable_minor() > 0 {",
        test: It("stored_errors::small_refund_with_a_stored_500_gets_no_second_key"),
    },
    Bug {
        name: "a 500 that was not replayed spends its key",
        file: "services/payment/src/gateway/client.rs",
        before: r#"&& header("idempotent-replayed") == Some("true")"#,
        after: "",
        test: It("stored_errors::proxys_500_to_a_create_leads_to_no_second_intent"),
    },
    Bug {
        name: "the failure of a refund that is still open is forgotten",
        file: "services/payment/src/app/processor_events.rs",
        before: "Ok(!found.must_repeat)",
        after: "Ok(found.is_empty())",
        test: It("failed_refunds::failure_before_the_success_is_saved_is_not_lost"),
    },
    Bug {
        name: "any signature of a webhook is accepted",
        file: "services/payment/src/gateway/events.rs",
        before: "mac.clone().verify_slice(&sent).is_ok()",
        after: "mac.clone().verify_slice(&sent).is_ok() || !sent.is_empty()",
        test: It("webhooks::webhook_with_a_wrong_signature_age_or_id_is_rejected"),
    },
];
