//! The order's row, and what its customer, the shop and the warehouse may ask for at any moment.

use std::sync::Arc;

use anyhow::ensure;
use tercet_order_model::{
    domain::{Currency, CustomerId, PaymentMethod, Sku},
    saga::{
        cancel_order::{CancelOrder, ConfirmedOrder},
        place_order::{OrderInProgress, PlaceOrder},
        place_with_hold::PlaceWithHold,
        return_lines::{ReturnLines, Returning},
    },
};
use tercet_saga::{Failure, Input};
use uuid::Uuid;

use crate::{
    domain::{AfterSale, Change, Details, Order, OrderState, PricedLine},
    sagas::Live,
    sources::sale::{Party, Report, ReturnRequest, Sale},
    world::{Kind, NOW, PRICE, SKU, Steps, World},
};

const PLACING: Uuid = Uuid::from_u128(1);
const CANCELLING: Uuid = Uuid::from_u128(2);
const CUSTOMER: Party = Party::Customer {
    age: std::time::Duration::ZERO,
    hours_max: None,
};

/// The rows of order-service.
#[derive(Clone, Debug)]
pub(crate) struct Shop {
    /// The order as it was placed.
    pub(crate) placed: Arc<Order>,
    pub(crate) state: OrderState,
    pub(crate) after_sale: AfterSale,
    pub(crate) saga: Option<Live>,
    /// A confirmed order is cancelled once at most, also if its refund is refused.
    pub(crate) has_cancelled: bool,
}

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
    let sale = shop.sale();
    cancel(steps, &sale);
    take_back(steps, &sale, "the customer", CUSTOMER);
    take_back(steps, &sale, "the shop", Party::Shop);
    let parcel = Report {
        tracking_number: "1".to_owned(),
        ..Report::default()
    };
    for (text, changes) in [
        ("the warehouse claims the order", sale.claim()),
        ("the warehouse gives its claim up", Ok(sale.release())),
        ("the warehouse ships the unit", sale.report(&parcel)),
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

fn cancel(steps: &mut Steps<'_>, sale: &Sale) {
    let text = "the customer cancels";
    if sale.order.state == OrderState::Pending {
        let input = Input::Cancel(Failure::new("CANCELLED_BY_CUSTOMER", ""));
        steps.add(Kind::Optional, text, |world| world.advance(input, false));
    } else if !steps.from.shop.has_cancelled && sale.check_cancel(CUSTOMER).is_ok() {
        steps.add(Kind::Optional, text, |world| {
            world.shop.has_cancelled = true;
            world.start::<CancelOrder>(CANCELLING, ConfirmedOrder::from(&sale.order))
        });
    }
}

/// Each party has one idempotency key: its name.
fn take_back(steps: &mut Steps<'_>, sale: &Sale, who: &str, party: Party) {
    let request = ReturnRequest {
        key: Some(who.to_owned()),
        lines: sale.order.units(),
        ..ReturnRequest::default()
    };
    if sale.known_return(&request).is_none()
        && let Ok(planned) = sale.plan_return(&request, party)
    {
        steps.add(
            Kind::Optional,
            format!("{who} asks for a return"),
            |world| {
                world.shop.after_sale.apply(Change::Return(planned.clone()));
                world.start::<ReturnLines>(
                    planned.id,
                    Returning::new((&sale.order).into(), &planned),
                )
            },
        );
    }
}

impl World {
    pub(crate) fn place(&mut self, with_hold: bool) -> anyhow::Result<()> {
        let order = self.shop.sale().order;
        let data = OrderInProgress {
            order_id: order.id,
            reservation_id: order.reservation_id,
            payment_id: order.payment_id,
            lines: vec![(Sku::parse(SKU)?, 1)],
            hold_ttl_seconds: 900,
            total_minor: order.total_minor,
            currency: order.currency,
            payment_method: order.payment_method,
        };
        if with_hold {
            self.start::<PlaceWithHold>(PLACING, data.into())
        } else {
            self.start::<PlaceOrder>(PLACING, data)
        }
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

    fn sale(&self) -> Sale {
        let order = Order {
            state: self.state,
            ..Order::clone(&self.placed)
        };
        let details = Details {
            adjustments: Vec::new(),
            after_sale: self.after_sale.clone(),
        };
        Sale { order, details }
    }
}

fn placed() -> anyhow::Result<Order> {
    let line = PricedLine {
        sku: Sku::parse(SKU)?,
        quantity: 1,
        unit_price_minor: PRICE,
    };
    Ok(Order {
        id: Uuid::nil().into(),
        customer_id: CustomerId::parse("ada")?,
        state: OrderState::Pending,
        currency: Currency::parse("EUR")?,
        total_minor: PRICE,
        payment_method: PaymentMethod::parse("pm_card")?,
        lines: vec![line],
        cancel_reason: None,
        saga_id: PLACING.into(),
        cancel_saga_id: None,
        payment_id: Uuid::nil().into(),
        reservation_id: Uuid::nil().into(),
        version: 1,
        created_at: NOW,
        updated_at: NOW,
    })
}
