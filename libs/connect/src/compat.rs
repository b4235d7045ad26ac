//! Former names, for programs that were written for an earlier release.

use std::time::Duration;

use crate::kafka::{KafkaSettings, Members};

impl KafkaSettings {
    /// [`last_publishers`](Self::last_publishers), or `None` if the topic cannot be read within three seconds.
    pub async fn latest_installations(&self, brokers: &str, topic: &str) -> Option<Vec<String>> {
        let publishers = self.last_publishers(brokers, topic);
        match tokio::time::timeout(Duration::from_secs(3), publishers).await {
            Ok(Members::Listed(ids)) => Some(ids),
            Ok(Members::Embedded) => Some(Vec::new()),
            _ => None,
        }
    }
}
