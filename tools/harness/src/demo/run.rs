//! Runs the demo: the scenarios concurrently, then the audit.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use futures::{
    StreamExt as _,
    stream::{self, FuturesUnordered},
};
use tercet_client::{
    failure::{Exit, Failure},
    screen::{Screen, seconds},
    signals,
    timeline::Timeline,
};
use tercet_contracts::order::v1::order::State;
use tercet_testbed::local::{DockerPostgres, LocalJaeger};

use super::{
    clients::{self, Clients},
    facts::Facts,
    ports::{self, Reservations},
    report::{Addresses, Report, ScenarioReport},
    retry::retry,
    scenario_run::{Record, ScenarioRun},
    scenarios::{self, Outcome, Scenario},
    suggestions::{Suggestions, next_steps},
    traces::Traces,
};
use crate::{
    history,
    stack::{Part, Stack, http_address},
    system::{self, Plan, Relay, ServerOptions},
};

/// Longer than every wait of a scenario. It also ends streams that the server does not end.
const SCENARIO_TIMEOUT: Duration = Duration::from_secs(45);

#[derive(Debug)]
pub(crate) struct Options {
    pub(crate) relay: Relay,
    pub(crate) keep: bool,
    pub(crate) starts_jaeger: bool,
    /// The name of the only scenario to run.
    pub(crate) scenario: Option<String>,
    /// Whether to print every timeline and every invariant.
    pub(crate) is_full: bool,
}

/// Runs the demo. With `keep`, the system stays up afterwards until a signal stops it.
pub async fn run(servers: ServerOptions, keep: bool, screen: &Screen) -> Result<(), Failure> {
    let options = Options {
        relay: Relay::Own,
        keep,
        starts_jaeger: false,
        scenario: None,
        is_full: true,
    };
    run_with(servers, &options, screen).await
}

pub(crate) async fn run_with(
    mut servers: ServerOptions,
    options: &Options,
    screen: &Screen,
) -> Result<(), Failure> {
    let (relay, keep) = (options.relay, options.keep);
    let started = Instant::now();
    let mut reservations = Reservations::default();
    let traces = if options.starts_jaeger {
        let start = LocalJaeger::start_with_page(reservations.reserve(ports::JAEGER));
        let start = system::show_start("Jaeger", start, LocalJaeger::query_url, screen);
        Traces::Jaeger(signals::unless_stopped(Box::pin(start)).await??)
    } else {
        Traces::from_env()
    };
    let _container = if servers.postgres_url.is_none()
        && let Some(start) = DockerPostgres::start_if_needed(relay.postgres_settings()).await
    {
        let start = system::show_start("PostgreSQL in Docker", start, DockerPostgres::url, screen);
        let container = signals::unless_stopped(Box::pin(start)).await??;
        servers.postgres_url = Some(container.url().to_owned());
        Some(container)
    } else {
        None
    };
    let plan = Plan {
        name: "demo",
        servers,
        relay,
        database_delay: Duration::ZERO,
        adjust: |it| traces.configure(clients::options(it, &mut reservations)),
    };
    let result = system::run(plan, screen, async |system| {
        let result = system.supervised(screen, async |stack| {
            let clients = Clients::new(stack, &traces)?;
            let demo = async |console: Option<String>| {
                if let Some(url) = &console {
                    let note = if keep {
                        ""
                    } else {
                        ", until the demo ends; KEEP=1 or --keep leaves it running"
                    };
                    screen.message(&format!("  console: {url}{note}"));
                }
                let report =
                    signals::unless_stopped(run_all(&clients, options, started, screen)).await?;
                show(&report, options, started, screen);
                if keep {
                    stay_up(&report, &clients, console, options, screen).await?;
                }
                Ok::<_, Failure>(report)
            };
            #[cfg(feature = "console")]
            let report = Box::pin(super::console::serve_during(&clients, demo)).await?;
            #[cfg(not(feature = "console"))]
            let report = demo(None).await;
            clients.close().await;
            verdict(&report?)
        });
        result.await?
    });
    result.await?;
    if !keep {
        screen.message(&next_steps(screen.message_style()));
    }
    Ok(())
}

/// Runs the scenarios, then the audit.
async fn run_all(
    clients: &Clients<'_>,
    options: &Options,
    started: Instant,
    screen: &Screen,
) -> Report {
    let progress = screen.progress("orders");
    let is_chosen = |it: &Scenario| options.scenario.as_ref().is_none_or(|name| name == it.name);
    let chosen = (1..).zip(&scenarios::ALL).filter(|(_, it)| is_chosen(it));
    let (last, concurrent): (Vec<_>, Vec<_>) =
        chosen.partition(|(_, it)| it.name == scenarios::CRASH);
    let all = last.len() + concurrent.len();
    let run = |(number, scenario)| Box::pin(run_one(number, scenario, clients));
    let concurrent: FuturesUnordered<_> = concurrent.into_iter().map(run).collect();
    let mut running = concurrent.chain(stream::iter(last).then(run));
    let mut reports: Vec<ScenarioReport> = Vec::new();
    let mut has_confirmed = false;
    while let Some(report) = running.next().await {
        let order = report.order.as_ref();
        let confirmed = order.filter(|order| order.order_state() == State::Confirmed);
        if let Some(order) = confirmed.filter(|_| !has_confirmed) {
            has_confirmed = true;
            let after = seconds(started.elapsed());
            screen.message(&format!(
                "  first order confirmed {after} after the start: {}",
                order.order_id
            ));
        }
        reports.push(report);
        progress.note(&format!("{} of {all} finished", reports.len()));
    }
    reports.sort_by_key(|report| report.number);
    let passed = reports.iter().filter(|report| report.ok).count();
    if passed == reports.len() {
        progress.done("all finished as expected");
    } else {
        progress.failed();
    }

    let progress = screen.progress("audit");
    let audit = retry(async || system::audit(clients.stack()).await).await;
    match &audit {
        Ok(report) if report.clean => progress.done(""),
        _ => progress.failed(),
    }
    Report::new(reports, audit, addresses(clients.stack()))
}

async fn run_one(number: usize, scenario: &Scenario, clients: &Clients<'_>) -> ScenarioReport {
    let started = Instant::now();
    let run = ScenarioRun::new(clients, scenario.name);
    let outcome = tokio::time::timeout(SCENARIO_TIMEOUT, (scenario.run)(&run)).await;
    let outcome = outcome.unwrap_or_else(|_| {
        let seconds = SCENARIO_TIMEOUT.as_secs();
        Err(anyhow::anyhow!("not finished within {seconds} s"))
    });
    let mut report = ScenarioReport::new(number, scenario, started.elapsed());
    let record = run.into_record();
    report.order.clone_from(&record.order);
    match check(clients, outcome).await {
        Ok(checks) => report.checks = checks,
        Err(error) => report.error = Some(format!("{error:#}")),
    }
    match timeline(clients, record).await {
        Ok(timeline) => report.timeline = timeline,
        Err(error) if report.error.is_none() => report.error = Some(format!("{error:#}")),
        // Probably a consequence of the first error.
        Err(_) => {}
    }
    report.with_verdict()
}

async fn check(
    clients: &Clients<'_>,
    outcome: anyhow::Result<Outcome>,
) -> anyhow::Result<Vec<super::Check>> {
    let Outcome {
        order,
        ending,
        mut checks,
    } = outcome?;
    let facts = Facts::gather(clients, order).await?;
    checks.splice(0..0, ending.judge(&facts));
    Ok(checks)
}

async fn timeline(clients: &Clients<'_>, record: Record) -> anyhow::Result<Timeline> {
    let Some(order) = record.order else {
        return Ok(Timeline::default());
    };
    let order_id = order.order_id.parse().context("invalid order ID")?;
    let sources = clients.stack().audit_sources();
    let history = retry(async || history::of_order(&sources, order_id).await).await?;
    let mut moments = history.moments().to_vec();
    moments.extend(record.moments);
    Ok(Timeline::new(moments))
}

fn show(report: &Report, options: &Options, started: Instant, screen: &Screen) {
    if options.is_full {
        screen.one(report, Report::draw);
    } else {
        let detailed = options.scenario.as_deref().unwrap_or(scenarios::CRASH);
        screen.one(report, |it, style| it.draw_short(detailed, style));
    }
    let total = format!("total: {}", seconds(started.elapsed()));
    screen.message(&screen.message_style().dim(&total));
}

/// Prints commands to try, and waits for a signal.
async fn stay_up(
    report: &Report,
    clients: &Clients<'_>,
    console: Option<String>,
    options: &Options,
    screen: &Screen,
) -> anyhow::Result<()> {
    let orders = &mut report.scenarios.iter().flat_map(|report| &report.order);
    let order_id = orders.next().map(|order| order.order_id.as_str());
    let (stack, jaeger) = (clients.stack(), clients.traces().page());
    let suggestions = Suggestions::new(stack, jaeger.clone(), order_id);
    suggestions.write_shell_file()?;
    screen.message(&suggestions.draw(options.is_full, screen.message_style()));
    let console = console.map_or_else(String::new, |url| {
        format!("Web console: {url}\nPlayground:  {url}/playground\n")
    });
    let http = http_address(stack).map_or_else(String::new, |address| {
        format!("HTTP/JSON:   http://{address}/v1/products\n")
    });
    let grpc = stack.address(Part::Order(0));
    let traces = jaeger.map_or_else(
        || "off; JAEGER=1 or --jaeger starts the demo with Jaeger".to_owned(),
        |url| format!("{url}/search?service=order-service&limit=100"),
    );
    screen.message(&format!(
        "\ngRPC:        {grpc}\n{http}{console}Traces:      {traces}\nStays up until Ctrl-C."
    ));
    signals::stop_requested().await;
    Ok(())
}

fn addresses(stack: &Stack) -> Addresses {
    let parts = Part::services(stack.options().order_instances).chain([Part::Gateway]);
    Addresses {
        listen: parts
            .map(|part| (part.to_string(), stack.address(part).to_string()))
            .collect(),
        brokers: stack.brokers().to_owned(),
        topic_prefix: stack.topic_prefix().to_owned(),
        logs: stack.directory().display().to_string(),
    }
}

fn verdict(report: &Report) -> Result<(), Failure> {
    if report.ok {
        return Ok(());
    }
    let mut failure = Failure::new(Exit::Failed, "the demo failed");
    failure.details = report.faults();
    Err(failure)
}
