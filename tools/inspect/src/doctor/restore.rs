//! What a restore has left to do.

use include_dir::File;
use sqlx::PgConnection;
use tercet_client::service::Service;
use tercet_model::installation::Installation;
use tercet_order_model::pause;
use tercet_postgres_check::{Fault, restore};

use super::{Check, Purpose};
use crate::schema;

/// migrations/setup.sql sets them for the service's role.
const TIMEOUTS: [&str; 2] = ["lock_timeout", "idle_in_transaction_session_timeout"];

/// None if nothing is left.
pub(super) async fn checks(
    service: Service,
    connection: &mut PgConnection,
) -> sqlx::Result<Vec<Check>> {
    let (purpose, name) = (Purpose::Running, format!("{service} restore"));
    let migrations = schema::files(service).filter_map(File::contents_utf8);
    let faults = restore::faults(connection, migrations, &TIMEOUTS).await?;
    let check = |it: Fault| {
        if it.is_blocking {
            Check::problem(purpose, &name, it.what, it.remedy)
        } else {
            Check::warning(purpose, &name, it.what, it.remedy)
        }
    };
    let mut checks: Vec<_> = faults.into_iter().map(check).collect();
    // A missing grant is among the faults of the service's writes.
    let installation = Installation::read(connection).await;
    let paused = match service {
        Service::Order => pause::count(connection).await.unwrap_or_default(),
        Service::Payment | Service::Inventory => 0,
    };
    let remedy = "run tercet recover; see tercet explain recovery";
    if installation.is_ok_and(|it| it.is_restored) {
        let found = "the database was restored or copied, and its recovery has not ended";
        let remedy = format!(
            "if it replaces the original, {remedy}. After a move without loss, run tercet recover --unmark {service}. On a copy, run tercet detach"
        );
        checks.push(Check::problem(purpose, name, found, remedy));
    } else if paused > 0 {
        let found =
            format!("orders that are paused, because their recovery has not ended: {paused}");
        checks.push(Check::problem(purpose, name, found, remedy));
    }
    Ok(checks)
}
