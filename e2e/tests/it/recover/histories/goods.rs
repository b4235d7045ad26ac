//! The steps of the warehouse, the carrier and the staff who take returns.

use tercet_contracts::{
    current::order::v1::{self as pb, shipment::State},
    message,
};

use super::{
    calls::{ask, by},
    history::Phase,
    play::Play,
    world::{Kind, Parcel, Return},
};
use crate::fixture::{Fixture, PRICE_MINOR, after_sale::units_back};

impl Play {
    /// Returns the open units, or `None` if the claim is refused.
    pub(super) async fn claim(&self, fixture: &Fixture) -> Option<i64> {
        let to = fixture.api.order_service();
        let message = message!(pb::ClaimOrderRequest {
            order_id: self.order.order_id.clone()
        });
        let response = ask(async || {
            to.current_orders()
                .claim_order(to.request(message.clone()))
                .await
        })
        .await;
        Some(response.ok()?.order?.lines[0].open_quantity)
    }

    /// The warehouse keeps its claim until it has reported all that has left.
    pub(super) async fn release(&self, fixture: &Fixture) {
        if self.world.parcels.iter().all(|it| it.is_reported) {
            let to = fixture.api.order_service();
            let message = message!(pb::ReleaseClaimRequest {
                order_id: self.order.order_id.clone()
            });
            drop(
                ask(async || {
                    to.current_orders()
                        .release_claim(to.request(message.clone()))
                        .await
                })
                .await,
            );
        }
    }

    /// The warehouse packs by the claim's response, less the parcels that it has yet to report.
    pub(super) async fn ship(&mut self, fixture: &Fixture, units: i64, is_reported: bool) {
        let open = self.claim(fixture).await.unwrap_or_default();
        let units = units.min(open - self.world.units_of_parcels(|it| !it.is_reported));
        if units > 0 {
            self.world.parcels.push(Parcel {
                units,
                ..Parcel::default()
            });
            if is_reported {
                self.report_latest(fixture, State::InTransit).await;
            }
        }
    }

    pub(super) async fn report_latest(&mut self, fixture: &Fixture, state: State) {
        if let Some(latest) = self.world.parcels.len().checked_sub(1) {
            self.report(fixture, latest, state).await;
        }
    }

    /// The warehouse reports that a parcel is in transit, with its lines. Other states come from the carrier.
    async fn report(&mut self, fixture: &Fixture, number: usize, state: State) {
        let (to, parcel) = (fixture.api.order_service(), &mut self.world.parcels[number]);
        let mut message = message!(pb::ReportShipmentRequest {
            order_id: self.order.order_id.clone(),
            tracking_number: format!("JD{number}"),
            state: state.into()
        });
        if state == State::InTransit {
            message.lines = units_back(&self.order, parcel.units).lines;
        }
        let response = ask(async || {
            to.current_orders()
                .report_shipment(by(self.is_operator, to.request(message.clone())))
                .await
        })
        .await;
        parcel.is_known |= response.is_ok();
        if state == State::InTransit && !parcel.is_reported {
            parcel.is_reported = response.is_ok() && self.phase != Phase::Unpublished;
            parcel.refusal = response.err();
        }
    }

    /// It belongs to a parcel that the warehouse has reported.
    pub(super) async fn report_extra(&self, fixture: &Fixture) {
        if self.world.parcels.iter().any(|it| it.is_reported) {
            let to = fixture.api.order_service();
            let message = message!(pb::ReportShipmentRequest {
                order_id: self.order.order_id.clone(),
                tracking_number: format!("BOX{}", self.world.parcels.len()),
                state: State::InTransit.into(),
                extra: true
            });
            drop(
                ask(async || {
                    to.current_orders()
                        .report_shipment(to.request(message.clone()))
                        .await
                })
                .await,
            );
        }
    }

    /// Only a parcel that somebody has reported comes back.
    pub(super) async fn take_back(
        &mut self,
        fixture: &Fixture,
        units: i64,
        is_unsellable: bool,
        fee_minor: i64,
    ) {
        let kind = if is_unsellable {
            Kind::Unsellable
        } else {
            Kind::Sellable
        };
        let units =
            units.min(self.world.units_of_parcels(|it| it.is_known) - self.world.came_back());
        if units > 0 {
            self.world.returns.push(Return {
                fee_minor,
                ..Return::new(kind, units)
            });
            self.send_return(fixture, self.world.returns.len() - 1)
                .await;
        }
    }

    /// Staff ask the warehouse first. If the call is refused, the customer keeps the units.
    pub(super) async fn drop_units(&mut self, fixture: &Fixture, units: i64) {
        let order = self.read_order(fixture).await;
        let units = units.min(order.map_or(0, |it| self.world.open(&it)));
        if units > 0 {
            self.world.returns.push(Return::new(Kind::Dropped, units));
            self.send_return(fixture, self.world.returns.len() - 1)
                .await;
            self.world.returns.pop_if(|it| it.id.is_none());
        }
    }

    async fn send_return(&mut self, fixture: &Fixture, number: usize) {
        let (to, taken) = (fixture.api.order_service(), &mut self.world.returns[number]);
        let key = format!("return-{number}-{}", taken.retries);
        let mut message = units_back(&self.order, taken.units);
        message.unsellable = taken.kind == Kind::Unsellable;
        message.unshipped = taken.kind == Kind::Dropped;
        message.amount_minor =
            (taken.fee_minor > 0).then_some(taken.units * PRICE_MINOR - taken.fee_minor);
        let call = async || {
            to.current_orders()
                .return_lines(by(
                    self.is_operator,
                    to.keyed(message.clone(), &key).unwrap(),
                ))
                .await
        };
        match ask(call).await {
            Ok(response) => {
                taken.id = response.order_return.map(|it| it.return_id);
                taken.is_due = self.phase == Phase::Unpublished;
            }
            Err(reason) => {
                taken.is_due = [
                    "RETURN_IN_PROGRESS",
                    "RECOVERY_PENDING",
                    "ORDER_NOT_CONFIRMED",
                ]
                .contains(&reason.as_str());
            }
        }
    }

    /// Repeats the reports and returns that were refused, or that were lost with their events.
    pub(super) async fn repeat_calls(&mut self, fixture: &Fixture) {
        self.phase = Phase::AfterRecovery;
        for number in 0..self.world.parcels.len() {
            if !self.world.parcels[number].is_reported {
                self.report(fixture, number, State::InTransit).await;
            }
        }
        for number in 0..self.world.returns.len() {
            if self.world.returns[number].is_due {
                self.send_return(fixture, number).await;
            }
        }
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
                (taken.retries, taken.is_due) = (1, true);
            }
        }
        let is_due = self.world.returns.iter().any(|it| it.is_due);
        self.repeat_calls(fixture).await;
        is_due
            || order
                .returns
                .iter()
                .any(|it| it.state() == pb::order_return::State::Pending)
    }
}
