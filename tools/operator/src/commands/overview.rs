//! `tercet overview` and `tercet audit-log`: one list over all services.

use std::collections::BTreeMap;

use serde::Serialize;
use tercet_client::{
    admin::{AuditLog, Remotes, end_of_full_page},
    failure::Failure,
    references,
    remote::Remote,
    screen::{Record, Screen, Tone},
    service::Service,
    settings::Global,
    view::{LiveVersionView, OverviewView},
};
use tercet_contracts::admin::v1::ListAuditEntriesRequest;

pub(super) async fn audit_log(
    options: AuditLog,
    global: &Global,
    screen: &Screen,
) -> Result<(), Failure> {
    let (mut request, remotes) = (
        ListAuditEntriesRequest::from(options),
        Remotes::connect(global)?,
    );
    let (mut entries, mut failures) = remotes.audit_log(&request).await;
    // Only now, because a SKU or a dead letter's number may equal a reference.
    if entries.is_empty() && failures.is_empty() {
        let id = references::order_id_or_itself(&remotes.order, &request.target).await?;
        if id != request.target {
            request.target = id;
            (entries, failures) = remotes.audit_log(&request).await;
        }
    }
    screen.list(&entries);
    if let Some(time) = end_of_full_page(&request, &entries) {
        let warning = format!("there may be earlier entries: add --before {time}");
        screen.message(&screen.message_style().warn(&warning));
    }
    fail_if_incomplete(screen, failures)
}

pub(super) async fn run(global: &Global, screen: &Screen) -> Result<(), Failure> {
    let own = Remote::own_orchestrator(global)?;
    let names_a_shop = Service::ALL
        .into_iter()
        .any(|service| global.url(service) != service.facts().url);
    let (mut rows, mut failures) = (Vec::new(), Vec::new());
    if own.is_none() || names_a_shop {
        let (services, errors) = Remotes::connect(global)?.overview().await;
        rows.extend(services.into_iter().map(Row::Shop));
        failures.extend(errors);
    }
    if let Some(orchestrator) = own {
        match OwnOverview::read(&orchestrator).await {
            Ok(overview) => rows.push(Row::Own(overview)),
            Err(failure) => failures.push(failure),
        }
    }
    screen.list(&rows);
    fail_if_incomplete(screen, failures)
}

#[derive(Serialize)]
#[serde(untagged)]
enum Row {
    Shop(OverviewView),
    Own(OwnOverview),
}

/// The orchestrator of `TERCET_SAGAS_URL`, with the fields of an [`OverviewView`].
#[derive(Serialize)]
struct OwnOverview {
    service: &'static str,
    failed_checks: Vec<&'static str>,
    figures: BTreeMap<&'static str, i64>,
    versions: Vec<LiveVersionView>,
}

impl OwnOverview {
    async fn read(orchestrator: &Remote) -> Result<Self, Failure> {
        let (versions, is_serving) =
            tokio::join!(orchestrator.live_versions(), orchestrator.serves());
        let versions = versions?;
        let live = versions.iter().map(|version| version.live_count).sum();
        let stuck = versions.iter().map(|version| version.stuck_count).sum();
        let not_serving = "health: not serving; its /readyz says why";
        Ok(Self {
            service: "orchestrator",
            failed_checks: (!is_serving).then_some(not_serving).into_iter().collect(),
            figures: BTreeMap::from([("live_sagas", live), ("stuck_sagas", stuck)]),
            versions,
        })
    }

    fn cells(&self) -> Vec<(String, Tone)> {
        let figures = self.figures.iter();
        let figures = figures.map(|(name, count)| format!("{}: {count}", name.replace('_', " ")));
        let versions = self.versions.iter().map(|version| {
            let LiveVersionView {
                kind,
                definition_version,
                live_count,
                stuck_count,
                ..
            } = version;
            format!("{kind} v{definition_version}: {live_count} live, {stuck_count} stuck")
        });
        let figures: Vec<_> = figures.chain(versions).collect();
        let health = match self.failed_checks.first() {
            Some(check) => ((*check).to_owned(), Tone::Warn),
            None => ("up".to_owned(), Tone::Good),
        };
        vec![
            (self.service.to_owned(), Tone::Plain),
            (figures.join("\n"), Tone::Plain),
            health,
        ]
    }
}

impl Record for Row {
    const HEADINGS: &'static [&'static str] = OverviewView::HEADINGS;
    const EMPTY: &'static str = OverviewView::EMPTY;

    fn cells(&self) -> Vec<(String, Tone)> {
        match self {
            Self::Shop(overview) => overview.cells(),
            Self::Own(overview) => overview.cells(),
        }
    }
}

fn fail_if_incomplete(screen: &Screen, mut failures: Vec<Failure>) -> Result<(), Failure> {
    let last = failures.pop();
    for failure in &failures {
        screen.failure(failure);
    }
    last.map_or(Ok(()), Err)
}
