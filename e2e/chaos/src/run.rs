//! One run, inside the namespaces.

use std::{env, fs, path::Path, sync::Arc, time::Duration};

use anyhow::Context as _;
use tokio::time::{Instant, sleep};

use crate::{
    clients::{self, Clients, Record},
    cluster::{self, Cluster},
    faults, final_checks,
    options::Options,
    report,
    schedule::{self, Round},
    wait::until,
};

const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let seed = options.seed.unwrap_or_else(|| rand::random::<u32>().into());
    let run = Run {
        options,
        seed,
        rounds: schedule::plan(seed, options.kinds()?, options.faults),
        record: Arc::default(),
        began: Instant::now(),
    };
    let (faults, rate) = (run.fault_count(), options.rate);
    println!("chaos: seed {seed}, {faults} faults, {rate} orders per second; starting the cluster");
    let result = run.execute().await;

    let temporary = || env::temp_dir().join(format!("tercet-chaos-{seed}"));
    if let Some(folder) = options
        .logs
        .clone()
        .or_else(|| result.is_err().then(temporary))
    {
        match copy_logs(&folder) {
            Ok(()) => println!("logs: {}", folder.display()),
            Err(error) => eprintln!("cannot copy the logs to {}: {error}", folder.display()),
        }
    }
    result.with_context(|| format!("seed {seed}"))?;
    let (orders, seconds) = (run.arrived(), run.began.elapsed().as_secs());
    println!("chaos: passed: seed {seed}, {faults} faults, {orders} orders, {seconds} s");
    Ok(())
}

struct Run<'a> {
    options: &'a Options,
    seed: u64,
    rounds: Vec<Round>,
    record: Arc<Record>,
    began: Instant,
}

impl Run<'_> {
    async fn execute(&self) -> anyhow::Result<()> {
        let base = self.options.base.as_deref();
        let cluster = Cluster::start(&self.options.cluster()?).await?;
        import_products(&cluster).await?;
        let mut clients = Clients::new(self.record.clone())?;
        let mut recoveries = Vec::new();
        let ended = tokio::select! {
            Err(error) = clients.arrive(self.seed, self.options.rate, base.is_none()) => Err(error),
            ended = self.inject_all(&cluster, &mut recoveries) => ended,
        };
        println!("\n{}", report::recoveries(&recoveries));
        let checked = match ended {
            Ok(()) => final_checks::check(&cluster, &self.record).await,
            Err(error) => Err(error),
        };
        if checked.is_err() && !self.record.has_problem() {
            self.explain_oldest(&cluster).await;
        }
        checked.and_then(|()| final_checks::check_no_refusal())
    }

    /// Ends early if a client got a wrong response.
    async fn inject_all<'a>(
        &'a self,
        cluster: &Cluster,
        recoveries: &mut Vec<(&'a Round, Duration)>,
    ) -> anyhow::Result<()> {
        self.recover(cluster).await?;
        self.print_progress(0, "the cluster is ready");
        let mut done = 0;
        for round in &self.rounds {
            faults::inject(cluster, &self.record, round).await?;
            let recovery = self.recover(cluster).await;
            let recovery = recovery.with_context(|| format!("no recovery after: {round}"))?;
            done += round.faults.len();
            if self.record.has_problem() {
                self.print_progress(done, &format!("{round}: a client got a wrong response"));
                return Ok(());
            }
            let seconds = recovery.as_secs_f64();
            self.print_progress(done, &format!("{round}: recovered in {seconds:.1} s"));
            recoveries.push((round, recovery));
        }
        while self.arrived() < self.options.orders {
            sleep(PROGRESS_INTERVAL).await;
            self.print_progress(done, "no fault");
        }
        Ok(())
    }

    /// Waits until the cluster is whole and has caught up. Returns the recovery time, counted from now.
    async fn recover(&self, cluster: &Cluster) -> anyhow::Result<Duration> {
        let ended = Instant::now();
        cluster.restore().await?;
        let restored = Instant::now();
        until("the orders have finished", async || {
            let recovery = clients::recovery(&self.record.entries(), ended, restored);
            let failed = || self.record.has_problem().then_some(Duration::ZERO);
            recovery
                .or_else(failed)
                .context("some are still in progress")
        })
        .await
    }

    /// Prints what `tercet why` says about the oldest order whose client is still waiting.
    async fn explain_oldest(&self, cluster: &Cluster) {
        let Some(customer) = self.record.oldest_waiting() else {
            return;
        };
        let postgres = cluster.postgres.lock().await;
        let why = cluster.tercet.run(&postgres, &["why", &customer]).await;
        println!("{customer}: {}", why.unwrap_or_else(|it| it.to_string()));
    }

    fn print_progress(&self, faults: usize, what: &str) {
        let (seconds, all, orders) = (
            self.began.elapsed().as_secs(),
            self.fault_count(),
            self.arrived(),
        );
        println!("{seconds:>5} s {faults:>4}/{all} faults {orders:>6} orders  {what}");
    }

    fn fault_count(&self) -> usize {
        self.rounds.iter().map(|it| it.faults.len()).sum()
    }

    fn arrived(&self) -> usize {
        self.record.entries().len()
    }
}

async fn import_products(cluster: &Cluster) -> anyhow::Result<()> {
    let file = cluster::path("products.csv");
    fs::write(&file, clients::catalogue())?;
    let file = file.to_str().context("the catalogue's path")?;
    let arguments = ["product", "import", "--yes", "--actor", "chaos", file];
    let postgres = cluster.postgres.lock().await;
    let import = async || cluster.tercet.run(&postgres, &arguments).await;
    until("the products are imported", import).await?;
    Ok(())
}

fn copy_logs(folder: &Path) -> std::io::Result<()> {
    fs::create_dir_all(folder)?;
    for log in fs::read_dir(cluster::logs())? {
        let log = log?;
        fs::copy(log.path(), folder.join(log.file_name()))?;
    }
    Ok(())
}
