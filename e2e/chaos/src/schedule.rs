//! The kinds of faults, and the schedule that a seed makes of them.

use std::{fmt, time::Duration};

use rand::{
    RngExt as _, SeedableRng as _,
    rngs::StdRng,
    seq::{IndexedRandom as _, SliceRandom as _},
};
use tercet_client::service::Service;

use crate::cluster::{BROKERS, Clock, INSTANCES, Instance, Link, Server, Way};

/// The faults of a round with several.
const FAULTS_AT_ONCE: usize = 5;
/// The share of the later rounds that have one fault.
const SINGLE_SHARE: f64 = 0.45;
const SHORT_MS: std::ops::Range<u64> = 800..2_500;
/// Longer than the leases of payments and events, and than a Kafka consumer's session.
const LONG: Duration = Duration::from_secs(10);
/// The share of the later rounds that last so long.
const LONG_SHARE: f64 = 0.08;
const DELAY_MS: std::ops::Range<u64> = 100..800;
/// More than Kafka accepts in a record's timestamp, and than a webhook's signature may differ.
const SERVICE_JUMP_SECONDS: i32 = 2 * 60 * 60;
/// More than the leases of payments and events. Timers can be late by as much.
const DATABASE_JUMP_SECONDS: i32 = 15;

#[derive(Debug)]
pub(crate) struct Kind {
    pub(crate) name: &'static str,
    /// How often it is drawn. Kinds with a slow repair are rare. With 0 it comes once, while the databases are small.
    weight: u32,
    /// Whether it needs Debezium, or needs the relay.
    pub(crate) with_debezium: Option<bool>,
    draw: fn(&mut StdRng) -> Action,
}

const fn kind(name: &'static str, weight: u32, draw: fn(&mut StdRng) -> Action) -> Kind {
    Kind {
        name,
        weight,
        with_debezium: None,
        draw,
    }
}

#[rustfmt::skip]
pub(crate) static KINDS: [Kind; 27] = [
    kind("kill-service", 16, |it| Action::Kill(any_instance(it))),
    kind("terminate-service", 16, |it| Action::Terminate(any_instance(it))),
    kind("pause-service", 16, |it| Action::Pause(any_instance(it))),
    kind("kill-processor", 3, |_| Action::KillProcessor),
    kind("cut-client", 6, |it| Action::Cut(client(it), Way::Both)),
    kind("cut-grpc", 8, |it| Action::Cut(commands(it), Way::Both)),
    kind("cut-postgres", 10, |it| Action::Cut(database(it), Way::Both)),
    kind("cut-kafka", 5, |_| Action::Cut(Link::Kafka, Way::Both)),
    kind("cut-processor", 6, |it| Action::Cut(processor(it), Way::Both)),
    kind("cut-requests", 6, |it| Action::Cut(any_link(it), Way::Requests)),
    kind("cut-responses", 10, |it| Action::Cut(any_link(it), Way::Responses)),
    kind("delay-client", 6, |it| delay(client(it), it)),
    kind("delay-grpc", 8, |it| delay(commands(it), it)),
    kind("delay-postgres", 8, |it| delay(database(it), it)),
    kind("delay-kafka", 6, |it| delay(Link::Kafka, it)),
    kind("delay-processor", 6, |it| delay(processor(it), it)),
    kind("reset-connections", 14, |it| Action::Reset(any_link(it))),
    kind("stop-broker", 2, |it| Action::StopBroker(it.random_range(0..BROKERS))),
    kind("kill-broker", 2, |it| Action::KillBroker(it.random_range(0..BROKERS))),
    kind("kill-connect", 3, |_| Action::KillConnect).with_debezium(true),
    kind("failover", 4, |_| Action::Failover).with_debezium(false),
    kind("full-disk", 4, |_| Action::FillDisk),
    kind("jump-service-clock", 8, |it| jump(Clock::Instance(any_instance(it)), SERVICE_JUMP_SECONDS, it)),
    kind("jump-database-clock", 3, |it| jump(Clock::Database, DATABASE_JUMP_SECONDS, it)),
    kind("restore-order", 0, |_| Action::Restore(Service::Order)).with_debezium(false),
    kind("restore-payment", 0, |_| Action::Restore(Service::Payment)).with_debezium(false),
    kind("restore-inventory", 0, |_| Action::Restore(Service::Inventory)).with_debezium(false),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Kill(Instance),
    Terminate(Instance),
    Pause(Instance),
    KillProcessor,
    Cut(Link, Way),
    Delay(Link, Duration),
    /// Closes all connections and refuses new ones.
    Reset(Link),
    StopBroker(u16),
    KillBroker(u16),
    KillConnect,
    Failover,
    FillDisk,
    /// By so many seconds, and back at the end.
    Jump(Clock, i32),
    /// From a backup, which is as old as the fault lasts.
    Restore(Service),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fault {
    pub(crate) kind: &'static str,
    pub(crate) action: Action,
}

/// Faults that begin together. The next round begins when the cluster has recovered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Round {
    pub(crate) faults: Vec<Fault>,
    pub(crate) lasts: Duration,
}

/// First each kind alone, then random ones, alone or several at once.
pub(crate) fn plan(seed: u64, mut kinds: Vec<&Kind>, faults: Option<usize>) -> Vec<Round> {
    let random = &mut StdRng::seed_from_u64(seed);
    kinds.shuffle(random);

    let mut left = faults.unwrap_or(kinds.len());
    let mut rounds = Vec::new();
    for kind in kinds.iter().take(left) {
        let (faults, lasts) = (vec![kind.fault(random)], short(random));
        rounds.push(Round { faults, lasts });
    }
    left -= rounds.len();
    while left > 0 && !kinds.is_empty() {
        let is_single = random.random_bool(SINGLE_SHARE);
        let count = left.min(if is_single { 1 } else { FAULTS_AT_ONCE });
        let faults = draw_together(&kinds, count, random);
        let is_long = random.random_bool(LONG_SHARE);
        let lasts = if is_long { LONG } else { short(random) };
        left -= faults.len();
        rounds.push(Round { faults, lasts });
    }
    rounds
}

/// Each concerns another server, so that its effect can be observed. Fewer if the kinds do not allow that.
fn draw_together(kinds: &[&Kind], count: usize, random: &mut StdRng) -> Vec<Fault> {
    const DRAWS_MAX: usize = 100;
    let mut faults: Vec<Fault> = Vec::new();
    for _ in 0..DRAWS_MAX {
        let kind = kinds.choose_weighted(random, |it| it.weight).ok();
        let Some(kind) = kind.or_else(|| kinds.choose(random)) else {
            break;
        };
        let fault = kind.fault(random);
        let server = fault.action.server();
        if faults.iter().all(|it| it.action.server() != server) {
            faults.push(fault);
        }
        if faults.len() == count {
            break;
        }
    }
    faults
}

impl Kind {
    const fn with_debezium(self, is_on: bool) -> Self {
        Self {
            with_debezium: Some(is_on),
            ..self
        }
    }

    pub(crate) fn comes_once(&self) -> bool {
        self.weight == 0
    }

    fn fault(&self, random: &mut StdRng) -> Fault {
        Fault {
            kind: self.name,
            action: (self.draw)(random),
        }
    }
}

impl Action {
    pub(crate) fn link(self) -> Option<Link> {
        match self {
            Self::Cut(link, _) | Self::Delay(link, _) | Self::Reset(link) => Some(link),
            _ => None,
        }
    }

    fn server(self) -> Server {
        match self {
            Self::Kill(it)
            | Self::Terminate(it)
            | Self::Pause(it)
            | Self::Jump(Clock::Instance(it), _) => Server::Instance(it),
            Self::KillProcessor => Server::Processor,
            Self::Cut(link, _) | Self::Delay(link, _) | Self::Reset(link) => link.server(),
            Self::StopBroker(_) | Self::KillBroker(_) => Server::Kafka,
            Self::KillConnect => Server::Connect,
            Self::Failover | Self::FillDisk | Self::Jump(Clock::Database, _) | Self::Restore(_) => {
                Server::Database
            }
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill(instance) => write!(f, "kill {instance}"),
            Self::Terminate(instance) => write!(f, "terminate {instance}"),
            Self::Pause(instance) => write!(f, "pause {instance}"),
            Self::KillProcessor => write!(f, "kill processor"),
            Self::Cut(link, Way::Both) => write!(f, "cut {link}"),
            Self::Cut(link, Way::Requests) => write!(f, "cut the requests of {link}"),
            Self::Cut(link, Way::Responses) => write!(f, "cut the responses of {link}"),
            Self::Delay(link, by) => write!(f, "delay {link} by {by:?}"),
            Self::Reset(link) => write!(f, "reset {link}"),
            Self::StopBroker(number) => write!(f, "stop broker-{number}"),
            Self::KillBroker(number) => write!(f, "kill broker-{number}"),
            Self::Failover => write!(f, "failover"),
            Self::FillDisk => write!(f, "fill the disk"),
            Self::KillConnect => write!(f, "kill Kafka Connect"),
            Self::Jump(clock, seconds) => write!(f, "set the clock of {clock} by {seconds:+} s"),
            Self::Restore(service) => write!(f, "restore the {service} database"),
        }
    }
}

impl fmt::Display for Round {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let actions: Vec<_> = self.faults.iter().map(|it| it.action.to_string()).collect();
        write!(f, "{} ({:.1?})", actions.join(", "), self.lasts)
    }
}

fn short(random: &mut StdRng) -> Duration {
    Duration::from_millis(random.random_range(SHORT_MS))
}

fn delay(link: Link, random: &mut StdRng) -> Action {
    Action::Delay(link, Duration::from_millis(random.random_range(DELAY_MS)))
}

fn jump(clock: Clock, seconds: i32, random: &mut StdRng) -> Action {
    Action::Jump(clock, if random.random() { seconds } else { -seconds })
}

fn instance_of(services: &[Service], random: &mut StdRng) -> Instance {
    Instance {
        service: services.choose(random).copied().unwrap_or(Service::Order),
        number: random.random_range(0..INSTANCES),
    }
}

fn any_instance(random: &mut StdRng) -> Instance {
    instance_of(&Service::ALL, random)
}

fn client(random: &mut StdRng) -> Link {
    Link::Grpc(instance_of(&[Service::Order], random))
}

fn commands(random: &mut StdRng) -> Link {
    let participants: Vec<_> = Service::participants().collect();
    Link::Grpc(instance_of(&participants, random))
}

fn database(random: &mut StdRng) -> Link {
    Link::Database(any_instance(random))
}

fn processor(random: &mut StdRng) -> Link {
    Link::Processor(instance_of(&[Service::Payment], random))
}

fn any_link(random: &mut StdRng) -> Link {
    let links: Vec<_> = Link::all().collect();
    links.choose(random).copied().unwrap_or(Link::Kafka)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn seed_decides_the_schedule() {
        let of = |seed| plan(seed, KINDS.iter().collect(), Some(300));
        assert!(of(1) == of(1) && of(1) != of(2));
    }

    #[test]
    fn schedule_begins_with_each_kind_alone() {
        for faults in [None, Some(300)] {
            let rounds = plan(7, KINDS.iter().collect(), faults);
            let first = &rounds[..KINDS.len()];
            assert!(first.iter().all(|it| it.faults.len() == 1));
            let kinds: BTreeSet<_> = first.iter().map(|it| it.faults[0].kind).collect();
            assert_eq!(kinds.len(), KINDS.len());
            let count: usize = rounds.iter().map(|it| it.faults.len()).sum();
            assert_eq!(count, faults.unwrap_or(KINDS.len()));
        }
    }

    #[test]
    fn restore_comes_once_unless_there_is_no_other_kind() {
        let restores = |kinds| {
            let faults = plan(7, kinds, Some(300))
                .into_iter()
                .flat_map(|it| it.faults);
            faults.filter(|it| it.kind == "restore-order").count()
        };
        assert_eq!(restores(KINDS.iter().collect()), 1);
        let alone = KINDS.iter().filter(|it| it.name == "restore-order");
        assert_eq!(restores(alone.collect()), 300);
    }

    #[test]
    fn faults_of_one_server_never_share_a_round() {
        let names = ["failover", "full-disk", "cut-postgres"];
        let kinds = KINDS.iter().filter(|it| names.contains(&it.name));
        assert_eq!(plan(7, kinds.collect(), Some(40)).len(), 40);
        let largest = plan(7, KINDS.iter().collect(), Some(300))
            .into_iter()
            .map(|it| it.faults.len());
        assert_eq!(largest.max(), Some(FAULTS_AT_ONCE));
    }
}
