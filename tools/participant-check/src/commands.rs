//! The commands of each role: the table "Commands" of docs/reference/protocol.md, and what must precede each.

use tercet_contracts::saga::v1::Direction;
use tercet_order_model::saga::steps::{
    CAPTURE_PAYMENT, CHARGE_PAYMENT, COMMIT_STOCK, HOLD_PAYMENT, REFUND_PAYMENT, REFUND_RETURN,
    RESERVE_STOCK, RESTOCK_LINES, RETURN_STOCK, SELL_STOCK,
};

use self::Position::{After, AfterSale, First};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rpc {
    ReserveStock,
    ReleaseReservation,
    CommitReservation,
    ReturnStock,
    RestockLines,
    ChargePayment,
    HoldPayment,
    CapturePayment,
    RefundPayment,
    RefundReturn,
    /// `Execute` with the name of `--command`.
    Execute,
    /// `Execute` with the name of `--undo`.
    ExecuteUndo,
}

/// Which step must have succeeded before a command is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Position {
    First,
    /// A step of the same saga.
    After(&'static str),
    /// A step of the saga that placed the order. The command belongs to a later saga.
    AfterSale(&'static str),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Command {
    pub(super) rpc: Rpc,
    pub(super) step: &'static str,
    pub(super) direction: Direction,
    pub(super) position: Position,
    /// Without their package.
    pub(super) replies: &'static [&'static str],
}

const COMMITS: &[&str] = &["ReservationCommitted", "CommitRefused"];
const CHARGES: &[&str] = &["PaymentCharged", "PaymentDeclined"];
const REFUNDS: &[&str] = &[
    "PaymentRefunded",
    "PaymentVoided",
    "RefundDelayed",
    "RefundRefused",
];

#[rustfmt::skip]
pub(super) const INVENTORY: &[Command] = &[
    forward(Rpc::ReserveStock, RESERVE_STOCK, First, &["StockReserved", "ReservationRefused"]),
    undo(Rpc::ReleaseReservation, RESERVE_STOCK, &["ReservationReleased"]),
    forward(Rpc::CommitReservation, COMMIT_STOCK, After(RESERVE_STOCK), COMMITS),
    forward(Rpc::CommitReservation, SELL_STOCK, After(RESERVE_STOCK), COMMITS),
    undo(Rpc::ReturnStock, SELL_STOCK, &["StockReturned"]),
    forward(Rpc::ReturnStock, RETURN_STOCK, AfterSale(COMMIT_STOCK), &["StockReturned"]),
    forward(Rpc::RestockLines, RESTOCK_LINES, AfterSale(COMMIT_STOCK), &["LinesRestocked"]),
];

#[rustfmt::skip]
pub(super) const PAYMENT: &[Command] = &[
    forward(Rpc::ChargePayment, CHARGE_PAYMENT, First, CHARGES),
    undo(Rpc::RefundPayment, CHARGE_PAYMENT, REFUNDS),
    forward(Rpc::HoldPayment, HOLD_PAYMENT, First, &["PaymentChallenged", "PaymentHeld", "PaymentDeclined"]),
    undo(Rpc::RefundPayment, HOLD_PAYMENT, REFUNDS),
    forward(Rpc::CapturePayment, CAPTURE_PAYMENT, After(HOLD_PAYMENT), CHARGES),
    forward(Rpc::RefundPayment, REFUND_PAYMENT, AfterSale(CHARGE_PAYMENT), REFUNDS),
    forward(Rpc::RefundReturn, REFUND_RETURN, AfterSale(CHARGE_PAYMENT), &["PaymentRefunded", "RefundDelayed", "RefundRefused"]),
];

#[rustfmt::skip]
pub(super) const EXECUTE: Command = forward(Rpc::Execute, "check", First, &["StepDone", "StepRefused", "StepWaiting"]);
pub(super) const EXECUTE_UNDO: Command = undo(Rpc::ExecuteUndo, EXECUTE.step, &["StepDone"]);
/// The undo of a step that never ran: it has no effect, but gives the saga a guard of another step.
pub(super) const OTHER_STEP: Command = Command {
    step: "check-other",
    position: First,
    ..EXECUTE_UNDO
};

const fn forward(
    rpc: Rpc,
    step: &'static str,
    position: Position,
    replies: &'static [&'static str],
) -> Command {
    Command {
        rpc,
        step,
        direction: Direction::Forward,
        position,
        replies,
    }
}

const fn undo(rpc: Rpc, step: &'static str, replies: &'static [&'static str]) -> Command {
    Command {
        direction: Direction::Backward,
        ..forward(rpc, step, After(step), replies)
    }
}

impl Command {
    pub(super) fn is_undo(self) -> bool {
        self.direction == Direction::Backward
    }

    pub(super) fn is_after_sale(self) -> bool {
        matches!(self.position, AfterSale(_))
    }

    /// Whether it takes back all that an order's saga has done.
    pub(super) fn is_cancellation(self) -> bool {
        [RETURN_STOCK, REFUND_PAYMENT].contains(&self.step)
    }

    /// Whether a reply of this type only reports progress.
    pub(super) fn is_progress(self, reply: &str) -> bool {
        ["PaymentChallenged", "RefundDelayed", "StepWaiting"].contains(&reply)
            || (reply == "RefundRefused" && self.is_undo())
    }

    pub(super) fn can_be_refused(self) -> bool {
        !self.is_undo() && self.replies.iter().copied().any(is_refusal)
    }

    /// Whether its outcome has the field `changed`.
    pub(super) fn reports_change(self) -> bool {
        let with_field = ["ReservationReleased", "StockReturned", "PaymentRefunded"];
        self.replies.iter().any(|reply| with_field.contains(reply))
    }
}

pub(super) fn is_refusal(event_type: &str) -> bool {
    event_type.ends_with("Refused") || event_type.ends_with("Declined")
}

/// An event's type without its package.
pub(super) fn short_name(event_type: &str) -> &str {
    event_type.rsplit('.').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, fs};

    use super::*;

    #[test]
    fn tables_match_the_protocol_page() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../docs/reference/protocol.md"
        );
        let page = fs::read_to_string(path).unwrap();
        let rows = page.lines().filter_map(|line| line.split_once("Service/"));
        let rows = rows.filter(|(start, _)| start.starts_with("| `tercet."));
        let documented: BTreeSet<_> = rows.map(|(_, row)| row.replace('`', "")).collect();
        let row = |command: &Command| {
            let direction = format!("{:?}", command.direction).to_lowercase();
            let replies = command.replies.join(", ");
            let Command { rpc, step, .. } = command;
            format!("{rpc:?} | {step} | {direction} | {replies} |")
        };
        let checked: BTreeSet<_> = INVENTORY.iter().chain(PAYMENT).map(row).collect();
        assert_eq!(checked, documented);
    }
}
