//! What an operator can do about a stuck saga. `tercet why` and the console say the same.

use std::fmt::Display;

use tercet_saga::{COMMAND_REJECTED, NO_ACK, RESTORED, TIME_IS_UP};

/// The way out for one saga.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct Remedy {
    /// What happens without an operator.
    pub next: Option<&'static str>,
    pub advice: Option<String>,
}

/// `program` is the one that has the saga's outstanding command.
pub fn remedy(id: impl Display, reason: &str, is_backward: bool, program: &str) -> Remedy {
    remedy_by_capture(id, reason, is_backward, program, true)
}

/// The same where it is known whether money was captured.
pub fn remedy_by_capture(
    id: impl Display,
    reason: &str,
    is_backward: bool,
    program: &str,
    is_captured: bool,
) -> Remedy {
    let retried =
        Some("it is still retried: an outcome of the outstanding command ends it at any time");
    let (next, advice) = match reason {
        RESTORED => (
            None,
            Some(format!(
                "a database was restored to an older state, and the participant has undone this step: \
                 `tercet saga compensate {id} --reason WHY` undoes the rest"
            )),
        ),
        "UNKNOWN_DEFINITION" => (
            None,
            Some("start an order-service that has the definition it was started with".to_owned()),
        ),
        "CORRUPT_ROW" => (
            None,
            Some(format!(
                "repair the row {id} of the table sagas: its log says what is wrong"
            )),
        ),
        NO_ACK | TIME_IS_UP => (
            retried,
            Some(format!(
                "find out why {program} does not answer; then it continues, immediately with \
                 `tercet saga retry {id} --reason WHY`"
            )),
        ),
        COMMAND_REJECTED => (
            retried,
            Some(format!(
                "{program} rejects the command: its log and `tercet saga show {id}` say why"
            )),
        ),
        _ if is_backward && !is_captured => (
            retried,
            Some(format!(
                "no captured money is recorded, so there is no refund to settle: remove the cause that {program} \
                 reports (tercet explain {reason}), and the saga continues"
            )),
        ),
        _ if is_backward => (
            retried,
            Some(
                "settle it with the card processor: once the refund is allowed, the saga continues"
                    .to_owned(),
            ),
        ),
        _ => (retried, None),
    };
    Remedy { next, advice }
}
