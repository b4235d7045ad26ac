//! The handlers of inventory-service on one order's rows. The actions and the movements are its domain's.

use anyhow::{Context as _, ensure};
use uuid::Uuid;

use crate::{
    network::{Key, Reply, StockCommand},
    rows::{Inventory, NOW, SKU},
    sources::inventory::{
        Basket, CommitAction, Line, Movement, Quantity, ReleaseAction, Reservation, ReturnAction,
        Sku, State, last_units,
    },
    world::{Kind, Steps, World},
};

pub(crate) fn steps(steps: &mut Steps<'_>) {
    if steps.from.inventory.reservation == Some(State::Pending) {
        steps.add(Kind::Optional, "the reservation expires", |world| {
            world
                .inventory
                .change(State::Expired, Some(Movement::Expired));
            Ok(())
        });
    }
}

pub(crate) fn steps_of_a_competitor(steps: &mut Steps<'_>) {
    let (text, reserved) = match &steps.from.inventory {
        it if it.reserved > 0 => ("another order gives the unit back", 0),
        it if it.of_competitor == 0 => ("another order takes the unit", 1),
        _ => return,
    };
    steps.add(Kind::Optional, text, |world| {
        world.inventory.reserved = reserved;
        Ok(())
    });
}

impl World {
    pub(crate) fn change_stock(
        &mut self,
        key: &Key,
        command: StockCommand,
        nothing_to_undo: bool,
    ) -> anyhow::Result<()> {
        let it = &mut self.inventory;
        let outcome = match command {
            StockCommand::Reserve => it.reserve()?,
            StockCommand::Commit => it.commit()?,
            StockCommand::Release => it.release(nothing_to_undo)?,
            StockCommand::Return => it.return_stock(key.is_undo)?,
            StockCommand::Restock => it.restock()?,
        };
        self.network.insert(it.guards.finish(key, outcome)?);
        Ok(())
    }
}

impl Inventory {
    /// Reserved or sold.
    pub(crate) fn units(&self) -> i64 {
        self.sold + self.reserved
    }

    fn reserve(&mut self) -> anyhow::Result<Reply> {
        ensure!(self.reservation.is_none(), "the reservation exists already");
        Ok(if self.is_available()? {
            self.change(State::Pending, Some(Movement::Reserved));
            Reply::StockReserved
        } else {
            self.change(State::Refused, None);
            Reply::ReservationRefused
        })
    }

    fn commit(&mut self) -> anyhow::Result<Reply> {
        let movement = match self.lock()?.commit()? {
            CommitAction::TakeReserved => Movement::Committed,
            CommitAction::TakeAvailable if self.is_available()? => Movement::SoldAfterExpiry,
            CommitAction::TakeAvailable | CommitAction::Refuse => return Ok(Reply::CommitRefused),
        };
        self.change(State::Committed, Some(movement));
        Ok(Reply::ReservationCommitted)
    }

    fn release(&mut self, nothing_to_undo: bool) -> anyhow::Result<Reply> {
        if nothing_to_undo {
            self.change(State::Released, None);
        } else {
            match self.lock()?.release()? {
                ReleaseAction::Release => self.change(State::Released, Some(Movement::Released)),
                ReleaseAction::Nothing { new_state } => self.change(new_state, None),
            }
        }
        Ok(Reply::ReservationReleased)
    }

    fn return_stock(&mut self, is_undo: bool) -> anyhow::Result<Reply> {
        let reservation = self.lock()?;
        let action = if is_undo {
            reservation.undo_commit()
        } else {
            reservation.return_stock()?
        };
        if action == ReturnAction::Return {
            self.change(
                State::Returned,
                (!self.is_restocked).then_some(Movement::Returned),
            );
        }
        Ok(Reply::StockReturned)
    }

    fn restock(&mut self) -> anyhow::Result<Reply> {
        if self.lock()?.return_stock()? == ReturnAction::Return {
            ensure!(!self.is_restocked, "more is returned than was sold");
            self.is_restocked = true;
            self.change(State::Committed, Some(Movement::Returned));
        }
        Ok(Reply::LinesRestocked)
    }

    fn is_available(&self) -> anyhow::Result<bool> {
        let (sku, quantity) = (Sku::parse(SKU)?, Quantity::parse(1)?);
        let available = [(sku.clone(), 1 - self.of_competitor - self.units())];
        let basket = Basket::from_lines(vec![Line { sku, quantity }])?;
        Ok(last_units(&[&basket], available.into())
            .iter()
            .all(Vec::is_empty))
    }

    fn change(&mut self, state: State, movement: Option<Movement>) {
        self.reservation = Some(state);
        self.sold -= movement.map_or(0, Movement::on_hand_sign);
        self.reserved += movement.map_or(0, Movement::reserved_sign);
    }

    fn lock(&self) -> anyhow::Result<Reservation> {
        Ok(Reservation {
            id: Uuid::nil().into(),
            order_id: Uuid::nil().into(),
            state: self.reservation.context("the reservation does not exist")?,
            lines: Vec::new(),
            expires_at: None,
            created_at: NOW,
            updated_at: NOW,
            version: 1,
        })
    }
}
