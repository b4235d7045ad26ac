//! The mark of a restored database. While the inventory database has it, new orders wait. While the payment database
//! has it, no saga refunds a debt that a check finds.

use tercet_client::{failure::Failure, screen::Screen, service::Service, view::money};
use tercet_model::installation::Installation;
use tercet_payment_model::recovery::{self as payment, MAY_BE_REPAID};

use crate::{facts::Databases, plan::Case, step::Step};

impl Databases {
    /// Returns whether the mark has changed.
    pub(crate) async fn mark(
        &mut self,
        service: Service,
        is_restored: bool,
    ) -> Result<bool, Failure> {
        let database = &mut self.0[service];
        let changed = async {
            let was_restored = Installation::read(database).await?.is_restored;
            if service == Service::Payment && (was_restored || is_restored) {
                payment::mark_debts(database, None).await?;
            }
            if was_restored != is_restored {
                Installation::set_restored(database, is_restored).await?;
            }
            anyhow::Ok(was_restored != is_restored)
        };
        let context = format!("cannot mark the {service} database");
        changed
            .await
            .map_err(|it| Failure::unreachable(it.context(context)))
    }

    /// New orders wait for as long as one of all `cases` needs stock.
    pub(crate) async fn update_stock_mark(
        &mut self,
        cases: &[Case],
        screen: &Screen,
    ) -> Result<(), Failure> {
        let is_needed = needs_stock(cases);
        if self.mark(Service::Inventory, is_needed).await? {
            screen.message(if is_needed {
                "New orders wait until the lost stock is taken again."
            } else {
                "New orders can take stock again."
            });
        }
        Ok(())
    }

    /// After the last step: removes the marks, and names the debts that an operator must look at.
    pub(crate) async fn end_recovery(
        &mut self,
        left: &[Case],
        screen: &Screen,
    ) -> Result<(), Failure> {
        if !needs_stock(left) {
            self.update_stock_mark(left, screen).await?;
        }
        if left.iter().any(Case::can_advance) {
            return Ok(());
        }
        self.mark(Service::Order, false).await?;
        self.mark(Service::Payment, false).await?;
        let debts = payment::debts(&mut self.0.payment).await;
        for (id, minor, currency) in debts.map_err(|it| Failure::unreachable(it.into()))? {
            screen.message(&format!(
                "Payment {id} owes {} ({MAY_BE_REPAID}). If the customer got it, record that again with tercet payment repaid.",
                money(minor, &currency)
            ));
        }
        Ok(())
    }
}

pub(crate) fn needs_stock(cases: &[Case]) -> bool {
    cases.iter().flat_map(|it| &it.steps).any(Step::needs_stock)
}
