//! The web console, as a real process over real services. The scripts for Chromium are in `e2e/browser`.
//! Their screenshots are written to `target/tmp/console-screenshots`.

mod access;
mod actions;
mod benchmark;
mod drill;
pub(crate) mod onboarding;
mod own_saga;
mod pages;
mod playground;
mod proxy;
mod search;
mod staff;

use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use serde_json::{Value, json};
use tercet_contracts::order::v1::Order;
use tercet_harness::stack::{Part, StackOptions, Timings};
use tercet_testbed::{
    eventually,
    local::{built, free_port},
    process::{Process, ProcessOptions, Ready},
};
use tokio::{process::Command, time::timeout};

use crate::{
    fixture::{FINISHES_WITHIN, Fixture, NEVER, SOON, long_timings, print_line, program},
    layers::root,
};

const SKU: &str = "E2E-OUTAGE";

pub(crate) struct Console {
    process: Process,
    pub(crate) url: String,
}

impl Console {
    /// Its log is among the system's, which are searched for tokens and customer data.
    pub(crate) async fn start(fixture: &Fixture, more: &[(&str, String)]) -> Self {
        let mut variables = fixture.service_urls();
        variables.push(("PAYMENT_GATEWAY_URL".to_owned(), fixture.stripe.url.clone()));
        variables.extend(
            more.iter()
                .map(|(name, value)| ((*name).to_owned(), value.clone())),
        );
        Self::with(variables, fixture.stack.directory().join("console.log")).await
    }

    pub(crate) async fn with(mut variables: Vec<(String, String)>, log: PathBuf) -> Self {
        let address = SocketAddr::from(([127, 0, 0, 1], free_port()));
        // With a choice it listens on all addresses, because only there the choice has an effect.
        let has_choice = variables.iter().any(|(name, _)| name == "AUTH_INSECURE");
        let ip = if has_choice { "0.0.0.0" } else { "127.0.0.1" };
        variables.push((
            "CONSOLE_ADDR".to_owned(),
            format!("{ip}:{}", address.port()),
        ));
        let mut process = Process::start(ProcessOptions {
            name: "console".to_owned(),
            program: program("tercet"),
            arguments: vec!["console".to_owned()],
            variables,
            log,
            ready: Ready::Tcp(address),
        })
        .unwrap();
        process.wait_ready(SOON).await.unwrap();
        Self {
            process,
            url: format!("http://{address}"),
        }
    }

    async fn browse(&self, browser: &Path, script: &str, scene: Value) -> Vec<String> {
        browse(&self.url, browser, script, scene).await
    }
}

/// Runs a script of `e2e/browser`, and returns the commands that its pages have shown.
pub(crate) async fn browse(
    url: &str,
    browser: &Path,
    script: &str,
    mut scene: Value,
) -> Vec<String> {
    let screenshots = Path::new(env!("CARGO_TARGET_TMPDIR")).join("console-screenshots");
    fs::create_dir_all(&screenshots).unwrap();
    (scene["url"], scene["screenshots"]) = (json!(url), json!(screenshots));
    let mut node = Command::new(browser);
    node.arg(root().join("e2e/browser").join(script))
        .arg(scene.to_string());
    let output = timeout(NEVER, node.kill_on_drop(true).output())
        .await
        .unwrap()
        .unwrap();
    assert!(
        output.status.success(),
        "{script}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    let mut results: Value = serde_json::from_slice(&output.stdout).unwrap();
    if results["runs"] != 0 {
        let (version, runs, rules) = (
            results["axe"].as_str().unwrap(),
            &results["runs"],
            &results["rules"],
        );
        print_line(&format!(
            "{script}: axe {version}, {runs} runs with up to {rules} passed rules, no violation; screenshots in {}",
            screenshots.display()
        ));
    }
    serde_json::from_value(results["commands"].take()).unwrap()
}

/// Node.js with the browser's packages.
pub(crate) fn browser() -> PathBuf {
    built("browser-node").expect("scripts/setup.sh browser has installed it")
}

/// Follows no redirect.
pub(crate) fn http() -> reqwest::Client {
    let client = tercet_connect::http::clear_text().no_proxy();
    client
        .redirect(reqwest::redirect::Policy::none())
        .build()
        .unwrap()
}

/// Sends a form with the `seen` of its preview, which is read with the same headers.
pub(crate) async fn confirm(form: reqwest::RequestBuilder) -> reqwest::Response {
    let mut request = form.build().unwrap();
    let body = String::from_utf8(request.body().unwrap().as_bytes().unwrap().to_vec()).unwrap();
    let preview = http()
        .get(format!("{}?{body}", request.url()))
        .headers(request.headers().clone());
    let page = preview.send().await.unwrap().text().await.unwrap();
    let seen = hidden(&page, "seen").unwrap_or_default();
    *request.body_mut() = Some(format!("{body}&seen={seen}").into());
    http().execute(request).await.unwrap()
}

/// The value of a page's field, as it is written there.
fn hidden<'a>(page: &'a str, name: &str) -> Option<&'a str> {
    page.split_once(&format!("name=\"{name}\" value=\""))?
        .1
        .split('"')
        .next()
}

/// For [`stuck_orders`]: reservations expire soon, and payment-service does not retry a refused refund during a test.
fn for_an_outage(options: StackOptions) -> StackOptions {
    let options = options.with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "300");
    options.with_timings(Timings {
        hold_ttl: std::time::Duration::from_secs(1),
        resolve_after: NEVER / 2,
        ..long_timings()
    })
}

/// The card processor is down for so long that the orders' reservations expire, and their stock is sold. When it
/// is back, it charges the cards and refuses the refunds.
async fn stuck_orders(fixture: &mut Fixture, count: i64) -> Vec<Order> {
    fixture.api.offer(SKU, count).await;
    fixture.stack.kill9(Part::Gateway).await.unwrap();
    let mut orders = Vec::new();
    for _ in 0..count {
        orders.push(
            fixture
                .api
                .place("pm_sim_refund_refused", &[(SKU, 1)])
                .await,
        );
    }
    let expired = "SELECT count(*) FROM reservations WHERE state = 'EXPIRED'";
    counts(&fixture.pools.inventory, expired, count).await;
    fixture.api.adjust(SKU, -count).await;
    fixture.stack.restart(Part::Gateway).await.unwrap();
    counts(
        &fixture.pools.order,
        "SELECT count(stuck_reason) FROM sagas",
        count,
    )
    .await;

    // A saga's own timer would change it within 30 s, and only an operator's actions should.
    fixture.stack.terminate(Part::Order(0)).await.unwrap();
    postpone_timers(fixture).await;
    fixture.stack.restart(Part::Order(0)).await.unwrap();
    // An outcome that was still on its topic may set its saga's timer again.
    let idle = "SELECT count(*) FROM payments WHERE next_attempt_at > now() + interval '1 minute' AND lease_until < now()";
    loop {
        counts(&fixture.pools.payment, idle, count).await;
        outcomes_are_consumed(fixture).await;
        if postpone_timers(fixture).await == 0 {
            return orders;
        }
    }
}

/// Returns the number of those that were not postponed yet.
async fn postpone_timers(fixture: &Fixture) -> u64 {
    let postpone = sqlx::query(
        "UPDATE sagas SET next_action_at = now() + interval '1 hour'
          WHERE next_action_at < now() + interval '30 minutes'",
    );
    let postponed = postpone.execute(&fixture.pools.order).await;
    postponed.unwrap().rows_affected()
}

async fn outcomes_are_consumed(fixture: &Fixture) {
    let events = sqlx::query_scalar("SELECT event_id FROM outbox_events");
    let events: Vec<uuid::Uuid> = events.fetch_all(&fixture.pools.payment).await.unwrap();
    eventually("all outcomes are consumed", FINISHES_WITHIN, async || {
        let all = "SELECT $1 <@ ARRAY(SELECT message_id FROM inbox_messages)";
        let all = sqlx::query_scalar::<_, bool>(all).bind(&events);
        let all = all.fetch_one(&fixture.pools.order).await.ok()?;
        all.then_some(())
    })
    .await;
}

async fn counts(pool: &sqlx::PgPool, query: &'static str, expected: i64) {
    eventually(
        &format!("{query} is {expected}"),
        FINISHES_WITHIN * 2,
        async || {
            let count: i64 = sqlx::query_scalar(query).fetch_one(pool).await.ok()?;
            (count == expected).then_some(())
        },
    )
    .await;
}
