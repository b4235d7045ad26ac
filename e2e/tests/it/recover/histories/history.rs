//! A history as data: one order, its operations, and where each falls around the backup and the restore.

use std::fmt;

use tercet_order_model::Service;

use crate::fixture::PRICE_MINOR;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct History {
    pub(super) card: &'static str,
    /// Whether the customer is present, so that the money is held first.
    pub(super) has_hold: bool,
    pub(super) basket: Basket,
    /// The first one places the order.
    pub(super) steps: Vec<Step>,
    /// The operator's answer if `tercet recover` asks about a shipped order.
    pub(super) decision: Decision,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Basket {
    /// By line. The first has the history's own SKU. The second has one that all histories share, and may be 0.
    pub(super) quantities: [i64; 2],
    /// A tax or a discount for each unit. So each has the same share, and the oracle needs no rule for rounding.
    pub(super) adjustment_minor: i64,
    /// Otherwise that is one adjustment of the whole order.
    pub(super) is_adjusted_by_line: bool,
    pub(super) shipping_minor: i64,
}

impl Basket {
    pub(super) fn units(self) -> i64 {
        self.quantities.iter().sum()
    }

    pub(super) fn unit_minor(self) -> i64 {
        PRICE_MINOR + self.adjustment_minor
    }

    pub(super) fn total_minor(self) -> i64 {
        self.units() * self.unit_minor() + self.shipping_minor
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Caller {
    /// The shop's backend or the warehouse's.
    Program,
    Customer,
    Staff,
    /// Staff who override the mark of a restore, because the plan of `tercet recover` tells them to.
    Recovery,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) caller: Caller,
    pub(super) phase: Phase,
    pub(super) operation: Operation,
    /// If not, the next step follows the call's response, and overlaps with its effects.
    pub(super) is_awaited: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    BeforeBackup,
    DuringBackup,
    /// The time of the batch's [`Trouble`]. Without a restore, the phases only say when that is.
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
    /// Also if money is withdrawn.
    ClaimAnyway,
    Release,
    /// The warehouse claims the order, and a parcel leaves.
    Ship {
        line: usize,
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
        line: usize,
        refunds_shipping: bool,
        units: i64,
        is_unsellable: bool,
        /// Staff refund this much less for each unit.
        fee_minor: i64,
    },
    /// A second box, which takes no units.
    ExtraParcel,
    /// The latest parcel gets a new tracking number.
    Relabel,
    /// The customer no longer wants units that are not shipped.
    DropUnits {
        line: usize,
        units: i64,
        fee_minor: i64,
    },
    /// A free order of the shared SKU, or of one that is sold out.
    Replace {
        units: i64,
        is_sold_out: bool,
    },
    /// Staff send a replacement, and take back one unit for it: a shipped one, or else an open one.
    Exchange {
        line: usize,
        new_units: i64,
        /// What they keep of its share.
        paid_minor: i64,
        /// Whether the return names the replacement, which a client of an earlier release cannot.
        is_linked: bool,
    },
    /// About the latest replacement, like the next two.
    ShipReplacement,
    CancelReplacement,
    ReturnReplacement,
    /// Staff miss a return or a refund that they have made, and enter it as a new one.
    EnterAgain,
    /// An operator refunds this amount as goodwill.
    Refund(i64),
    /// The same on the card processor's page.
    RefundOutside(i64),
    /// Pending refunds get this status.
    SettleRefunds(&'static str),
    /// Refunds that have succeeded fail.
    FailRefunds,
    /// Its status, and the amount of a new one.
    Dispute(&'static str, i64),
    /// An operator pays the debt by bank transfer.
    Repay,
    /// An operator pays the debt by a refund.
    RefundDebt,
    /// The shop's receiver refuses the order's webhooks.
    ShopDown,
    ShopUp,
    HoursPass,
    CheckChallenge,
    CheckPayment,
    ReopenPayment,
    RetrySaga,
    TurnBackSaga,
    /// One unit of the history's own SKU arrives.
    Deliver,
    Shard(i32),
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Decision {
    #[default]
    Except,
    RefundShipped,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trouble {
    KafkaIsDown,
    /// Of the payments' events. It lasts until the services start after a restore.
    ConsumerLags,
}

/// What all histories of a batch share.
#[derive(Debug, Clone, Default)]
pub(super) struct Setup {
    /// Without authentication, the shop's backend makes the customer's calls.
    pub(super) has_tokens: bool,
    pub(super) order_instances: usize,
    pub(super) trouble: Option<Trouble>,
    /// Empty if nothing is restored.
    pub(super) databases: Vec<Service>,
    /// Whether the last of them is backed up a phase after the others.
    pub(super) has_late_backup: bool,
    pub(super) start_order: Vec<Service>,
    /// Whether the services do all that they can before `tercet recover` runs.
    pub(super) is_recovery_late: bool,
}

/// For example `Basket {…}, pm_card_visa, Except: [BeforeBackup] Place& Staff:Cancel`. `&` marks a step that is not awaited.
impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hold = if self.has_hold { " with a hold" } else { "" };
        write!(
            f,
            "{:?}, {}{hold}, {:?}:",
            self.basket, self.card, self.decision
        )?;
        for steps in self.steps.chunk_by(|a, b| a.phase == b.phase) {
            write!(f, " [{:?}]", steps[0].phase)?;
            for step in steps {
                let overlap = if step.is_awaited { "" } else { "&" };
                match step.caller {
                    Caller::Program => write!(f, " {:?}{overlap}", step.operation)?,
                    caller => write!(f, " {caller:?}:{:?}{overlap}", step.operation)?,
                }
            }
        }
        Ok(())
    }
}
