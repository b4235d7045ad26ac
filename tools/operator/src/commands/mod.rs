//! The commands: one file for each noun, with its arguments and what each verb does.

mod after_sale;
mod archive;
mod audit;
mod bulk;
mod connector;
mod database;
mod doctor;
mod history;
mod inbox;
mod intervene;
mod order;
mod outbox;
mod outbox_relay;
mod outbox_schema;
mod overview;
mod pages;
mod payment;
mod product;
mod product_files;
mod reconcile;
mod reconnect;
mod republish;
mod saga;
mod stock;
mod tail;
mod topic;
mod trace;
pub(crate) mod webhook;
mod why;
mod why_saga;

use clap::Subcommand;

pub use tercet_client::admin::AuditLog;

use tercet_client::{failure::Failure, screen::Screen, settings::Global};
use tercet_inspect::doctor::{Check, Purpose};

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Place, read, cancel, ship and return orders
    #[command(subcommand)]
    Order(order::Order),
    /// List, change, import and export products
    #[command(subcommand)]
    Product(product::Product),
    /// Read and refund payments
    #[command(subcommand)]
    Payment(payment::Payment),
    /// Read and correct the stock
    #[command(subcommand)]
    Stock(stock::Stock),
    /// Create the topics that the services need
    #[command(subcommand)]
    Topic(topic::Topic),
    /// Read sagas, and retry, compensate, skip or close them
    #[command(
        subcommand,
        after_help = "For your own sagas, set TERCET_SAGAS_URL to their orchestrator's gRPC address."
    )]
    Saga(saga::Saga),
    /// Read the dead letters, and handle them again
    #[command(subcommand)]
    Inbox(inbox::Inbox),
    /// Requeue or discard quarantined events, and publish stored events again
    #[command(subcommand)]
    Outbox(outbox::Outbox),
    /// Retry or compensate many sagas, or redrive many dead letters
    #[command(subcommand)]
    Bulk(Box<bulk::Bulk>),
    /// Show the health and the current figures of each service
    Overview,
    /// List what operators did, the newest first
    AuditLog(AuditLog),
    /// Say why an order or a saga is where it is: one sentence, the evidence, and what happens next
    Why(Box<why::Why>),
    /// Follow events and saga steps as they happen
    Tail(tail::Tail),
    /// Print the address of an order's trace in Jaeger
    Trace(Box<trace::Trace>),
    /// Say what is wrong with a setup, and the remedy
    Doctor(Box<doctor::Doctor>),
    /// Check over databases, topics and the card processor's records that everything adds up
    Audit(Box<audit::Audit>),
    /// Compare the card processor's settlement report with the payments
    Reconcile(reconcile::Reconcile),
    /// Move old orders, with their sagas, payments and reservations, from the databases into files
    Archive(archive::Archive),
}

impl Command {
    /// `programs`: see [`doctor`](tercet_inspect::doctor::doctor).
    pub async fn run(
        self,
        global: &Global,
        screen: &Screen,
        programs: impl AsyncFn(Purpose) -> Vec<Check>,
    ) -> Result<(), Failure> {
        match self {
            Self::Order(order) => order.run(global, screen).await,
            Self::Product(product) => product.run(global, screen).await,
            Self::Payment(payment) => payment.run(global, screen).await,
            Self::Stock(stock) => stock.run(global, screen).await,
            Self::Topic(topic) => topic.run(screen).await,
            Self::Saga(saga) => saga.run(global, screen).await,
            Self::Inbox(inbox) => inbox.run(global, screen).await,
            Self::Outbox(outbox) => outbox.run(screen).await,
            Self::Bulk(bulk) => bulk.run(global, screen).await,
            Self::Overview => overview::run(global, screen).await,
            Self::AuditLog(log) => overview::audit_log(log, global, screen).await,
            Self::Why(why) => why.run(global, screen).await,
            Self::Tail(tail) => tail.run(global, screen).await,
            Self::Trace(trace) => trace.run(global, screen).await,
            Self::Doctor(doctor) => doctor.run(screen, programs).await,
            Self::Audit(audit) => audit.run(screen).await,
            Self::Reconcile(reconcile) => reconcile.run(global, screen).await,
            Self::Archive(archive) => archive.run(screen).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;
    use tercet_client::settings::Arguments;

    use super::*;

    #[test]
    fn command_line_is_well_formed() {
        Arguments::<Command>::command().debug_assert();
    }
}
