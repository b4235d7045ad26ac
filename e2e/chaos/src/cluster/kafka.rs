//! Three Kafka nodes, each a broker and a controller.

use std::{fs, path::Path, time::Duration};

use anyhow::{Context as _, ensure};
use futures::future;
use rdkafka::{
    ClientConfig,
    config::RDKafkaLogLevel,
    consumer::{BaseConsumer, Consumer as _},
    metadata::{Metadata, MetadataBroker},
};
use tercet_testbed::{
    local,
    process::{Process, Ready},
};
use tokio::{process::Command, task::spawn_blocking};

use super::{
    addresses::{BROKERS, Listener},
    path, start_process,
};
use crate::{
    command,
    wait::{WAIT_MAX, until},
};

const CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";
const METADATA_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct Kafka {
    brokers: Vec<Process>,
}

impl Kafka {
    pub(super) async fn start() -> anyhow::Result<Self> {
        let jars = local::kafka_jars().await?;
        let starts = (0..BROKERS).map(|number| start_broker(number, &jars));
        let mut kafka = Self {
            brokers: future::try_join_all(starts).await?,
        };
        kafka.wait_in_sync().await?;
        Ok(kafka)
    }

    pub(crate) fn broker(&mut self, number: u16) -> anyhow::Result<&mut Process> {
        let broker = self.brokers.get_mut(usize::from(number));
        broker.with_context(|| format!("there is no broker {number}"))
    }

    /// Waits until the other brokers have removed this one from the cluster.
    pub(crate) async fn wait_until_left(number: u16) -> anyhow::Result<()> {
        until("the cluster has removed the broker", async || {
            let metadata = metadata((number + 1) % BROKERS).await?;
            let mut ids = metadata.brokers().iter().map(MetadataBroker::id);
            ensure!(ids.all(|id| id != i32::from(number)), "it is still listed");
            Ok(())
        })
        .await
    }

    pub(super) async fn wait_in_sync(&mut self) -> anyhow::Result<()> {
        for broker in &mut self.brokers {
            broker.wait_ready(WAIT_MAX).await?;
        }
        until("all replicas of Kafka are in sync", async || {
            let (metadata, all) = (metadata(0).await?, usize::from(BROKERS));
            ensure!(metadata.brokers().len() == all, "a broker is missing");
            for topic in metadata.topics() {
                let is_in_sync = topic.partitions().iter().all(|it| it.isr().len() == all);
                ensure!(is_in_sync, "{} lacks a replica", topic.name());
            }
            Ok(())
        })
        .await
    }
}

async fn metadata(broker: u16) -> anyhow::Result<Metadata> {
    let fetch = move || {
        let client: BaseConsumer = ClientConfig::new()
            .set(
                "bootstrap.servers",
                Listener::Internal.of(broker).to_string(),
            )
            .set_log_level(RDKafkaLogLevel::Emerg)
            .create()?;
        Ok(client.fetch_metadata(None, METADATA_TIMEOUT)?)
    };
    spawn_blocking(fetch).await?
}

async fn start_broker(number: u16, jars: &Path) -> anyhow::Result<Process> {
    let name = format!("broker-{number}");
    let file = path(&format!("{name}.properties"));
    fs::write(&file, properties(number, &path(&name)))?;
    let (java, file) = (local::java()?, file.display().to_string());
    let class_path = jars.join("*").display().to_string();
    let jvm = [
        "-Xms128m",
        "-Xmx320m",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1",
        // Otherwise a killed JVM leaves a file in /tmp.
        "-XX:-UsePerfData",
        &format!("-Djava.io.tmpdir={}", path("").display()),
        "-Dorg.apache.logging.log4j.level=WARN",
        "-cp",
        &class_path,
    ];
    let format = ["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c"];
    command::output(Command::new(&java).args(jvm).args(format).arg(&file)).await?;
    let arguments = jvm.into_iter().chain(["kafka.Kafka", &file]);
    let ready = Ready::Tcp(Listener::Client.of(number));
    let arguments = arguments.map(str::to_owned).collect();
    start_process(&name, &java, arguments, Vec::new(), ready)
}

/// A dead broker is removed after 4 s instead of 9, and one that is back leads again within 5 s instead of 300.
fn properties(number: u16, data: &Path) -> String {
    let [internal, controller, client, proxy] = [
        Listener::Internal,
        Listener::Controller,
        Listener::Client,
        Listener::ClientProxy,
    ]
    .map(|it| it.of(number));
    let voters = (0..BROKERS).map(|it| format!("{it}@{}", Listener::Controller.of(it)));
    let (voters, data) = (voters.collect::<Vec<_>>().join(","), data.display());
    format!(
        "node.id={number}
process.roles=broker,controller
listeners=INTERNAL://{internal},CLIENT://{client},CONTROLLER://{controller}
advertised.listeners=INTERNAL://{internal},CLIENT://{proxy}
listener.security.protocol.map=INTERNAL:PLAINTEXT,CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=INTERNAL
controller.listener.names=CONTROLLER
controller.quorum.voters={voters}
log.dirs={data}
auto.create.topics.enable=false
default.replication.factor={BROKERS}
min.insync.replicas=2
offsets.topic.num.partitions=3
group.initial.rebalance.delay.ms=0
broker.heartbeat.interval.ms=500
broker.session.timeout.ms=4000
initial.broker.registration.timeout.ms=180000
leader.imbalance.check.interval.seconds=5
log.cleaner.dedupe.buffer.size=8388608
num.network.threads=1
num.io.threads=2
"
    )
}
