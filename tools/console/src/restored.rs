//! The banner about a restored database, on the pages where staff change orders, money and stock.

use std::time::Duration;

use tercet_client::{call, failure::Failure, view::OverviewView};
use tercet_contracts::admin::v1::GetOverviewRequest;
use tokio::time::timeout;

use crate::visit::Visit;

/// The overview has the banner too, from the figures that it reads anyway.
const SECTIONS: [&str; 5] = ["/orders", "/shipping", "/payments", "/stock", "/actions"];
/// A service that hangs must not delay the pages of the others for long. Without the banner it still refuses.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Of the services that answer in time.
pub(crate) async fn overviews(visit: &Visit) -> Vec<OverviewView> {
    let has_banner = SECTIONS.iter().any(|it| visit.uri.path().starts_with(it));
    if !has_banner || visit.console.settings.has_only_sagas {
        return Vec::new();
    }
    let answers = visit.remotes.ask_all(|service, remote| async move {
        let read = call!(remote, admin.get_overview, GetOverviewRequest {});
        Ok::<_, Failure>(match timeout(WAIT_MAX, read).await {
            Ok(Ok(overview)) => vec![OverviewView::new(service, overview)],
            _ => Vec::new(),
        })
    });
    answers.await.0
}
