//! Checks that inbox rows are kept longer than messages can be delivered.

use std::time::Duration;

use crate::{ConsumerOptions, Error};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns an error unless `inbox_keep` is longer than each topic's retention plus `redrive_age_max`, the age
/// up to which dead letters are redriven. Otherwise a message could have its effect twice.
///
/// Reads each topic's retention from the brokers. If that fails, uses `topic_retention`, if there is one.
pub async fn check_retention(
    brokers: &str,
    topics: &[String],
    inbox_keep: Duration,
    redrive_age_max: Duration,
    topic_retention: Option<Duration>,
) -> Result<(), Error> {
    let mut options = ConsumerOptions::new(brokers, "", topics.to_vec(), "");
    options.keep = inbox_keep;
    check_retention_of(&options, redrive_age_max, topic_retention).await
}

/// Runs [`check_retention`] with the brokers, credentials, topics and `keep` of a consumer.
pub async fn check_retention_of(
    options: &ConsumerOptions,
    redrive_age_max: Duration,
    topic_retention: Option<Duration>,
) -> Result<(), Error> {
    let inbox_keep = options.keep;
    for topic in &options.topics {
        let retention = match topic_retention_from_broker(options, topic).await {
            Ok(retention) => retention,
            Err(reason) => {
                Retention::Limited(topic_retention.ok_or_else(|| Error::RetentionUnknown {
                    topic: topic.clone(),
                    why: reason,
                })?)
            }
        };
        let needed = match retention {
            Retention::Unlimited => None,
            Retention::Limited(retention) => Some(retention + redrive_age_max),
        };
        if needed.is_none_or(|needed| inbox_keep <= needed) {
            return Err(Error::RetentionTooShort {
                topic: topic.clone(),
                inbox_keep,
                topic_retention: match retention {
                    Retention::Unlimited => Duration::MAX,
                    Retention::Limited(retention) => retention,
                },
                redrive_age_max,
            });
        }
    }
    Ok(())
}

#[derive(Clone, Copy)]
enum Retention {
    Limited(Duration),
    Unlimited,
}

async fn topic_retention_from_broker(
    consumer: &ConsumerOptions,
    topic: &str,
) -> Result<Retention, String> {
    let kafka = &consumer.kafka;
    let brokers = &consumer.brokers;
    let value = kafka.topic_setting(brokers, topic, "retention.ms", REQUEST_TIMEOUT);
    let value = value.await.map_err(|error| error.to_string())?;
    match value.parse::<i64>() {
        Ok(ms) if ms < 0 => Ok(Retention::Unlimited),
        Ok(ms) => Ok(Retention::Limited(Duration::from_millis(ms.unsigned_abs()))),
        Err(_) => Err(format!("retention.ms is {value:?}")),
    }
}
