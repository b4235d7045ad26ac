//! Whether the topics keep an acknowledged event when a broker is lost.

use futures::future::join_all;
use rdkafka::metadata::MetadataPartition;
use tercet_connect::{Variables, kafka::KafkaSettings};

use super::{Check, Level, Purpose};
use crate::{
    connect::ANSWER_WITHIN,
    topics::{self, Cluster, Layout, MIN_INSYNC_REPLICAS},
};

const NAME: &str = "Kafka replicas";

/// Of a topic's weakest partitions.
#[derive(Debug, Clone, Copy)]
struct Replication {
    replicas: usize,
    in_sync: usize,
    min_in_sync: usize,
}

/// One check if all topics are alike, and otherwise one for each. Missing topics have their own.
pub(super) async fn checks(brokers: &str, prefix: &str) -> Vec<Check> {
    let mut checks = match query(brokers, prefix).await {
        Ok(checks) => checks,
        Err(error) => return vec![unknown(&format!("{error:#}"), "run it again")],
    };
    if checks
        .array_windows()
        .all(|[(_, one), (_, next)]| one == next)
    {
        return checks.pop().map(|(_, it)| it).into_iter().collect();
    }
    let name = |(topic, mut check): (String, Check)| {
        check.found = format!("{topic}: {}", check.found);
        check
    };
    checks.into_iter().map(name).collect()
}

async fn query(brokers: &str, prefix: &str) -> anyhow::Result<Vec<(String, Check)>> {
    let kafka = KafkaSettings::read(&Variables::from_env())?;
    let Cluster {
        metadata,
        is_embedded,
    } = Cluster::query(&kafka, brokers, ANSWER_WITHIN).await?;
    let count = metadata.brokers().len();
    let existing = topics::names(prefix).into_iter().filter_map(|name| {
        let topic = metadata.topics().iter().find(|it| it.name() == name)?;
        let fewest = |of: fn(&MetadataPartition) -> &[i32]| {
            topic.partitions().iter().map(|it| of(it).len()).min()
        };
        Some((
            name,
            fewest(MetadataPartition::replicas)?,
            fewest(MetadataPartition::isr)?,
        ))
    });
    let check = async |(name, replicas, in_sync): (String, usize, usize)| {
        let setting = kafka.topic_setting(brokers, &name, MIN_INSYNC_REPLICAS, ANSWER_WITHIN);
        let judged = |min_in_sync| {
            judge(
                count,
                Replication {
                    replicas,
                    in_sync,
                    min_in_sync,
                },
            )
        };
        // The embedded broker does not answer requests for settings.
        if is_embedded {
            return (name.clone(), judged(1));
        }
        let check = match setting.await {
            Ok(value) => judged(value.parse().unwrap_or(1)),
            Err(error) => unknown(
                &format!("min.insync.replicas cannot be read: {error}"),
                "run it again, or allow this Kafka user DescribeConfigs on the topics",
            ),
        };
        (name, check)
    };
    Ok(join_all(existing.map(check).collect::<Vec<_>>()).await)
}

fn unknown(why: &str, remedy: &str) -> Check {
    Check::warning(
        Purpose::Running,
        NAME,
        format!("not checked: {why}"),
        remedy,
    )
}

fn judge(brokers: usize, topic: Replication) -> Check {
    let Replication {
        replicas,
        in_sync,
        min_in_sync,
    } = topic;
    let (usual, _) = Layout::new(1).replication(brokers);
    let set =
        |value: usize| format!("set min.insync.replicas={value} with kafka-configs.sh --alter");
    let (level, effect, remedy) = if min_in_sync > replicas {
        let effect = "brokers reject every event, or store fewer copies than that";
        let remedy = format!(
            "raise the replicas to {min_in_sync} with kafka-reassign-partitions.sh; only if the cluster will not \
             have that many brokers, {}",
            set(replicas.min(2))
        );
        (Level::Problem, effect, remedy)
    } else if in_sync < min_in_sync {
        let remedy = "bring the brokers back; events wait in the outboxes";
        (
            Level::Problem,
            "no event can be published",
            remedy.to_owned(),
        )
    } else if replicas < usize::from(usual.unsigned_abs()) {
        let remedy = format!("raise the replicas to {usual} with kafka-reassign-partitions.sh");
        (Level::Warning, "too few replicas for this cluster", remedy)
    } else if min_in_sync < replicas.min(2) {
        // With fewer in sync, the setting would stop all publishing.
        let remedy = format!("when 2 replicas are in sync, {}", set(2));
        (
            Level::Warning,
            "an acknowledged event may have only one copy",
            remedy,
        )
    } else if in_sync < replicas {
        let remedy = "bring the broker back, or wait until it has caught up";
        (Level::Warning, "a replica is behind", remedy.to_owned())
    } else if replicas > 2 && min_in_sync == replicas {
        (
            Level::Warning,
            "the restart of one broker stops publishing",
            set(replicas - 1),
        )
    } else if replicas == 1 {
        (
            Level::Ok,
            "events are lost with the only broker's disk",
            String::new(),
        )
    } else {
        (Level::Ok, "no event is lost with one broker", String::new())
    };
    let found = format!(
        "replicas {replicas}, in sync {in_sync}, min.insync.replicas {min_in_sync}, brokers {brokers}: {effect}"
    );
    Check {
        level,
        remedy,
        ..Check::ok(Purpose::Running, NAME, found)
    }
}

#[cfg(test)]
mod tests {
    use tercet_testbed::kafka::mock_cluster;

    use super::*;

    /// The embedded broker is this one.
    #[tokio::test]
    async fn broker_without_topic_settings_causes_no_warning() {
        let cluster = mock_cluster(1);
        for topic in topics::names("t") {
            cluster.create_topic(&topic, 3, 1).unwrap();
        }
        let checks = checks(&cluster.bootstrap_servers(), "t").await;
        assert!(
            matches!(&checks[..], [it] if it.level == Level::Ok),
            "{checks:?}"
        );
    }

    #[test]
    fn unsafe_or_blocked_replication_is_reported() {
        for ([brokers, replicas, in_sync, min_in_sync], level, words) in [
            ([1, 1, 1, 1], Level::Ok, "only broker"),
            ([2, 2, 2, 2], Level::Ok, "no event is lost"),
            ([5, 3, 3, 2], Level::Ok, "no event is lost"),
            ([3, 1, 1, 1], Level::Warning, "too few replicas"),
            ([3, 3, 3, 1], Level::Warning, "only one copy"),
            ([2, 3, 2, 2], Level::Warning, "is behind"),
            ([3, 3, 3, 3], Level::Warning, "stops publishing"),
            ([1, 3, 1, 2], Level::Problem, "no event can be published"),
            ([1, 1, 1, 2], Level::Problem, "reject every event"),
        ] {
            let check = judge(
                brokers,
                Replication {
                    replicas,
                    in_sync,
                    min_in_sync,
                },
            );
            assert!(
                check.level == level && check.found.contains(words),
                "{check:?}"
            );
            assert_eq!(check.remedy.is_empty(), level == Level::Ok);
        }
    }
}
