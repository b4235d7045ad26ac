//! Reads the processor's lists, page by page.

use serde::{Deserialize, de::DeserializeOwned};
use time::OffsetDateTime;

use super::{HttpProcessor, answer::unreadable};
use crate::{
    domain::ProcessorEvent,
    gateway::{disputes::events::Event, port::Failure},
};

/// Stripe's limit.
const PAGE_MAX: &str = "100";
/// A million objects: a day's intents, or a month's events.
const PAGES_MAX: usize = 10_000;

impl HttpProcessor {
    pub(super) async fn events(
        &self,
        kinds: &[&str],
        since: OffsetDateTime,
    ) -> Result<Vec<ProcessorEvent>, Failure> {
        let names: Vec<_> = (0..kinds.len()).map(|at| format!("types[{at}]")).collect();
        let types = names.iter().zip(kinds);
        let types = types.map(|(name, kind)| (name.as_str(), (*kind).to_owned()));
        let filter: Vec<_> = types.chain([("created[gte]", seconds(since))]).collect();
        let select = |event: Event| Ok((event.id.clone(), event.relevant()));
        self.list("GET /v1/events", &filter, select).await
    }

    /// Reads all pages of a list. `select` returns an object's ID, and the object if it is wanted.
    pub(super) async fn list<T: DeserializeOwned + Send, U: Send>(
        &self,
        call: &'static str,
        filter: &[(&str, String)],
        select: impl Fn(T) -> Result<(String, Option<U>), Failure> + Send,
    ) -> Result<Vec<U>, Failure> {
        let path = call.trim_start_matches("GET /v1/");
        let mut selected = Vec::new();
        let mut after = None;
        for _ in 0..PAGES_MAX {
            let request = self.client.get(&[path])?.query(filter);
            let request = request.query(&[("limit", PAGE_MAX)]);
            let request = request.query(&[("starting_after", &after)]);
            let page: Page<T> = self.send_for(call, request, None).await?;
            tercet_service_kit::work::progressed();
            let before = after.clone();
            for object in page.data {
                let (id, wanted) = select(object)?;
                after = Some(id);
                selected.extend(wanted);
            }
            if !page.has_more {
                return Ok(selected);
            }
            if after == before {
                break;
            }
        }
        // The wanted item may be on a later page.
        Err(unreadable("the end of the list"))
    }
}

#[derive(Deserialize)]
struct Page<T> {
    data: Vec<T>,
    #[serde(default)]
    has_more: bool,
}

/// Stripe rejects times before the epoch.
pub(super) fn seconds(at: OffsetDateTime) -> String {
    at.unix_timestamp().max(0).to_string()
}
