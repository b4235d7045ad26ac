//! The warehouse's calls. A repeated or late one has no changes.

use super::{ENTRIES_MAX, Refusal, check_within};
use crate::domain::{Change, Order, Shipment, ShipmentState, Units, is_same_tracking_number};

#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub(crate) tracking_number: String,
    pub(crate) lines: Units,
    pub(crate) state: ShipmentState,
    /// The parcel takes no units. It has a tracking number and no lines.
    pub(crate) is_extra: bool,
    /// Only of an extra parcel.
    pub(crate) replaces_tracking_number: String,
    /// Who gets the claim if the order has none.
    pub(crate) packer: String,
}

impl Report {
    /// A carrier does not know the lines. If its report comes first, the warehouse's follows with them.
    fn is_from_carrier(&self) -> bool {
        self.state != ShipmentState::InTransit
            && self.lines.is_empty()
            && !self.tracking_number.is_empty()
    }

    fn contradicts(&self, parcel: &Shipment) -> bool {
        let replaces = &self.replaces_tracking_number;
        let known = &parcel.replaces_tracking_number;
        if self.is_extra {
            !parcel.lines.is_empty()
                || !(replaces.is_empty()
                    || known.is_empty()
                    || is_same_tracking_number(replaces, known))
        } else {
            parcel.is_described() && !self.lines.is_empty() && self.lines != parcel.lines
        }
    }
}

impl Order {
    /// Packers without a name cannot be told apart, so their second claim is refused even if it is a repeat.
    pub(crate) fn claim(
        &self,
        packer: &str,
        accepts_withdrawn: bool,
    ) -> Result<Vec<Change>, Refusal> {
        let changes = self.implied_claim(packer)?;
        let holder = &self.after_sale.packer;
        if self.after_sale.is_claimed && (packer.is_empty() || packer != holder) {
            return Err(Refusal::OtherPacker(holder.clone()));
        }
        let withdrawn_minor = self.withdrawn_minor();
        if withdrawn_minor > 0 && !accepts_withdrawn {
            return Err(Refusal::Withdrawn(withdrawn_minor));
        }
        if !changes.is_empty() && self.open().is_empty() {
            return Err(Refusal::NothingOpen);
        }
        Ok(changes)
    }

    /// A parcel that has left is a fact, so it needs no open units and no money.
    fn implied_claim(&self, packer: &str) -> Result<Vec<Change>, Refusal> {
        self.check_confirmed()?;
        let is_new = !self.after_sale.is_claimed;
        Ok(Vec::from_iter(
            is_new.then(|| Change::Claimed(packer.to_owned())),
        ))
    }

    /// `packer` is `None` for an operator, who may give back any claim. Otherwise a late repeat of one packer's release
    /// would free an order that the next one is packing.
    pub(crate) fn release(&self, packer: Option<&str>) -> Result<Vec<Change>, Refusal> {
        if !self.after_sale.is_claimed || self.open().is_empty() {
            return Ok(Vec::new());
        }
        let holder = &self.after_sale.packer;
        if !holder.is_empty() && packer.is_some_and(|packer| packer != holder) {
            return Err(Refusal::OtherPacker(holder.clone()));
        }
        Ok(vec![Change::Released])
    }

    pub(crate) fn report(&self, report: &Report) -> Result<Vec<Change>, Refusal> {
        let mut parcels = self.parcels_of(report);
        let mut changes = Vec::new();
        if parcels.is_empty() {
            changes = self.implied_claim(&report.packer)?;
            parcels.push(self.new_parcel(report)?);
        }
        for mut parcel in parcels {
            if report.contradicts(&parcel) {
                return Err(Refusal::OtherLines);
            }
            let before = std::mem::take(&mut parcel.state);
            let known = parcel.clone();
            if report.is_extra {
                parcel.is_extra = true;
                if parcel.replaces_tracking_number.is_empty() {
                    let replaces = self.known_spelling(&report.replaces_tracking_number);
                    replaces.clone_into(&mut parcel.replaces_tracking_number);
                }
            } else if !parcel.is_described() && !report.is_from_carrier() {
                parcel.lines = self.contents(&parcel, &report.lines)?;
            }
            if parcel != known {
                changes.push(Change::Shipment(parcel.clone()));
            }
            if before.can_become(report.state) {
                parcel.state = report.state;
                changes.push(Change::Shipment(parcel));
            }
        }
        Ok(changes)
    }

    /// A stored order may have two parcels whose numbers differ only in spelling. Each keeps its own.
    fn known_spelling<'a>(&'a self, typed: &'a str) -> &'a str {
        let parcels = self.after_sale.shipments.iter();
        parcels
            .map(|parcel| parcel.tracking_number.as_str())
            .filter(|known| is_same_tracking_number(known, typed))
            .min_by_key(|known| *known != typed)
            .unwrap_or(typed)
    }

    /// The known parcels that the report is about.
    fn parcels_of(&self, report: &Report) -> Vec<Shipment> {
        let is_about_all = report.state != ShipmentState::InTransit || self.open().is_empty();
        let is_meant = |parcel: &&Shipment| match self.known_spelling(&report.tracking_number) {
            "" if report.lines.is_empty() => is_about_all && parcel.is_described(),
            "" => parcel.tracking_number.is_empty() && parcel.lines == report.lines,
            number => parcel.tracking_number == number,
        };
        self.after_sale
            .shipments
            .iter()
            .filter(is_meant)
            .cloned()
            .collect()
    }

    fn new_parcel(&self, report: &Report) -> Result<Shipment, Refusal> {
        let known = &self.after_sale.shipments;
        if known.len() >= ENTRIES_MAX {
            return Err(Refusal::Limit("parcels"));
        }
        Ok(Shipment {
            number: known.last().map_or(1, |last| last.number + 1),
            tracking_number: report.tracking_number.clone(),
            ..Shipment::default()
        })
    }

    /// The units of a parcel. `lines` may name some that a return has dropped before this report came.
    fn contents(&self, parcel: &Shipment, lines: &Units) -> Result<Units, Refusal> {
        let sale = &self.after_sale;
        let ordered = self.units();
        let unreported = sale.unreported(&ordered, |_| true);
        if !lines.is_empty() {
            return check_within(lines, &unreported).map(|()| lines.clone());
        }
        // Without lines, it has all that was left when it became known.
        let mut left = sale.unreported(&ordered, |taken| taken.after_parcel >= parcel.number);
        // The order's first parcel cannot be empty, so it has left before the returns.
        if left.is_empty() && sale.shipments.iter().all(|other| other.lines.is_empty()) {
            left = unreported;
        }
        match (left.is_empty(), parcel.tracking_number.is_empty()) {
            (false, _) => Ok(left),
            (true, true) => Err(Refusal::NothingOpen),
            (true, false) => Err(Refusal::UnknownParcel),
        }
    }
}
