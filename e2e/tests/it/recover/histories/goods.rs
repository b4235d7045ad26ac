//! The steps of the warehouse, the carrier and the staff who take returns.

use tercet_contracts::order::v1::{self as pb, Order};
use uuid::Uuid;

use super::{
    history::{Operation as Op, Phase},
    play::Play,
    requests::Target,
    world::{Kind, Parcel, Return},
};
use crate::fixture::Fixture;

impl Play {
    pub(super) async fn claim(&self, order: &Order) -> Result<Order, String> {
        let claim = async || self.call(Op::Claim, Target::of(order)).await;
        let mut claimed: Result<pb::ClaimOrderResponse, String> = claim().await;
        // A parcel without a credential has implied a claim without a name, which nobody can repeat.
        if claimed
            .as_ref()
            .is_err_and(|reason| reason == "ORDER_CLAIMED")
        {
            self.tell(Op::Release, Target::of(order)).await;
            claimed = claim().await;
        }
        Ok(claimed?.order.unwrap())
    }

    /// The warehouse keeps its claim until it has reported all that has left.
    pub(super) async fn release(&self) {
        if self.world.parcels.iter().all(|it| it.is_reported) {
            self.tell(Op::Release, Target::of(&self.order)).await;
        }
    }

    /// The warehouse packs by the claim's response, less the parcels that it has yet to report.
    pub(super) async fn ship(&mut self, line: usize, units: i64, is_reported: bool) {
        let open = self
            .claim(&self.order)
            .await
            .map_or(0, |it| it.lines[line].open_quantity);
        let units = units.min(open - self.world.units_of_parcels(line, |it| !it.is_reported));
        if units > 0 {
            self.world.parcels.push(Parcel {
                line,
                units,
                ..Parcel::default()
            });
            if is_reported {
                self.report_latest(Op::WarehouseReport).await;
            }
        }
    }

    /// Only the carrier reports anything before the warehouse has.
    pub(super) async fn report_latest(&mut self, report: Op) {
        let Some(latest) = self.world.parcels.len().checked_sub(1) else {
            return;
        };
        if report == Op::WarehouseReport {
            self.report(latest).await;
        } else if matches!(report, Op::CarrierReport { .. })
            || self.world.parcels[latest].is_reported
        {
            self.world.parcels[latest].is_known |= self.tell(report, self.parcel(latest)).await;
        }
    }

    /// The warehouse reports that a parcel is in transit, with its lines.
    async fn report(&mut self, number: usize) {
        let Parcel {
            line,
            units,
            is_reported,
            ..
        } = self.world.parcels[number];
        let response = self
            .call::<()>(
                Op::Ship {
                    line,
                    units,
                    is_reported,
                },
                self.parcel(number),
            )
            .await;
        let parcel = &mut self.world.parcels[number];
        parcel.is_known |= response.is_ok();
        if !is_reported {
            parcel.is_reported = response.is_ok() && self.phase != Phase::Unpublished;
            parcel.refusal = response.err();
        }
    }

    fn parcel(&self, number: usize) -> Target<'_> {
        Target {
            number: number.try_into().unwrap(),
            ..Target::of(&self.order)
        }
    }

    /// Only a parcel that somebody has reported comes back.
    pub(super) async fn take_back(&mut self, mut taken: Return) {
        let known = self.world.units_of_parcels(taken.line, |it| it.is_known);
        taken.units = taken.units.min(known - self.world.came_back(taken.line));
        if taken.units > 0 {
            self.world.returns.push(taken);
            self.send_return(self.world.returns.len() - 1).await;
        }
    }

    /// Staff ask the warehouse first. If the call is refused, the customer keeps the units.
    pub(super) async fn drop_units(&mut self, fixture: &Fixture, mut taken: Return) {
        let order = self.read_order(fixture).await;
        taken.units = taken
            .units
            .min(order.map_or(0, |it| self.world.open(&it)[taken.line]));
        if taken.units > 0 {
            self.world.returns.push(taken);
            self.send_return(self.world.returns.len() - 1).await;
            self.world.returns.pop_if(|it| it.id.is_none());
        }
    }

    async fn send_return(&mut self, number: usize) {
        let taken = &self.world.returns[number];
        let named = taken.pays_for.filter(|_| taken.is_linked);
        let target = Target {
            id: taken.key,
            replacement: named.map(|at| self.world.replacements[at].order.order_id.as_str()),
            ..Target::of(&self.order)
        };
        let response = self
            .call::<pb::ReturnLinesResponse>(taken.operation(), target)
            .await;
        let taken = &mut self.world.returns[number];
        match response.as_ref().map_err(String::as_str) {
            Ok(response) => {
                taken.id = response.order_return.clone().map(|it| it.return_id);
                taken.is_due = self.phase == Phase::Unpublished;
            }
            // Staff follow its advice, and take the goods as those of an exchange.
            Err("ORDER_REPLACED") => {
                (taken.fee_minor, taken.refunds_shipping) = (self.world.basket.unit_minor(), false);
            }
            // A restore has lost the replacement without a trace.
            Err("INVALID_REQUEST") if taken.is_linked => {
                taken.is_linked = false;
                Box::pin(self.send_return(number)).await;
            }
            Err(reason) => {
                taken.is_due = [
                    "RETURN_IN_PROGRESS",
                    "RECOVERY_PENDING",
                    "ORDER_NOT_CONFIRMED",
                ]
                .contains(&reason);
            }
        }
    }

    pub(super) async fn enter_return_again(&self, fixture: &Fixture) {
        let shown = self.read_order(fixture).await.unwrap_or_default().returns;
        let is_lost = |id: &String| shown.iter().all(|it| it.return_id != *id);
        let mut made = self.world.returns.iter().filter(|it| !it.is_due);
        if let Some(lost) = made.find(|it| it.id.as_ref().is_some_and(is_lost)) {
            self.tell(lost.operation(), Target::of(&self.order)).await;
        }
    }

    /// Repeats the reports and returns that were refused, or that were lost with their events.
    pub(super) async fn repeat_calls(&mut self) {
        self.phase = Phase::AfterRecovery;
        for number in 0..self.world.parcels.len() {
            if !self.world.parcels[number].is_reported {
                self.report(number).await;
            }
        }
        for number in 0..self.world.returns.len() {
            if self.world.returns[number].is_due {
                self.send_return(number).await;
            }
        }
    }

    /// After a recovery, the warehouse repeats all that it has on record. Each call takes effect once.
    pub(super) async fn repeat_all(&mut self) {
        for &id in &self.world.deliveries {
            self.tell(
                Op::Deliver,
                Target {
                    id,
                    ..Target::of(&self.order)
                },
            )
            .await;
        }
        for replacement in &self.world.replacements {
            self.report_replacement(replacement).await;
        }
        self.repeat_calls().await;
    }

    /// Staff try once more if goods are in the shop, and their return has ended as REFUSED. Returns whether a return
    /// is still to be sent or to end.
    pub(super) async fn retry_returns(&mut self, fixture: &Fixture) -> bool {
        let order = self.read_order(fixture).await;
        let Some(order) = order.filter(|it| it.state() == pb::order::State::Confirmed) else {
            return false;
        };
        for taken in &mut self.world.returns {
            if taken.kind != Kind::Dropped && taken.retries == 0 && taken.is_refused(&order) {
                (taken.retries, taken.key, taken.is_due) = (1, Uuid::now_v7(), true);
            }
        }
        let is_due = self.world.returns.iter().any(|it| it.is_due);
        self.repeat_calls().await;
        is_due
            || order
                .returns
                .iter()
                .any(|it| it.state() == pb::order_return::State::Pending)
    }
}
