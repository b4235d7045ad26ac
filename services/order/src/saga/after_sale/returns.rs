//! The saga that takes a part of a confirmed order back: refund its share, then return its stock.
//!
//! The refund comes first and is the pivot. So if it is refused, nothing has changed. A refund that can never
//! succeed is no refusal: payment-service records a debt, and the return completes.

use tercet_order_model::saga::{
    REFUND_PENDING, kind,
    steps::{FINISH_RETURN, REFUND_RETURN, RESTOCK_LINES},
};
use tercet_saga::{Failure, Saga, Step};

use crate::saga::{
    commands::Command,
    data::{Local, Returning, steps_in},
    reply::Reply,
};

#[derive(Clone, Copy, Debug)]
pub(crate) struct ReturnLines;

impl Saga for ReturnLines {
    const NAME: &'static str = kind::RETURN_LINES;
    // A new field is optional for the release before it, which must run these sagas during an upgrade.
    const KEEPS_FIELDS: bool = false;
    const VERSION: u32 = kind::RETURN_VERSION;
    const LONG_WAITS: &'static [&'static str] = &[REFUND_PENDING];
    type Data = Returning;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::pivot(REFUND_RETURN, refund_return),
            Step::retriable(RESTOCK_LINES, restock_lines),
            Step::retriable_local(FINISH_RETURN, complete_return),
        ]
    }

    fn kind_of(returning: &Returning) -> &'static str {
        match returning.amount_minor {
            0 => kind::RETURN_FREE,
            _ => kind::RETURN_LINES,
        }
    }

    fn steps_of(kind: &str, version: u32) -> Vec<Step<Self>> {
        steps_in(kind, version, Self::steps())
    }

    /// A refund sends less than the share if less is left of the charge.
    fn learn_from(_: &str, returning: &mut Returning, reply: &Reply) {
        if let Reply::Refunded {
            amount_minor,
            owed_minor,
        } = reply
        {
            returning.owed_minor = Some(*owed_minor);
            returning.amount_minor = *amount_minor;
        }
    }

    fn compensated(_: &Returning, failure: &Failure) -> Option<Local> {
        let reason = failure.reason.clone();
        Some(Local::RefuseReturn { reason })
    }
}

fn refund_return(returning: &Returning) -> Command {
    Command::RefundReturn(returning.clone())
}

fn restock_lines(returning: &Returning) -> Command {
    Command::RestockLines(returning.clone())
}

fn complete_return(returning: &Returning) -> Local {
    Local::CompleteReturn {
        refunded_minor: returning.amount_minor,
        owed_minor: returning.owed_minor.unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tercet_saga::{
        Direction::Forward,
        testing::{Conversation, Dialogue, Ending},
    };

    use super::*;
    use crate::saga::tests::{a_return, reply};

    #[test]
    fn return_is_completed_with_what_the_refund_has_sent() {
        let mut saga: Conversation<ReturnLines> = Dialogue::start(a_return());
        let refunded = reply(
            REFUND_RETURN,
            Forward,
            "PaymentRefunded",
            &json!({"amountMinor": "500"}),
        );
        saga.asks_step(REFUND_RETURN).answer(refunded);
        saga.asks_step(RESTOCK_LINES).answer(Reply::Done);
        saga.runs(Local::CompleteReturn {
            refunded_minor: 500,
            owed_minor: 0,
        });
        saga.ends(Ending::Completed);
    }

    #[test]
    fn failed_refund_completes_the_return_with_a_debt() {
        let mut saga: Conversation<ReturnLines> = Dialogue::start(a_return());
        let owed = json!({"owedMinor": "890"});
        let owed = reply(REFUND_RETURN, Forward, "PaymentRefunded", &owed);
        saga.asks_step(REFUND_RETURN).answer(owed);
        saga.asks_step(RESTOCK_LINES).answer(Reply::Done);
        saga.runs(Local::CompleteReturn {
            refunded_minor: 0,
            owed_minor: 890,
        });
        saga.ends(Ending::Completed);
    }

    #[test]
    fn refused_refund_refuses_the_return_and_restocks_nothing() {
        let because = "CHARGE_DISPUTED";
        let mut saga: Conversation<ReturnLines> = Dialogue::start(a_return());
        let refused = reply(
            REFUND_RETURN,
            Forward,
            "RefundRefused",
            &json!({"reason": because}),
        );
        saga.asks_step(REFUND_RETURN).answer(refused);
        let reason = because.to_owned();
        saga.runs(Local::RefuseReturn { reason });
        saga.ends(Ending::Compensated { because });
    }
}
