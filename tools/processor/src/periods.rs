//! Reads a long list as several periods at once.
//!
//! A page names the next one, so a single list is read at one page for each round trip. If that takes a second, it uses
//! a fifth of the allowed calls. Where the list begins, and how its objects are spread, is not known in advance. So
//! while fewer periods are being read than may be, one that has more pages gives up its older part.

use futures::{
    Stream, StreamExt as _, TryStreamExt as _,
    stream::{self, FuturesUnordered},
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{Api, api::parse_all};

/// About so many further pages stay with a period that is split. Each period ends in a page that is not full, so this
/// bounds the calls that splitting adds.
const PAGES_KEPT: i64 = 10;

/// In seconds since the epoch. The end is not included.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Period {
    pub(crate) start: Option<i64>,
    pub(crate) end: Option<i64>,
}

impl Period {
    /// Takes off the older part, judged by the time that its latest `page` spans.
    fn split(&mut self, page: &[Value]) -> Option<Self> {
        let created = |object: &Value| object.get("created")?.as_i64();
        let (newest, oldest) = (created(page.first()?)?, created(page.last()?)?);
        let span = newest.saturating_sub(oldest).max(1);
        let border = oldest.saturating_sub(span.saturating_mul(PAGES_KEPT));
        let older = Self {
            start: self.start,
            end: Some(border),
        };
        (border > self.start.unwrap_or(0)).then(|| {
            self.start = Some(border);
            older
        })
    }

    pub(crate) fn added_to(self, filter: &[(String, String)]) -> Vec<(String, String)> {
        let bounds = [("created[gte]", self.start), ("created[lt]", self.end)].into_iter();
        let bounds =
            bounds.filter_map(|(name, at)| Some((name.to_owned(), at?.max(0).to_string())));
        filter.iter().cloned().chain(bounds).collect()
    }
}

impl Api {
    /// The objects of a list that were created in `period`. Only those of one second are certain to come newest first.
    pub(crate) fn list_periods<'a, T: DeserializeOwned + 'a>(
        &'a self,
        path: &'a str,
        filter: &'a [(String, String)],
        period: Period,
    ) -> impl Stream<Item = anyhow::Result<T>> + Unpin + 'a {
        let read = move |period: Period, after: Option<String>| async move {
            let page = self.page(path, period.added_to(filter), after).await?;
            anyhow::Ok((period, page))
        };
        let reading = FuturesUnordered::from_iter([read(period, None)]);
        let pages = stream::try_unfold(reading, move |mut reading| async move {
            let Some((mut period, (objects, next))) = reading.next().await.transpose()? else {
                return anyhow::Ok(None);
            };
            if next.is_some() {
                if reading.len() + 1 < self.calls_at_once() {
                    reading.extend(period.split(&objects).map(|older| read(older, None)));
                }
                reading.push(read(period, next));
            }
            Ok(Some((parse_all(path, objects), reading)))
        });
        Box::pin(pages.try_flatten())
    }
}

#[cfg(test)]
mod tests;
