//! The steps of a confirmed order. Tests of its log, events, spans and commits take their expectations from
//! here, so a new step of `place-order` is added once, to [`COMMANDS`].

use std::iter;

use tercet_order_model::{
    Service,
    saga::{StepInfo, kind},
};

/// A step that a participant does.
pub(crate) struct Command {
    pub(crate) step: &'static str,
    pub(crate) service: Service,
    pub(crate) rpc: &'static str,
    /// The event that reports its success.
    pub(crate) event: &'static str,
    /// The participant's spans between the call and the event, each inside the one before.
    pub(crate) spans: &'static [&'static str],
    /// The participant's transactions that wait for the disk, by their crash points.
    pub(crate) commits: &'static [&'static str],
}

/// In the order in which they run.
pub(crate) const COMMANDS: &[Command] = &[
    Command {
        step: "reserve-stock",
        service: Service::Inventory,
        rpc: "tercet.inventory.v1.InventoryService/ReserveStock",
        event: "StockReserved",
        spans: &["reserve_stock"],
        commits: &["inventory.reserve"],
    },
    Command {
        step: "charge-payment",
        service: Service::Payment,
        rpc: "tercet.payment.v1.PaymentService/ChargePayment",
        event: "PaymentCharged",
        spans: &["charge_payment", "advance_payment"],
        commits: &["payment.charge", "payment.mark"],
    },
    Command {
        step: "commit-stock",
        service: Service::Inventory,
        rpc: "tercet.inventory.v1.InventoryService/CommitReservation",
        event: "ReservationCommitted",
        spans: &["commit_reservation"],
        commits: &["inventory.commit"],
    },
];

pub(crate) fn commands_of(service: Service) -> impl Iterator<Item = &'static Command> {
    COMMANDS.iter().filter(move |it| it.service == service)
}

/// The events of all services, in the order in which they happen.
pub(crate) fn events() -> Vec<&'static str> {
    let outcomes = COMMANDS.iter().map(|it| it.event);
    let events = iter::once("OrderPlaced").chain(outcomes);
    events.chain(["OrderConfirmed"]).collect()
}

/// The saga's log, as [`Story::log`](crate::evidence::Story::log) has it.
pub(crate) fn log() -> Vec<String> {
    let mut log = vec!["SAGA_STARTED".to_owned()];
    for Command { step, .. } in COMMANDS {
        log.extend(["STEP_STARTED", "STEP_SUCCEEDED"].map(|entry| format!("{entry} {step}")));
    }
    log.extend(["LOCAL_STEP_DONE confirm-order", "COMPLETED"].map(str::to_owned));
    log
}

#[test]
fn commands_are_the_remote_steps_of_the_saga() {
    let steps = StepInfo::all().iter();
    let remote = steps.filter(|it| it.saga == kind::PLACE_ORDER && it.service.is_participant());
    let remote: Vec<_> = remote.map(|it| (it.name, it.service)).collect();
    let listed: Vec<_> = COMMANDS.iter().map(|it| (it.step, it.service)).collect();
    assert_eq!(listed, remote, "list each step in {}", file!());
}
