//! Everything that was read about one order, as plain values.

use tercet_client::service::{PerService, Service};
pub use tercet_model::locks::Lock;
use uuid::Uuid;

use super::id::Kind;
pub use crate::models::{Connector, Rows};
use crate::{
    health::Parts,
    models::model,
    records::{Order, Payment, Refund, Reservation, Saga},
};

#[derive(Debug, Clone, PartialEq)]
pub struct Facts {
    /// The id that was given.
    pub asked: String,
    /// The ids of its order.
    pub found: Option<Ids>,
    pub databases: PerService<Result<Rows, Missing>>,
    pub parts: Parts,
    /// What the order's completed returns are worth.
    pub returned_minor: i64,
}

/// Why the rows of a database are missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Missing {
    /// It does not answer, and why.
    NoAnswer(String),
    /// It answers, but a query failed or was too slow, or what to read there is not known. So nothing is known
    /// about its rows, least of all that there are none.
    NotRead(String),
}

/// The ids that belong together, as far as they are known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ids {
    /// The kind of the given id.
    pub kind: Kind,
    /// The event or the refund, if it names one.
    pub asked: Option<Uuid>,
    pub order: Uuid,
    /// The latest saga.
    pub saga: Option<Uuid>,
    /// The latest saga that an operator closed.
    pub closed_saga: Option<Uuid>,
    pub payment: Option<Uuid>,
    pub reservation: Option<Uuid>,
    /// Whose stock the order needs.
    pub skus: Vec<String>,
}

impl Ids {
    pub fn new(kind: Kind, order: Uuid) -> Self {
        Self {
            kind,
            asked: None,
            order,
            saga: None,
            closed_saga: None,
            payment: None,
            reservation: None,
            skus: Vec::new(),
        }
    }

    /// The id by which a service stores its part of the order.
    pub fn of(&self, service: Service) -> Option<Uuid> {
        let key = model(service).key;
        key.pick(Some(self.order), self.payment, self.reservation)
    }
}

impl Facts {
    pub fn rows(&self, service: Service) -> Option<&Rows> {
        self.databases[service].as_ref().ok()
    }

    pub fn order(&self) -> Option<&Order> {
        self.rows(Service::Order)?.order.as_ref()
    }

    pub fn saga(&self) -> Option<&Saga> {
        self.rows(Service::Order)?.saga.as_ref()
    }

    pub fn payment(&self) -> Option<&Payment> {
        self.rows(Service::Payment)?.payment.as_ref()
    }

    /// The refund that was asked about.
    pub fn refund(&self) -> Option<&Refund> {
        let asked = self.found.as_ref()?.asked?;
        let mut refunds = self.rows(Service::Payment)?.refunds.iter();
        refunds.find(|refund| refund.id == asked)
    }

    pub fn reservation(&self) -> Option<&Reservation> {
        self.rows(Service::Inventory)?.reservation.as_ref()
    }

    /// Why a database does not answer.
    pub fn no_answer(&self, service: Service) -> Option<&str> {
        match &self.databases[service] {
            Err(Missing::NoAnswer(why)) => Some(why),
            _ => None,
        }
    }

    /// Why the rows of a database are not known: they are missing, or their table is locked.
    pub(crate) fn not_read(&self, service: Service) -> Option<String> {
        match &self.databases[service] {
            Err(Missing::NoAnswer(why)) => {
                Some(format!("the {service} database does not answer: {why}"))
            }
            Err(Missing::NotRead(why)) => Some(why.clone()),
            Ok(rows) => {
                let lock = rows.locks.iter().find(|lock| lock.row.is_none())?;
                Some(format!("the whole table {} is locked", lock.table))
            }
        }
    }
}
