//! The order's row, and what its customer, the shop and the warehouse may ask for at any moment.

use std::sync::Arc;

use anyhow::ensure;
use tercet_saga::{Failure, Input};
use uuid::Uuid;

use crate::{
    order_service::{
        domain::{
            AfterSale, Change, Currency, CustomerId, Line, Money, Order, OrderState, Party,
            PaymentMethod, Report, ReturnRequest, Sku,
        },
        saga::{
            after_sale::returns::ReturnLines,
            cancel::CancelOrder,
            data::{Lifetimes, Placing, Returning},
            place::PlaceOrder,
        },
    },
    rows::{PRICE, SKU, Shop},
    world::{Kind, Steps, World},
};

const PLACING: Uuid = Uuid::from_u128(1);
const CANCELLING: Uuid = Uuid::from_u128(2);
const CUSTOMER: Party = Party::Customer {
    age: std::time::Duration::ZERO,
    hours_max: 1,
};

pub(crate) fn steps(steps: &mut Steps<'_>) {
    let shop = &steps.from.shop;
    if shop.saga.is_some() {
        steps.add(Kind::Fault, "the saga's timer fires", |it| {
            it.fire_timer(false)
        });
        let text = "the saga's timer fires, and the step's time is up";
        steps.add(Kind::Fault, text, |it| it.fire_timer(true));
        let text = "order-service crashes, and another instance resumes the saga";
        steps.add(Kind::Fault, text, |it| it.advance(Input::Resume, false));
    }
    // A request that is refused is no step.
    let order = shop.order();
    cancel(steps, &order);
    take_back(steps, &order, "the customer", CUSTOMER);
    take_back(steps, &order, "the shop", Party::Shop);
    let parcel = Report {
        tracking_number: "1".to_owned(),
        ..Report::default()
    };
    for (text, changes) in [
        ("the warehouse claims the order", order.claim("", false)),
        ("the warehouse gives its claim up", order.release(Some(""))),
        ("the warehouse ships the unit", order.report(&parcel)),
    ] {
        if let Some(changes) = changes.ok().filter(|it| !it.is_empty()) {
            steps.add(Kind::Optional, text, |world| {
                for change in changes {
                    world.shop.after_sale.apply(change);
                }
                Ok(())
            });
        }
    }
}

fn cancel(steps: &mut Steps<'_>, order: &Order) {
    let text = "the customer cancels";
    if order.state == OrderState::Pending {
        let input = Input::Cancel(Failure::new("CANCELLED_BY_CUSTOMER", ""));
        steps.add(Kind::Optional, text, |world| world.advance(input, false));
    } else if !steps.from.shop.has_cancelled && order.check_cancel(CUSTOMER).is_ok() {
        steps.add(Kind::Optional, text, |world| {
            world.shop.has_cancelled = true;
            world.start::<CancelOrder>(CANCELLING, order.into())
        });
    }
}

/// Each party has one idempotency key: its name.
fn take_back(steps: &mut Steps<'_>, order: &Order, who: &str, party: Party) {
    let request = ReturnRequest {
        key: Some(who.to_owned()),
        lines: order.units(),
        ..ReturnRequest::default()
    };
    if order.known_return(&request).is_none()
        && let Ok(planned) = order.plan_return(&request, party)
    {
        steps.add(
            Kind::Optional,
            format!("{who} asks for a return"),
            |world| {
                world.shop.after_sale.apply(Change::Return(planned.clone()));
                world.start::<ReturnLines>(planned.id, Returning::new(order, &planned))
            },
        );
    }
}

impl World {
    pub(crate) fn place(&mut self, with_hold: bool) -> anyhow::Result<()> {
        let order = Order {
            customer_present: with_hold,
            ..self.shop.order()
        };
        let lifetimes = Lifetimes {
            reservation_seconds: 900,
            challenge_seconds: 900,
        };
        self.start::<PlaceOrder>(PLACING, Placing::new(&order, "", lifetimes))
    }
}

impl Shop {
    pub(crate) fn new() -> anyhow::Result<Self> {
        Ok(Self {
            placed: Arc::new(placed()?),
            state: OrderState::Pending,
            after_sale: AfterSale::default(),
            saga: None,
            has_cancelled: false,
        })
    }

    /// The update is guarded by the state, as in the service.
    pub(crate) fn set_state(&mut self, from: OrderState, to: OrderState) -> anyhow::Result<()> {
        ensure!(
            self.state == from,
            "the order is {}, and cannot become {}",
            self.state.as_str(),
            to.as_str()
        );
        self.state = to;
        Ok(())
    }

    fn order(&self) -> Order {
        Order {
            state: self.state,
            after_sale: self.after_sale.clone(),
            ..Order::clone(&self.placed)
        }
    }
}

fn placed() -> anyhow::Result<Order> {
    let line = Line {
        sku: Sku::parse(SKU)?,
        quantity: 1,
        unit_price_minor: PRICE,
        name: String::new(),
    };
    let total = Money {
        minor: PRICE,
        currency: Currency::parse("EUR")?,
    };
    let customer_id = CustomerId::parse("ada")?;
    Ok(Order {
        id: Uuid::nil().into(),
        saga_id: PLACING.into(),
        payment_id: Uuid::nil().into(),
        reservation_id: Uuid::nil().into(),
        ..Order::new(
            customer_id,
            PaymentMethod::parse("pm_card")?,
            vec![line],
            total,
        )
    })
}
