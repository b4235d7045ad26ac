//! The warehouse's calls. A repeated or late one has no changes.

use super::{ENTRIES_MAX, Refusal, check_within};
use crate::layers::domain::{Change, Order, Shipment, ShipmentState, Units};

#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub(crate) tracking_number: String,
    pub(crate) lines: Units,
    pub(crate) state: ShipmentState,
}

impl Order {
    pub(crate) fn claim(&self) -> Result<Vec<Change>, Refusal> {
        self.check_confirmed()?;
        if self.after_sale.is_claimed {
            return Ok(Vec::new());
        }
        if self.open().is_empty() {
            return Err(Refusal::NothingOpen);
        }
        Ok(vec![Change::Claimed])
    }

    pub(crate) fn release(&self) -> Vec<Change> {
        let holds_units = self.after_sale.is_claimed && !self.open().is_empty();
        Vec::from_iter(holds_units.then_some(Change::Released))
    }

    pub(crate) fn report(&self, report: &Report) -> Result<Vec<Change>, Refusal> {
        let mut parcels = self.parcels_of(report);
        let mut changes = Vec::new();
        if parcels.is_empty() {
            changes = self.claim()?;
            parcels.push(self.new_parcel(report)?);
        }
        // A carrier does not know the lines. If its report comes first, the warehouse's follows with them.
        let is_from_carrier = report.state != ShipmentState::InTransit
            && report.lines.is_empty()
            && !report.tracking_number.is_empty();
        for mut parcel in parcels {
            let before = std::mem::take(&mut parcel.state);
            if parcel.lines.is_empty() && !is_from_carrier {
                parcel.lines = self.take_open(&report.lines)?;
                changes.push(Change::Shipment(parcel.clone()));
            } else if !report.lines.is_empty() && report.lines != parcel.lines {
                return Err(Refusal::OtherLines);
            }
            if before.can_become(report.state) {
                parcel.state = report.state;
                changes.push(Change::Shipment(parcel));
            }
        }
        Ok(changes)
    }

    /// The known parcels that the report is about.
    fn parcels_of(&self, report: &Report) -> Vec<Shipment> {
        let is_about_all = report.state != ShipmentState::InTransit || self.open().is_empty();
        let is_meant = |parcel: &&Shipment| match report.tracking_number.as_str() {
            "" if report.lines.is_empty() => is_about_all && !parcel.lines.is_empty(),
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
        if self.open().is_empty() && !report.tracking_number.is_empty() && report.lines.is_empty() {
            return Err(Refusal::UnknownParcel);
        }
        self.take_open(&report.lines)?;
        let mut parcel = Shipment::default();
        parcel.number = known.last().map_or(1, |last| last.number + 1);
        parcel.tracking_number.clone_from(&report.tracking_number);
        Ok(parcel)
    }

    /// Without lines, all that is left.
    fn take_open(&self, lines: &Units) -> Result<Units, Refusal> {
        let open = self.open();
        check_within(lines, &open)?;
        if open.is_empty() {
            return Err(Refusal::NothingOpen);
        }
        Ok(if lines.is_empty() {
            open
        } else {
            lines.clone()
        })
    }
}
