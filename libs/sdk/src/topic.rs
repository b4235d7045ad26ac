//! Creates the topics that a service writes and reads.

use std::time::Duration;

use rdkafka::{
    ClientContext,
    admin::{AdminClient, AdminOptions, NewTopic, TopicReplication},
    error::{KafkaError, KafkaResult, RDKafkaErrorCode},
};
use tercet_connect::kafka::KafkaSettings;
use tokio::task::spawn_blocking;

const TIMEOUT: Duration = Duration::from_secs(3);
/// For partitions and replicas.
const BROKERS_DEFAULT: i32 = -1;

/// A failure is only logged: the topics may exist, and sagas also finish without them.
pub(crate) async fn create(kafka: &KafkaSettings, brokers: &str, topics: &[String]) {
    if let Err(error) = try_create(kafka, brokers, topics).await {
        tracing::warn!(%error, ?topics, "cannot create topics; create those that are missing");
    }
}

async fn try_create(kafka: &KafkaSettings, brokers: &str, topics: &[String]) -> KafkaResult<()> {
    let admin = kafka.admin(brokers).await?;
    // Asking is enough for `tercet broker`, which has no admin API, and for a user who may not create topics.
    let names = topics.to_vec();
    let asked = spawn_blocking(move || (names.iter().all(|it| exists(&admin, it)), admin)).await;
    let (false, admin) = asked.map_err(|_| KafkaError::Canceled)? else {
        return Ok(());
    };
    let new = |name| {
        NewTopic::new(
            name,
            BROKERS_DEFAULT,
            TopicReplication::Fixed(BROKERS_DEFAULT),
        )
    };
    let topics: Vec<_> = topics.iter().map(String::as_str).map(new).collect();
    let options = AdminOptions::new().request_timeout(Some(TIMEOUT));
    for result in admin.create_topics(&topics, &options).await? {
        match result {
            Ok(_) | Err((_, RDKafkaErrorCode::TopicAlreadyExists)) => {}
            Err((_, code)) => return Err(KafkaError::AdminOp(code)),
        }
    }
    Ok(())
}

fn exists<C: ClientContext>(admin: &AdminClient<C>, topic: &str) -> bool {
    let metadata = admin.inner().fetch_metadata(Some(topic), TIMEOUT);
    metadata.is_ok_and(|it| it.topics().iter().any(|it| !it.partitions().is_empty()))
}
