//! A history as data: one order, its operations, and where each falls around the backup and the restore.

use std::fmt;

use tercet_order_model::Service;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct History {
    pub(super) card: &'static str,
    /// Whether the customer is present, so that the money is held first.
    pub(super) has_hold: bool,
    pub(super) quantity: i64,
    /// The first one places the order.
    pub(super) steps: Vec<Step>,
    /// The operator's answer if `tercet recover` asks about a shipped order.
    pub(super) decision: Decision,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) phase: Phase,
    pub(super) operation: Operation,
    /// If not, the next step follows the call's response, and overlaps with its effects.
    pub(super) is_awaited: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// Without a restore, all steps have this phase.
    BeforeBackup,
    DuringBackup,
    AfterBackup,
    /// The last moments before the restore. A restore of the order database also loses their events.
    Unpublished,
    /// All services are down.
    Outage,
    BeforeRecovery,
    AfterRecovery,
}

/// One that is impossible when its turn comes is refused or skipped. So a history stays valid without any of its steps
/// but the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Place,
    Authenticate(&'static str),
    /// The card processor answers the charge that it has kept waiting, or stops refusing refunds.
    Unblock,
    Cancel,
    Claim,
    Release,
    /// The warehouse claims the order, and a parcel leaves.
    Ship {
        units: i64,
        is_reported: bool,
    },
    /// About the latest parcel, like the next.
    WarehouseReport,
    CarrierReport {
        is_delivered: bool,
    },
    /// Shipped units arrive at the shop.
    Return {
        units: i64,
        is_unsellable: bool,
        /// Staff refund this much less than the share.
        fee_minor: i64,
    },
    /// A second box, which takes no units.
    ExtraParcel,
    /// The customer no longer wants units that are not shipped.
    DropUnits(i64),
    /// An operator refunds this amount as goodwill.
    Refund(i64),
    /// The same on the card processor's page.
    RefundOutside(i64),
    /// Pending refunds get this status.
    SettleRefunds(&'static str),
    /// Refunds that have succeeded fail.
    FailRefunds,
    Dispute(&'static str),
    /// An operator pays the debt by bank transfer.
    Repay,
    /// An operator pays the debt by a refund.
    RefundDebt,
    /// The shop's receiver refuses the order's webhooks.
    ShopDown,
    ShopUp,
    HoursPass,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Decision {
    Except,
    RefundShipped,
}

/// What all histories of a batch share.
#[derive(Debug, Clone, Default)]
pub(super) struct Restore {
    /// Empty if nothing is restored.
    pub(super) databases: Vec<Service>,
    /// Whether the last of them is backed up a phase after the others.
    pub(super) has_late_backup: bool,
    pub(super) start_order: Vec<Service>,
    /// Whether the services do all that they can before `tercet recover` runs.
    pub(super) is_recovery_late: bool,
}

/// For example `2 units, pm_card_visa, Except: [BeforeBackup] Place& Cancel`. `&` marks a step that is not awaited.
impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hold = if self.has_hold { " with a hold" } else { "" };
        write!(
            f,
            "{} units, {}{hold}, {:?}:",
            self.quantity, self.card, self.decision
        )?;
        for steps in self.steps.chunk_by(|a, b| a.phase == b.phase) {
            write!(f, " [{:?}]", steps[0].phase)?;
            for step in steps {
                let overlap = if step.is_awaited { "" } else { "&" };
                write!(f, " {:?}{overlap}", step.operation)?;
            }
        }
        Ok(())
    }
}
