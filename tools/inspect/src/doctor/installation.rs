//! Another installation that uses the same topics.

use futures::future::join_all;
use tercet_client::service::Service;
use tercet_connect::kafka::Verdict;
use tokio::time::timeout;

use super::{Check, Purpose, running::System};
use crate::{
    connect::{self, ANSWER_WITHIN},
    endpoints::{Endpoints, Part},
    installation::{WITH_GROUP, verdict},
};

/// None if there is no other one. A part that does not answer has a check of its own.
pub(super) async fn checks(endpoints: &Endpoints, system: &System) -> Vec<Check> {
    let mut checks = Vec::new();
    for service in WITH_GROUP {
        if system.answers(Part::Database(service)) {
            checks.push(timeout(2 * ANSWER_WITHIN, check(endpoints, service)));
        }
    }
    join_all(checks)
        .await
        .into_iter()
        .flatten()
        .flatten()
        .collect()
}

async fn check(endpoints: &Endpoints, service: Service) -> Option<Check> {
    let url = endpoints.databases.urls()[service];
    let mut database = connect::database(url).await.ok()?;
    let Ok(Verdict::Rival(instance)) = verdict(endpoints, service, &mut database).await else {
        return None;
    };
    let (prefix, variable) = (&endpoints.topic_prefix, service.variable("DATABASE_URL"));
    Some(Check::problem(
        Purpose::Running,
        format!("{service} installation"),
        format!(
            "another installation uses TOPIC_PREFIX {prefix}: {instance} runs on another database"
        ),
        format!(
            "give the newer one another TOPIC_PREFIX, and run tercet detach if it is a copy; or correct {variable}"
        ),
    ))
}
