//! The audit of a system whose orders have all finished.

use std::time::Duration;

use sqlx::{Connection as _, PgConnection};
use tercet_client::service::Service;
use tercet_inspect::audit::{self, Report};
use tercet_model::outbox;
use tercet_testbed::until;

use crate::stack::Stack;

const PUBLISHED_WITHIN: Duration = Duration::from_secs(15);

/// Audits everything. No order may be in flight: nothing is excused for being recent.
pub(crate) async fn audit(stack: &Stack) -> anyhow::Result<Report> {
    all_published(stack).await?;
    let mut options = audit::Options::from_env(Duration::ZERO);
    options.gateway_rate = audit::Rate::UNLIMITED;
    let outcome = audit::run(&stack.audit_sources(), &options, &|_| {}).await;
    outcome?.into_complete_report()
}

/// Waits until the broker has acknowledged every event.
pub(crate) async fn all_published(stack: &Stack) -> anyhow::Result<()> {
    for service in Service::ALL {
        let mut connection = PgConnection::connect(&stack.databases()[service].admin_url).await?;
        let what = format!("all events of the {service} service are published");
        until(&what, PUBLISHED_WITHIN, async || {
            let pending = outbox::has_pending(&mut connection).await?;
            Ok((!pending).then_some(()))
        })
        .await?;
        connection.close().await?;
    }
    Ok(())
}
