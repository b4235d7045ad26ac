//! The released commands, replies and local steps, as the live ones.
//!
//! A released command has only the fields of its request. The other fields of the live one are not sent, and get
//! placeholders.

use tercet_order_model::saga::{
    cancel_order::{self, CancelOrder, ConfirmedOrder},
    place_order::{self, OrderInProgress, PlaceOrder},
    place_with_hold::{self, Checkout, PlaceWithHold},
    return_lines::{self, ReturnLines},
};
use tercet_saga::Saga;
use tercet_saga_postgres::{BoxError, OutcomeEvent, ReadError};
use uuid::Uuid;

use super::replies;
use crate::layers::{
    domain::{Currency, NO_CARD, OrderId, PaymentMethod},
    saga::{Local, Placing, Purchase, Returning, commands::Command},
};

pub(super) trait Released: Saga {
    fn purchase(data: &Self::Data) -> Purchase;
    fn command(command: Self::Command, order_id: OrderId) -> Result<Command, BoxError>;
    fn reply(outcome: &OutcomeEvent) -> Result<Self::Reply, ReadError>;
    fn local(local: Self::Local) -> Local;
}

impl Released for PlaceOrder {
    fn purchase(order: &OrderInProgress) -> Purchase {
        Purchase {
            order_id: order.order_id,
            payment_id: order.payment_id,
            reservation_id: order.reservation_id,
            total_minor: order.total_minor,
            currency: order.currency,
        }
    }

    fn command(command: place_order::Command, order_id: OrderId) -> Result<Command, BoxError> {
        use place_order::Command as Old;
        let blank = blank(order_id)?;
        Ok(match command {
            Old::ReserveStock {
                reservation_id,
                order_id,
                lines,
                hold_ttl,
            } => Command::ReserveStock(Placing {
                order: Purchase {
                    order_id,
                    reservation_id,
                    ..blank.order
                },
                lines,
                reservation_ttl_seconds: hold_ttl.as_secs().try_into()?,
                ..blank
            }),
            Old::ChargePayment {
                payment_id,
                order_id,
                total_minor,
                currency,
                payment_method,
            } => Command::ChargePayment(Placing {
                order: Purchase {
                    order_id,
                    payment_id,
                    total_minor,
                    currency,
                    ..blank.order
                },
                payment_method,
                ..blank
            }),
            Old::CommitReservation { reservation_id } => Command::CommitReservation(Purchase {
                reservation_id,
                ..blank.order
            }),
            Old::RefundPayment {
                payment_id,
                order_id,
                total_minor,
                currency,
            } => Command::UndoPayment(Purchase {
                order_id,
                payment_id,
                total_minor,
                currency,
                ..blank.order
            }),
            Old::ReleaseReservation {
                reservation_id,
                order_id,
            } => Command::ReleaseReservation(Purchase {
                order_id,
                reservation_id,
                ..blank.order
            }),
        })
    }

    fn reply(outcome: &OutcomeEvent) -> Result<place_order::Reply, ReadError> {
        replies::read(outcome)
    }

    fn local(local: place_order::Local) -> Local {
        match local {
            place_order::Local::ConfirmOrder => Local::ConfirmOrder,
            place_order::Local::CancelOrder(reason) => Local::CancelOrder(reason),
        }
    }
}

impl Released for PlaceWithHold {
    fn purchase(checkout: &Checkout) -> Purchase {
        PlaceOrder::purchase(&checkout.order)
    }

    fn command(command: place_with_hold::Command, order_id: OrderId) -> Result<Command, BoxError> {
        use place_with_hold::Command as Old;
        let blank = blank(order_id)?.order;
        Ok(match command {
            Old::Common(command) => PlaceOrder::command(command, order_id)?,
            Old::ChargePayment(checkout) => Command::ChargePayment(stored(&checkout)?),
            Old::HoldPayment(checkout) => Command::HoldPayment(stored(&checkout)?),
            Old::CapturePayment(payment_id) => Command::CapturePayment(Purchase {
                payment_id,
                ..blank
            }),
            Old::ReturnStock(reservation_id, order_id) => Command::ReturnStock(Purchase {
                order_id,
                reservation_id,
                ..blank
            }),
            _ => return Err("the command has no RPC".into()),
        })
    }

    fn reply(outcome: &OutcomeEvent) -> Result<place_with_hold::Reply, ReadError> {
        replies::read_checkout(outcome)
    }

    fn local(local: place_order::Local) -> Local {
        PlaceOrder::local(local)
    }
}

impl Released for CancelOrder {
    fn purchase(order: &ConfirmedOrder) -> Purchase {
        Purchase {
            order_id: order.order_id,
            payment_id: order.payment_id,
            reservation_id: order.reservation_id,
            total_minor: order.total_minor,
            currency: order.currency,
        }
    }

    fn command(command: cancel_order::Command, order_id: OrderId) -> Result<Command, BoxError> {
        use cancel_order::Command as Old;
        let blank = blank(order_id)?.order;
        Ok(match command {
            Old::RefundPayment {
                payment_id,
                order_id,
                total_minor,
                currency,
            } => Command::RefundPayment(Purchase {
                order_id,
                payment_id,
                total_minor,
                currency,
                ..blank
            }),
            Old::ReturnStock {
                reservation_id,
                order_id,
            } => Command::ReturnStock(Purchase {
                order_id,
                reservation_id,
                ..blank
            }),
        })
    }

    fn reply(outcome: &OutcomeEvent) -> Result<cancel_order::Reply, ReadError> {
        replies::read(outcome)
    }

    fn local(local: cancel_order::Local) -> Local {
        match local {
            cancel_order::Local::MarkCancelling => Local::MarkCancelling,
            cancel_order::Local::MarkConfirmed => Local::MarkConfirmed,
            cancel_order::Local::PublishRefusal(reason) => Local::PublishRefusal { reason },
            cancel_order::Local::MarkCancelled => Local::MarkCancelled,
        }
    }
}

impl Released for ReturnLines {
    fn purchase(returning: &return_lines::Returning) -> Purchase {
        CancelOrder::purchase(&returning.order)
    }

    fn command(command: return_lines::Command, _: OrderId) -> Result<Command, BoxError> {
        use return_lines::Command as Old;
        Ok(match command {
            Old::RefundReturn(returning) => Command::RefundReturn(stored::<Returning>(&returning)?),
            Old::RestockLines(returning) => Command::RestockLines(stored::<Returning>(&returning)?),
            _ => return Err("the command has no RPC".into()),
        })
    }

    fn reply(outcome: &OutcomeEvent) -> Result<return_lines::Reply, ReadError> {
        replies::read_return(outcome)
    }

    fn local(local: return_lines::Local) -> Local {
        match local {
            Ok(refunded_minor) => Local::CompleteReturn {
                refunded_minor,
                owed_minor: 0,
            },
            Err(reason) => Local::RefuseReturn { reason },
        }
    }
}

/// A saga's data as another version reads it from the row.
pub(super) fn stored<T: serde::de::DeserializeOwned>(
    data: &impl serde::Serialize,
) -> serde_json::Result<T> {
    serde_json::from_value(serde_json::to_value(data)?)
}

fn blank(order_id: OrderId) -> Result<Placing, BoxError> {
    let order = OrderInProgress {
        order_id,
        reservation_id: Uuid::nil().into(),
        payment_id: Uuid::nil().into(),
        lines: Vec::new(),
        hold_ttl_seconds: 0,
        total_minor: 0,
        currency: Currency::parse("EUR")?,
        payment_method: PaymentMethod::parse(NO_CARD)?,
    };
    Ok(stored(&order)?)
}
