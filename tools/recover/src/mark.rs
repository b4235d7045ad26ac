//! The mark of a restored database, and what stays paused when it is removed.
//!
//! | database | under its mark | afterwards |
//! |---|---|---|
//! | order | only an override changes a confirmed order, and the backup's sagas have no timers | the same for the orders of open cases |
//! | payment | the backup's open payments have no worker, an operator's refund or repayment needs the override, and no saga refunds a debt that a check finds | those of open cases have no worker |
//! | inventory | nothing is reserved or expires, and a count or a subtraction needs the override | the same for the SKUs that orders still lack, but reservations expire |

use std::collections::BTreeSet;

use sqlx::{Connection as _, PgConnection};
use tercet_client::{
    failure::Failure,
    screen::Screen,
    service::{PerService, Service},
    view::money,
};
use tercet_inventory_model::recovery as inventory;
use tercet_model::installation::Installation;
use tercet_order_model::pause;
use tercet_payment_model::recovery::{self as payment, MAY_BE_REPAID};

use crate::{facts::Databases, plan::Case, step::Step};

const PAUSE: PerService<&str> = PerService::new(pause::PAUSE, payment::PAUSE, inventory::PAUSE);

/// For a restore that its service cannot notice.
pub(crate) async fn mark(service: Service, database: &mut PgConnection) -> Result<(), Failure> {
    let marked = async {
        let mut tx = database.begin().await?;
        if service == Service::Order {
            // The pauses of a former mark become those of this one, so that `--unmark` ends them.
            let open = pause::paused_before_mark(&mut tx).await?;
            pause::end_except(&mut tx, &open).await?;
        }
        Installation::set_restored(&mut tx, true).await?;
        if service == Service::Payment {
            payment::mark_debts(&mut tx, None).await?;
        }
        Installation::pause_if_restored(&mut tx, PAUSE[service]).await?;
        tx.commit().await
    };
    marked.await.map_err(|error| failure(service, error))
}

impl Databases {
    /// Does what a service does at its first start under the mark, in case it has not started yet.
    pub(crate) async fn pause(&mut self) -> Result<(), Failure> {
        for (service, pause) in PAUSE {
            let paused = async {
                let mut tx = self.0[service].begin().await?;
                Installation::pause_if_restored(&mut tx, pause).await?;
                tx.commit().await
            };
            paused.await.map_err(|error| failure(service, error))?;
        }
        Ok(())
    }

    /// New orders wait only for the SKUs that one of all `cases` needs.
    pub(crate) async fn pause_stock(
        &mut self,
        cases: &[Case],
        screen: &Screen,
    ) -> Result<(), Failure> {
        let database = &mut self.0.inventory;
        let skus = needed_skus(cases);
        let changed = async {
            let is_marked = Installation::read(database).await?.is_restored;
            if !is_marked && inventory::paused_skus(database).await? == skus {
                return Ok(false);
            }
            inventory::pause_skus(database, &skus).await?;
            Installation::set_restored(database, false).await?;
            Ok(true)
        };
        if changed
            .await
            .map_err(|error| failure(Service::Inventory, error))?
        {
            screen.message(&match skus.len() {
                0 => "New orders can take stock again.".to_owned(),
                count => format!(
                    "SKUs whose new orders wait until the lost stock is taken again: {count}"
                ),
            });
        }
        Ok(())
    }

    /// After the last step: leaves only the open cases paused, and names the debts that an operator must look at.
    pub(crate) async fn end_recovery(
        &mut self,
        left: &[Case],
        screen: &Screen,
    ) -> Result<(), Failure> {
        self.pause_stock(left, screen).await?;
        let paused = left.iter().filter(|case| case.stays_paused());
        let open: Vec<_> = paused.map(|case| case.facts.id).collect();
        let ended = async {
            let mut tx = self.0.order.begin().await?;
            pause::end_except(&mut tx, &open).await?;
            tx.commit().await
        };
        ended
            .await
            .map_err(|error| failure(Service::Order, error))?;
        let database = &mut self.0.payment;
        let debts = async {
            payment::resume_except(database, &open).await?;
            // This mark stops no order. It stays while a step may still find a debt.
            if left.iter().any(Case::can_advance) {
                return Ok(Vec::new());
            }
            if Installation::read(database).await?.is_restored {
                payment::mark_debts(database, None).await?;
                Installation::set_restored(database, false).await?;
            }
            payment::debts(database).await
        };
        for (id, minor, currency) in debts
            .await
            .map_err(|error| failure(Service::Payment, error))?
        {
            screen.message(&format!(
                "Payment {id} owes {} ({MAY_BE_REPAID}). If the customer got it, record that again with tercet payment repaid.",
                money(minor, &currency)
            ));
        }
        Ok(())
    }
}

/// Sorted.
pub(crate) fn needed_skus(cases: &[Case]) -> Vec<String> {
    let needy = cases
        .iter()
        .filter(|case| case.steps.iter().any(Step::needs_stock));
    let sales = needy.filter_map(|case| case.facts.sale());
    let skus: BTreeSet<_> = sales
        .flat_map(|order| order.lines.clone().into_keys())
        .collect();
    skus.into_iter().collect()
}

pub(crate) fn failure(service: Service, error: sqlx::Error) -> Failure {
    let context = format!("cannot change the mark of the {service} database");
    Failure::unreachable(anyhow::Error::from(error).context(context))
}
