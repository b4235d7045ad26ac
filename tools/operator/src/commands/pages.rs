//! Lists are served in pages; people want a number of rows.

use std::ops::AsyncFnMut;

use clap::Args;
use tercet_client::{
    failure::Failure,
    remote::PAGE_SIZE_MAX,
    screen::{Record, Screen},
};

#[derive(Debug, Clone, Copy, Args)]
pub struct Limit {
    /// Show at most so many rows, or `all`
    #[arg(long, value_name = "ROWS", default_value_t = 50, value_parser = parse_limit)]
    limit: u32,
}

fn parse_limit(text: &str) -> Result<u32, &'static str> {
    if text.eq_ignore_ascii_case("all") {
        return Ok(u32::MAX);
    }
    let rows = text.parse().ok().filter(|rows| *rows > 0);
    rows.ok_or("write a number from 1 on, or all")
}

impl Limit {
    /// The `LIMIT` of a statement whose rows go to [`Rows::cut`].
    pub(super) fn one_more(self) -> i64 {
        i64::from(self.limit) + 1
    }

    pub(super) fn rows(self) -> usize {
        usize::try_from(self.limit).unwrap_or(usize::MAX)
    }
}

/// Rows up to the limit, and whether there are more.
pub(super) struct Rows<T> {
    pub(super) rows: Vec<T>,
    more: bool,
}

impl<T> Rows<T> {
    /// From a list with more rows than the limit, if there are more.
    pub(super) fn cut(mut rows: Vec<T>, limit: Limit) -> Self {
        let more = rows.len() > limit.rows();
        rows.truncate(limit.rows());
        Self { rows, more }
    }

    pub(super) fn print(&self, screen: &Screen)
    where
        T: Record,
    {
        screen.list(&self.rows);
        self.warn_if_cut(screen);
    }

    /// Also beside JSON and in a pipe: a part must not pass for the whole.
    pub(super) fn warn_if_cut(&self, screen: &Screen) {
        if self.more {
            let shown = self.rows.len();
            let warning =
                format!("there are more than these {shown}: add --limit all, or --limit ROWS");
            screen.message(&screen.message_style().warn(&warning));
        }
    }
}

/// Calls `fetch(page_size, page_token)`, which returns a page and the token of the next one, until the limit
/// or the end is reached.
pub(super) async fn collect<R, T: From<R>>(
    limit: Limit,
    mut fetch: impl AsyncFnMut(i32, String) -> Result<(Vec<R>, String), Failure>,
) -> Result<Rows<T>, Failure> {
    let mut rows = Vec::new();
    let mut token = String::new();
    // Bounded: each page but the last has a row, and an empty page ends the loop.
    loop {
        let size = (limit.rows() - rows.len()).min(PAGE_SIZE_MAX.into());
        let (page, next) = fetch(i32::try_from(size).unwrap_or(i32::MAX), token).await?;
        let is_empty = page.is_empty();
        rows.extend(page.into_iter().map(T::from));
        token = next;
        if token.is_empty() || is_empty || rows.len() >= limit.rows() {
            let mut rows = Rows::cut(rows, limit);
            rows.more |= !token.is_empty();
            return Ok(rows);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn fetch(limit: u32, total: usize) -> (usize, bool, usize) {
        let mut calls = 0;
        let rows: Rows<usize> = collect(Limit { limit }, async |size, token| {
            calls += 1;
            let from: usize = token.parse().unwrap_or(0);
            let to = total.min(from + usize::try_from(size).unwrap());
            let next = if to < total {
                to.to_string()
            } else {
                String::new()
            };
            Ok(((from..to).collect::<Vec<usize>>(), next))
        })
        .await
        .unwrap();
        (rows.rows.len(), rows.more, calls)
    }

    #[tokio::test]
    async fn as_many_pages_are_fetched_as_are_needed() {
        assert_eq!(fetch(50, 20).await, (20, false, 1));
        assert_eq!(fetch(50, 80).await, (50, true, 1));
        assert_eq!(fetch(450, 1000).await, (450, true, 3));
        assert_eq!(fetch(450, 430).await, (430, false, 3));
        let all = parse_limit("all").unwrap();
        assert_eq!(fetch(all, 100_001).await, (100_001, false, 501));
    }
}
