//! Who changes a confirmed order.

use sqlx::PgConnection;
use tercet_admin::OperatorAction;
use tercet_model::installation::Installation;
use tercet_order_model::pause;
use tercet_service_kit::clock::{Clock as _, SystemClock};

use super::App;
use crate::{
    domain::{Order, OrderId, Party, Refusal},
    error::Error,
};

#[derive(Clone, Debug)]
pub(crate) enum Asker {
    Customer,
    /// The shop's backend or the warehouse.
    Program,
    Operator {
        action: OperatorAction,
        accepts_restored: bool,
    },
}

impl Asker {
    pub(super) fn is_operator(&self) -> bool {
        matches!(self, Self::Operator { .. })
    }

    fn accepts_restored(&self) -> bool {
        matches!(
            self,
            Self::Operator {
                accepts_restored: true,
                ..
            }
        )
    }

    fn restored(&self) -> Error {
        let can_override = self.is_operator();
        Refusal::Restored { can_override }.into()
    }

    /// An operator's change is written to the audit log.
    pub(super) async fn record(
        &self,
        conn: &mut PgConnection,
        action: &str,
        id: OrderId,
        detail: &str,
    ) -> sqlx::Result<()> {
        match self {
            Self::Operator {
                action: operator, ..
            } => operator.record(conn, action, &id.to_string(), detail).await,
            Self::Customer | Self::Program => Ok(()),
        }
    }

    /// A restored row may lack a claim, a cancel or a return. Only an operator who accepts that may act on it, as
    /// `tercet recover` does.
    pub(super) async fn check_recovered(
        &self,
        conn: &mut PgConnection,
        id: OrderId,
    ) -> Result<(), Error> {
        if !self.accepts_restored() && Installation::read(conn).await?.is_restored {
            return Err(self.restored());
        }
        self.check_not_paused(conn, id).await
    }

    pub(super) async fn check_not_paused(
        &self,
        conn: &mut PgConnection,
        id: OrderId,
    ) -> Result<(), Error> {
        if !self.accepts_restored() && pause::is_paused(conn, id.uuid()).await? {
            return Err(self.restored());
        }
        Ok(())
    }
}

impl App {
    pub(super) fn party(&self, asker: &Asker, order: &Order) -> Party {
        match asker {
            Asker::Customer => Party::Customer {
                age: (SystemClock.now() - order.created_at)
                    .try_into()
                    .unwrap_or_default(),
                hours_max: self.cancel_hours,
            },
            Asker::Program | Asker::Operator { .. } => Party::Shop,
        }
    }
}
