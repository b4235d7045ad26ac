//! Turns each step into a gRPC call.

use anyhow::Result;
use serde_json::from_value;
use tonic::transport::Channel;

use super::{orders::Order, saga::Command};
use crate::grpc::{channel, request};
use crate::proto::inventory_client::InventoryClient;
use crate::proto::payment_client::PaymentClient;
use crate::proto::{ChargeRequest, OrderId, ReserveRequest};
use crate::service::{INVENTORY, PAYMENT};
use crate::step::Step;

/// Clones share the connections.
#[derive(Clone)]
pub struct Participants {
    inventory: InventoryClient<Channel>,
    payment: PaymentClient<Channel>,
}

impl Participants {
    /// Creates a client for each participant, without connecting yet.
    pub fn new() -> Result<Self> {
        Ok(Self {
            inventory: InventoryClient::new(channel(&INVENTORY.address()?)?),
            payment: PaymentClient::new(channel(&PAYMENT.address()?)?),
        })
    }

    /// Calls the step's participant, and waits for its ack. An undo needs only the
    /// id, so it is sent even if the data is unreadable.
    pub async fn send(mut self, command: Command) -> Result<()> {
        let id = command.saga.to_string();

        match command.step {
            Step::Reserve => {
                let Order { product, quantity, .. } = from_value(command.data)?;
                let message = ReserveRequest { id, product, quantity };
                self.inventory.reserve(request(message)).await?
            }
            Step::Charge => {
                let Order { card, cents, .. } = from_value(command.data)?;
                let message = ChargeRequest { id, card, cents };
                self.payment.charge(request(message)).await?
            }
            Step::Ship => self.inventory.ship(request(OrderId { id })).await?,
            Step::Invoice => self.payment.invoice(request(OrderId { id })).await?,
            Step::Refund => self.payment.refund(request(OrderId { id })).await?,
            Step::Release => {
                self.inventory.release(request(OrderId { id })).await?
            }
        };
        Ok(())
    }
}
