//! Sagas that have the steps of [`PlaceOrder`], [`CancelOrder`] or [`ReturnLines`], or some of them.

use tercet_saga::{Failure, Saga, Step};

use super::{
    about::{About, OrderSaga},
    cancel_order::{self, CancelOrder},
    place_order::{CHARGE_PAYMENT, COMMIT_STOCK, CONFIRM_ORDER, Local, PlaceOrder, RESERVE_STOCK},
    place_with_hold::{
        Checkout, Command, Reply, commit_reservation, release_reservation, reserve_stock,
        undo_payment,
    },
    return_lines::{self, ReturnLines},
};
use crate::Service;

/// [`PlaceOrder`] for an order with a reference, for which the released types of its data and commands have no field.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct PlaceWithReference;

impl Saga for PlaceWithReference {
    const NAME: &'static str = "place-order-with-reference";
    const VERSION: u32 = PlaceOrder::VERSION;
    const LONG_WAITS: &'static [&'static str] = PlaceOrder::LONG_WAITS;
    type Data = Checkout;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let charge_payment = |it: &Checkout| Command::ChargePayment(it.clone());
        vec![
            Step::compensatable(RESERVE_STOCK, reserve_stock).undo(release_reservation),
            Step::compensatable(CHARGE_PAYMENT, charge_payment).undo(undo_payment),
            Step::pivot(COMMIT_STOCK, commit_reservation),
            Step::retriable_local(CONFIRM_ORDER, |_| Local::ConfirmOrder),
        ]
    }

    fn compensated(data: &Checkout, failure: &Failure) -> Option<Local> {
        PlaceOrder::compensated(&data.order, failure)
    }
}

impl OrderSaga for PlaceWithReference {
    const SHARED: &'static [About] = PlaceOrder::ABOUT;
}

/// Places an order that costs nothing.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct PlaceFree;

impl Saga for PlaceFree {
    const NAME: &'static str = "place-free-order";
    const VERSION: u32 = PlaceOrder::VERSION;
    type Data = Checkout;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        without_payment::<PlaceWithReference>()
            .map(Step::for_version)
            .collect()
    }

    fn compensated(data: &Checkout, failure: &Failure) -> Option<Local> {
        PlaceOrder::compensated(&data.order, failure)
    }
}

impl OrderSaga for PlaceFree {
    const SHARED: &'static [About] = PlaceOrder::ABOUT;
}

/// Cancels such an order. Nothing can refuse that.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct CancelFree;

impl Saga for CancelFree {
    const NAME: &'static str = "cancel-free-order";
    const VERSION: u32 = CancelOrder::VERSION;
    type Data = cancel_order::ConfirmedOrder;
    type Command = cancel_order::Command;
    type Local = cancel_order::Local;
    type Reply = cancel_order::Reply;

    fn steps() -> Vec<Step<Self>> {
        without_payment::<CancelOrder>()
            .map(Step::for_version)
            .collect()
    }
}

impl OrderSaga for CancelFree {
    const SHARED: &'static [About] = CancelOrder::ABOUT;
}

/// A return whose share is nothing.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ReturnFree;

impl Saga for ReturnFree {
    const NAME: &'static str = "return-free-lines";
    const VERSION: u32 = ReturnLines::VERSION;
    type Data = return_lines::Returning;
    type Command = return_lines::Command;
    type Local = return_lines::Local;
    type Reply = return_lines::Reply;

    fn steps() -> Vec<Step<Self>> {
        without_payment::<ReturnLines>()
            .map(Step::for_version)
            .collect()
    }
}

impl OrderSaga for ReturnFree {
    const SHARED: &'static [About] = ReturnLines::ABOUT;
}

fn without_payment<S: OrderSaga>() -> impl Iterator<Item = Step<S>> {
    let steps = S::order_steps().into_iter();
    steps
        .filter(|it| it.about.service != Service::Payment)
        .map(|it| it.step)
}
