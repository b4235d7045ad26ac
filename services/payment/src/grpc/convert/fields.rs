//! The fields that several requests have.

use tercet_grpc_status::FieldViolations;
use tercet_participant::protocol::complete;
use tonic::Status as GrpcStatus;

use crate::domain::{Currency, Money, PaymentId};

pub(super) fn money(minor: i64, currency: &str, violations: &mut FieldViolations) -> Option<Money> {
    let currency = violations.take("currency", Currency::parse(currency));
    // Checked here, too, because `Money` needs a valid currency first.
    violations.check(minor > 0, "amount_minor", "must be 1 or more");
    Money::new(minor, currency?).ok()
}

/// Of a request without other fields.
pub(crate) fn payment_id(text: &str) -> Result<PaymentId, GrpcStatus> {
    let mut violations = FieldViolations::default();
    let id = violations.take("payment_id", PaymentId::parse(text));
    complete(id, violations)
}
