//! The command line.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use clap::{Parser, ValueEnum, builder::PossibleValuesParser, value_parser};

use crate::{
    cluster::Setup,
    schedule::{KINDS, Kind},
};

/// Injects faults into a cluster under load, and checks it against the clients' record
#[derive(Debug, Parser)]
#[command(name = "chaos", args_override_self = true)]
pub(crate) struct Options {
    /// The number of faults [default: each kind once, without the restores]
    #[arg(long)]
    pub(crate) faults: Option<usize>,

    /// Orders arrive until the last fault is over, and until so many have arrived
    #[arg(long, default_value_t = 0)]
    pub(crate) orders: usize,

    /// Orders per second
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u32).range(1..=10_000))]
    pub(crate) rate: u32,

    /// Decides the faults and the orders [default: a random one]
    #[arg(long)]
    pub(crate) seed: Option<u64>,

    /// Only these kinds of faults
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(KINDS.iter().map(|it| it.name)))]
    kinds: Vec<String>,

    /// Plant a bug, which must fail the run
    #[arg(long)]
    pub(crate) bug: Option<Bug>,

    /// The folder of `tercet` [default: that of this program]
    #[arg(long, value_name = "FOLDER")]
    programs: Option<PathBuf>,

    /// Run the second instance of each service from this folder of an earlier release, and only the orders that
    /// commit 37db3641 knows
    #[arg(long, value_name = "FOLDER")]
    pub(crate) base: Option<PathBuf>,

    /// Let Debezium publish the outboxes
    #[arg(long)]
    pub(crate) debezium: bool,

    /// Copy the logs to this folder at the end [default: only after a failure, to a temporary folder]
    #[arg(long, value_name = "FOLDER")]
    pub(crate) logs: Option<PathBuf>,

    /// Exit with 0 where namespaces are not permitted
    #[arg(long)]
    pub(crate) skip_without_namespaces: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Bug {
    /// Commits do not wait for the standby, so a failover loses acknowledged orders
    AsynchronousStandby,
}

impl Options {
    /// The kinds of faults of this run.
    pub(crate) fn kinds(&self) -> anyhow::Result<Vec<&'static Kind>> {
        let is_possible = |kind: &Kind| kind.with_debezium.is_none_or(|it| it == self.debezium);
        if self.kinds.is_empty() {
            let is_wanted = |kind: &Kind| self.faults.is_some() || !kind.comes_once();
            return Ok((KINDS.iter().filter(|it| is_possible(it) && is_wanted(it))).collect());
        }
        let named = KINDS
            .iter()
            .filter(|kind| self.kinds.iter().any(|it| it == kind.name));
        let only = if self.debezium { "without" } else { "with" };
        let checked = named.map(|kind| {
            ensure!(
                is_possible(kind),
                "{} works only {only} --debezium",
                kind.name
            );
            Ok(kind)
        });
        checked.collect()
    }

    pub(crate) fn cluster(&self) -> anyhow::Result<Setup> {
        Ok(Setup {
            tercet: self.tercet()?,
            base: self.base.clone(),
            has_debezium: self.debezium,
            is_synchronous: self.bug != Some(Bug::AsynchronousStandby),
        })
    }

    /// The program that runs the services and the operator's commands.
    pub(crate) fn tercet(&self) -> anyhow::Result<PathBuf> {
        let program = match &self.programs {
            Some(folder) => folder.join("tercet"),
            None => std::env::current_exe()?.with_file_name("tercet"),
        };
        let found = program.canonicalize();
        found.with_context(|| format!("cannot find {}; check --programs", program.display()))
    }
}
