//! `tercet archive`: moves old rows into files.

use std::{path::PathBuf, time::Duration};

use clap::{Args, builder::RangedU64ValueParser};
use tercet_client::{
    failure::{Exit, Failure},
    folder::Folder,
    screen::Screen,
    textfile::MetricsFile,
};
use tercet_inspect::{endpoints::OwnerDatabases, same_database::refuse_different};

use crate::archive::{Ages, Archiver, Summary};

#[derive(Debug, Args)]
#[command(after_help = "\
An order is moved with its sagas, its payment and its reservation, if all are finished, agree with each other
and have not changed for that long. Afterwards it cannot be read, cancelled or refunded. The services may keep
running, and an interrupted run can be repeated. More: tercet explain retention

Examples:
  tercet archive --dry-run
  tercet archive --to /mnt/archive --older-than 730 --yes")]
pub struct Archive {
    /// The folder for the files; created if necessary
    #[arg(long, value_name = "FOLDER", required_unless_present = "dry_run")]
    to: Option<PathBuf>,
    /// The age of orders. Disputes and failed refunds can come months after a payment
    #[arg(long, value_name = "DAYS", env = "RETENTION_ORDERS_DAYS")]
    #[arg(default_value_t = 400, value_parser = days())]
    older_than: u64,
    /// The age of dead letters
    #[arg(long, value_name = "DAYS", env = "RETENTION_DEAD_LETTERS_DAYS")]
    #[arg(default_value_t = 90, value_parser = days())]
    dead_letters_older_than: u64,
    /// The age of operators' actions that belong to no order
    #[arg(long, value_name = "DAYS", env = "RETENTION_OPERATOR_LOGS_DAYS")]
    #[arg(default_value_t = 400, value_parser = days())]
    operator_logs_older_than: u64,
    /// Only count what would be archived
    #[arg(long)]
    dry_run: bool,
    /// Confirm that the rows are deleted from the databases
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    databases: OwnerDatabases,

    #[command(flatten)]
    metrics: MetricsFile,
}

/// At least longer than messages can be redelivered or redriven by default.
fn days() -> RangedU64ValueParser {
    RangedU64ValueParser::new().range(30..=36_500)
}

impl Archive {
    pub async fn run(self, screen: &Screen) -> Result<(), Failure> {
        if !self.dry_run && !self.yes {
            return Err(Failure::usage("this deletes old rows from the databases")
                .advise("add --dry-run to count them, or --yes to do it"));
        }
        let targets = self.databases.targets()?;
        for (_, target) in targets.iter() {
            target.announce(screen);
        }
        let folder = self.to.filter(|_| !self.dry_run);
        let folder = folder.map(Folder::open).transpose()?;
        let connected = Archiver::connect(&targets, folder).await;
        let mut archiver = connected.map_err(Failure::unreachable)?;
        for (_, target) in targets.iter() {
            refuse_different(target, screen).await?;
        }
        archiver.require_one_shop().await?;
        if !archiver.try_lock().await.map_err(anyhow::Error::from)? {
            let running = Failure::new(Exit::Refused, "another tercet archive is running");
            return Err(running.advise("wait until it has finished"));
        }
        let age = |days: u64| Duration::from_hours(24 * days);
        let ages = Ages {
            orders: age(self.older_than),
            dead_letters: age(self.dead_letters_older_than),
            operator_logs: age(self.operator_logs_older_than),
        };
        let progress = screen.progress("archive");
        match archiver.run(ages, &progress).await {
            Ok(summary) => {
                progress.done("");
                screen.one(&summary, Summary::draw);
                if !self.dry_run {
                    self.metrics.publish("archive", "").await?;
                }
                Ok(())
            }
            Err(error) => {
                progress.failed();
                Err(
                    Failure::from(error.context("archiving stopped; no row is lost"))
                        .advise(
                            "check that each *_MIGRATE_URL names the owner of a migrated database",
                        )
                        .advise("run the command again to continue"),
                )
            }
        }
    }
}
