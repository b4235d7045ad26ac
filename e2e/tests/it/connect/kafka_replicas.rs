//! The replicas of new topics on three brokers, and what `doctor` says about them.

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use tercet_testbed::{eventually, local::LocalKafka};

use crate::fixture::{self, Fixture, SOON};

#[test]
#[ignore = "slow: make test-all"]
fn topics_get_safe_replicas_and_doctor_checks_them() {
    fixture::run(async {
        let mut voters = String::new();
        let first = LocalKafka::start_with(|it| remember_voters(it, &mut voters), &[]);
        let first = first.await.unwrap();
        let join = |id| {
            LocalKafka::start_with(
                {
                    let voters = &voters;
                    move |it| as_broker(&it, id, voters)
                },
                &[],
            )
        };
        let _others = tokio::try_join!(join(2), join(3)).unwrap();
        let fixture = Fixture::start("replicas", |options| options).await;
        let run = async |prefix: &str, arguments: &str| {
            let variables = [("KAFKA_BROKERS", first.brokers()), ("TOPIC_PREFIX", prefix)];
            fixture.tercet(arguments, &variables).await
        };
        for (prefix, options, found) in [
            (
                "a",
                "",
                "replicas 3, in sync 3, min.insync.replicas 2, brokers 3: no event is lost",
            ),
            (
                "b",
                " --replicas 1",
                "replicas 1, in sync 1, min.insync.replicas 1, brokers 3: too few",
            ),
            (
                "c",
                " --min-insync-replicas 1",
                "min.insync.replicas 1, brokers 3: an acknowledged event may",
            ),
        ] {
            let (exit, output) = run(prefix, &format!("topic create{options}")).await;
            assert_eq!(exit, 0, "{output}");
            eventually(found, SOON, async || {
                let (_, output) = run(prefix, "doctor --for running").await;
                output.contains(found).then_some(())
            })
            .await;
        }
        for (options, exit, words) in [
            (
                "--replicas 4 --wait 5",
                5,
                "(replicas: 4, running brokers: 3)",
            ),
            (
                "--replicas 2 --min-insync-replicas 3",
                2,
                "is more than --replicas",
            ),
        ] {
            let (code, output) = run("d", &format!("topic create {options}")).await;
            assert!(code == exit && output.contains(words), "{code}: {output}");
        }
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn topic_create_waits_for_the_clusters_default_replicas() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let mut voters = String::new();
        let with_default = |properties| {
            remember_voters(properties, &mut voters) + "\ndefault.replication.factor=2\n"
        };
        let first = LocalKafka::start_with(with_default, &[]).await.unwrap();
        let create = async |wait: &str| {
            let mut command = tokio::process::Command::new(fixture::program("tercet"));
            command.args([
                "topic",
                "create",
                "--brokers",
                first.brokers(),
                "--wait",
                wait,
            ]);
            command.output().await.unwrap()
        };
        let replicas = || {
            let mut config = rdkafka::ClientConfig::new();
            let client: BaseConsumer = config
                .set("bootstrap.servers", first.brokers())
                .create()
                .unwrap();
            let metadata = client.fetch_metadata(None, SOON).unwrap();
            let topics = metadata.topics().iter();
            topics
                .filter(|topic| !topic.name().starts_with("__"))
                .map(|topic| topic.partitions()[0].replicas().len())
                .collect::<Vec<_>>()
        };
        let alone = create("10").await;
        let error = String::from_utf8_lossy(&alone.stderr);
        assert!(
            error.contains("the cluster's default, running brokers: 1"),
            "{alone:?}"
        );
        assert_eq!(replicas(), [0; 0]);

        // A broker that is down still counts.
        let second = LocalKafka::start_with(|properties| as_broker(&properties, 2, &voters), &[]);
        second.await.unwrap().kill();
        let created = create("120").await;
        assert!(created.status.success(), "{created:?}");
        eventually("the topics have two replicas", SOON, async || {
            (replicas() == [2; 3]).then_some(())
        })
        .await;
    });
}

fn remember_voters(properties: String, voters: &mut String) -> String {
    voters.extend(properties.lines().filter(|it| it.contains("voters=")));
    properties
}

/// A broker without a controller of its own.
fn as_broker(properties: &str, id: u8, voters: &str) -> String {
    let lines = properties.lines().map(|line| match line.split_once('=') {
        Some(("node.id", _)) => format!("node.id={id}"),
        Some(("process.roles", _)) => "process.roles=broker".to_owned(),
        Some(("listeners", _)) => line.split(',').take(1).collect(),
        Some(("controller.quorum.voters", _)) => voters.to_owned(),
        _ => line.to_owned(),
    });
    lines.collect::<Vec<_>>().join("\n")
}
