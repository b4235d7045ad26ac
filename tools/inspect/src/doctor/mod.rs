//! The problems of a setup, and their remedies: one line for each check.
//!
//! Each [`Purpose`] needs different things: the demo, the tests, Docker Compose, and a system that runs now.
//! Every check names its purpose, and has a timeout.

mod catalogue;
mod databases;
mod disk;
mod installation;
mod passwords;
mod ports;
pub mod programs;
mod replication;
mod requirements;
mod restore;
mod running;
mod slot;
mod topic_replicas;
pub mod versions;

use std::{path::PathBuf, time::Duration};

pub use tercet_client::checkup::{Check, Level, Purpose, Report};

use tercet_client::{checkup::customer_rights, service::PerService};
use tercet_connect::Variables;

use crate::endpoints::{Endpoints, Part};

/// The setup to check.
#[derive(Debug, Clone)]
pub struct Setup {
    /// Empty: all of them.
    pub purposes: Vec<Purpose>,
    pub endpoints: Endpoints,
    /// The databases as their owners, who may read which migrations were applied.
    pub migrate_urls: PerService<String>,
    /// Where each service serves gRPC, as `host:port`.
    pub grpc: PerService<String>,
    /// Folders that must have free space.
    pub folders: Vec<PathBuf>,
    /// Less is a problem, less than five times as much a warning.
    pub disk_min_mib: u64,
    /// Clocks further apart are a problem.
    pub skew_max: Duration,
}

/// Checks everything concurrently. `programs` checks the programs that a purpose needs on this machine, where
/// that purpose is part of the build.
pub async fn doctor(setup: &Setup, programs: impl AsyncFn(Purpose) -> Vec<Check>) -> Report {
    let wants = |purpose| setup.purposes.is_empty() || setup.purposes.contains(&purpose);
    let machine = async {
        let mut checks = Vec::new();
        for purpose in [Purpose::Demo, Purpose::Tests] {
            if wants(purpose) {
                checks.extend(programs(purpose).await);
            }
        }
        if wants(Purpose::Compose) {
            checks.extend(programs::compose().await);
        }
        checks.extend(disk::checks(setup));
        checks
    };
    let system = Box::pin(running::System::query(setup));
    let (mut checks, system) = tokio::join!(machine, system);
    if wants(Purpose::Compose) || wants(Purpose::Running) {
        checks.extend(ports::checks(setup, &system).await);
    }
    if wants(Purpose::Running) {
        checks.extend(system.checks(setup));
        if system.answers(Part::Kafka) {
            let (brokers, prefix) = (&setup.endpoints.brokers, &setup.endpoints.topic_prefix);
            let (replicas, installations) = tokio::join!(
                Box::pin(topic_replicas::checks(brokers, prefix)),
                Box::pin(installation::checks(&setup.endpoints, &system)),
            );
            checks.extend(replicas);
            checks.extend(installations);
        }
        checks.extend(customer_rights(&Variables::from_env()));
        checks.extend(Box::pin(system.catalogue_checks(setup)).await);
    }
    if setup.purposes.is_empty() {
        soften(&mut checks, system.is_up());
    }
    Report::new(checks)
}

/// It is not known what Tercet is used for: what only another purpose needs is no problem yet.
fn soften(checks: &mut [Check], is_up: bool) {
    for check in checks {
        let is_used = match check.purpose {
            Purpose::Demo => true,
            Purpose::Running => is_up,
            Purpose::Tests | Purpose::Compose => false,
        };
        if !is_used && check.level == Level::Problem {
            check.level = Level::Warning;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Level::{Problem, Warning},
        *,
    };

    #[test]
    fn problem_of_another_purpose_is_a_warning() {
        let levels = |is_up| {
            let mut checks = [
                Purpose::Demo,
                Purpose::Tests,
                Purpose::Compose,
                Purpose::Running,
            ]
            .map(|purpose| Check::problem(purpose, "it", "is wrong", "fix it"));
            soften(&mut checks, is_up);
            checks.map(|check| check.level)
        };
        assert_eq!(levels(false), [Problem, Warning, Warning, Warning]);
        assert_eq!(levels(true), [Problem, Warning, Warning, Problem]);
    }
}
