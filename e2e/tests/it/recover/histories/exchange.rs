//! The steps of replacements. Each is shipped and returned as a whole.

use uuid::Uuid;

use super::{
    history::Operation as Op,
    play::Play,
    requests::Target,
    world::{Kind, Replacement, Return},
};
use crate::fixture::Fixture;

impl Play {
    pub(super) async fn replace(&mut self, operation: Op) {
        if let Ok(order) = self.place(operation).await {
            self.world.replacements.push(Replacement {
                order,
                ..Replacement::default()
            });
        }
    }

    pub(super) async fn exchange(&mut self, fixture: &Fixture, units: i64, mut taken: Return) {
        let (number, is_sold_out) = (self.world.replacements.len(), false);
        self.replace(Op::Replace { units, is_sold_out }).await;
        if self.world.replacements.len() == number {
            return;
        }
        taken.pays_for = Some(number);
        if self.world.shipped(taken.line) > self.world.came_back(taken.line) {
            self.take_back(taken).await;
        } else {
            taken.kind = Kind::Dropped;
            self.drop_units(fixture, taken).await;
        }
    }

    pub(super) async fn change_replacement(&mut self, operation: Op) {
        let Some(mut latest) = self.world.replacements.pop() else {
            return;
        };
        match operation {
            Op::CancelReplacement => _ = self.tell(Op::Cancel, Target::of(&latest.order)).await,
            Op::ShipReplacement => latest.is_shipped |= self.claim(&latest.order).await.is_ok(),
            _ if latest.is_shipped => _ = latest.returned.get_or_insert_with(Uuid::now_v7),
            _ => {}
        }
        self.report_replacement(&latest).await;
        self.world.replacements.push(latest);
    }

    pub(super) async fn report_replacement(&self, replacement: &Replacement) {
        let (line, units, target) = (1, replacement.units(), Target::of(&replacement.order));
        if replacement.is_shipped {
            self.tell(
                Op::Ship {
                    line,
                    units,
                    is_reported: true,
                },
                target,
            )
            .await;
        }
        if let Some(id) = replacement.returned {
            let taken = Return::new(Kind::Sellable, line, units);
            self.tell(taken.operation(), Target { id, ..target }).await;
        }
    }
}
