//! The program of `make stripe-check`. No other test calls Stripe: they use a simulator, which knows Stripe only from
//! its documentation, or Stripe's own mock. This one shows with a sandbox of yours whether the simulator's assumptions
//! hold. See docs/guides/card-processor.md.
#![expect(clippy::print_stdout, reason = "a command")]

mod assumptions;
mod endings;
mod shop;
mod stripe;

use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use clap::Parser;
use futures::{StreamExt as _, future::LocalBoxFuture, stream};
use secrecy::{ExposeSecret as _, SecretString};
use tercet_client::signals::unless_stopped;

use shop::Shop;
use stripe::{Answer, Stripe};

/// A sandbox allows 25 calls per second.
const AT_ONCE: usize = 4;

/// Places orders with Stripe's test cards on a private system, audits and reconciles them, and checks what the
/// simulator assumes about Stripe. Exit code 1 if anything did not hold.
#[derive(Debug, Parser)]
#[command(name = "stripe-check")]
struct Options {
    /// The card processor; Stripe's is `https://api.stripe.com`
    #[arg(long, value_name = "URL", env = "PAYMENT_GATEWAY_URL")]
    gateway: String,
    /// A secret key of a sandbox. A live key is refused
    #[arg(
        long,
        value_name = "KEY",
        env = "PAYMENT_GATEWAY_KEY",
        hide_env_values = true
    )]
    gateway_key: SecretString,
}

/// What must hold, and the function that tries it.
type Claim<T> = (
    &'static str,
    for<'a> fn(&'a T) -> LocalBoxFuture<'a, anyhow::Result<()>>,
);

#[tokio::main]
async fn main() -> ExitCode {
    let options = Options::parse();
    let result = unless_stopped(Box::pin(run(&options))).await;
    match result.unwrap_or_else(|stopped| Err(anyhow::anyhow!(stopped.what))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("stripe-check: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run(options: &Options) -> anyhow::Result<()> {
    let key = options.gateway_key.expose_secret();
    ensure!(
        key.starts_with("sk_test_") || key.starts_with("rk_test_"),
        "PAYMENT_GATEWAY_KEY must be a sandbox's secret key, sk_test_… or rk_test_…; nothing was sent"
    );
    let stripe = Stripe::new(options)?;
    let reached = stripe.get("payment_intents?limit=1").await;
    let reached = reached.and_then(Answer::ok);
    reached.context(
        "cannot use the card processor; check PAYMENT_GATEWAY_URL and PAYMENT_GATEWAY_KEY",
    )?;

    println!("starting a private PostgreSQL and the services");
    let shop = Box::pin(Shop::start(stripe)).await?;
    let mut failed = try_all("Orders", &shop, endings::ALL).await;
    failed += try_all("Records", &shop, endings::RECORDS).await;
    failed += try_all("What the simulator assumes", &shop.stripe, assumptions::ALL).await;
    let logs = shop.stop().await?;
    ensure!(
        failed == 0,
        "{failed} did not hold; the services' logs are in {}",
        logs.display()
    );
    println!("\nEverything held at {}.", options.gateway);
    Ok(std::fs::remove_dir_all(logs)?)
}

/// Prints each result, and returns the number of claims that did not hold.
async fn try_all<T>(heading: &str, subject: &T, claims: &[Claim<T>]) -> usize {
    println!("\n{heading}");
    let tries = stream::iter(claims).map(async |(text, check)| (text, check(subject).await));
    let (mut results, mut failed) = (tries.buffered(AT_ONCE), 0);
    while let Some((text, result)) = results.next().await {
        match result {
            Ok(()) => println!("  held          {text}"),
            Err(error) => {
                failed += 1;
                println!("  DID NOT HOLD  {text}\n                {error:#}");
            }
        }
    }
    failed
}
