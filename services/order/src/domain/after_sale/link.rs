//! Which replacements a return pays for, and with how much.

use std::collections::BTreeMap;

use uuid::Uuid;

use super::Refusal;
use crate::domain::{Change, Link, Order, Return};

#[derive(Clone, Debug)]
pub(crate) struct LinkRequest {
    pub(crate) return_id: Uuid,
    /// By replacement. `None`: the whole deduction.
    pub(crate) paid_minor: BTreeMap<Uuid, Option<i64>>,
    pub(crate) is_rest_refunded: bool,
}

impl Order {
    /// Returns no change if the return already has this link.
    pub(crate) fn link(&self, request: &LinkRequest) -> Result<Vec<Change>, Refusal> {
        self.check_confirmed()?;
        let mut accepted = self.after_sale.accepted_returns();
        let taken = accepted.find(|taken| taken.id == request.return_id);
        let taken = taken.ok_or(Refusal::Link {
            field: "return_id",
            rule: "name a return of the order that was not refused",
        })?;
        let mut link = self.first_link(taken, &request.paid_minor, "replacements")?;
        link.is_rest_refunded = request.is_rest_refunded;
        if let Some(known) = &taken.link {
            link.number = known.number;
            if link == *known {
                return Ok(Vec::new());
            }
        }
        // Not a count, because an earlier release drops a link, while the topic still has its number.
        link.number = (link.number + 1).max(self.version.try_into().unwrap_or_default());
        Ok(vec![Change::Link(taken.id, link)])
    }

    /// A replacement that has failed can be named too: that says what is due for it.
    pub(super) fn first_link(
        &self,
        taken: &Return,
        paid_minor: &BTreeMap<Uuid, Option<i64>>,
        field: &'static str,
    ) -> Result<Link, Refusal> {
        let refuse = |rule| Err(Refusal::Link { field, rule });
        let mut link = Link {
            number: 1,
            ..Link::default()
        };
        for (id, minor) in paid_minor {
            let Some(new) = self.after_sale.replacements.get(id) else {
                return refuse("be among the order's replacements");
            };
            if let Some(units) = new.partly_returned_units() {
                if minor.is_none() {
                    return refuse(
                        "be linked with the amount for the goods that the customer still has, because a part came back",
                    );
                }
                link.returned_units.insert(*id, units);
            }
            link.paid_minor
                .insert(*id, minor.unwrap_or(taken.deducted_minor));
        }
        if link.total_minor() > taken.deducted_minor {
            return refuse("have amounts whose sum is at most what the return keeps of its share");
        }
        Ok(link)
    }
}
