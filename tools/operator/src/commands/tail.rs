//! `tercet tail`: events and saga steps as they happen.

use std::time::Duration;

use clap::Args;
use serde::Serialize;
use tercet_client::{
    call,
    failure::{Exit, Failure},
    references,
    remote::{Remote, required},
    screen::{Screen, TextStyle},
    settings::Global,
    view::{clock, timestamp},
};
use tercet_contracts::{order::v1 as pb, wkt::Timestamp};
use tokio::{signal::ctrl_c, time::sleep};

const POLL_EVERY: Duration = Duration::from_millis(300);

#[derive(Debug, Args)]
pub struct Tail {
    /// Only of the order with this id, reference or short name
    #[arg(long, value_name = "ORDER_ID")]
    order: Option<String>,
    /// Begin so far in the past, at most an hour
    #[arg(long, value_name = "SECONDS", default_value_t = 0, value_parser = clap::value_parser!(i64).range(0..=3600))]
    since: i64,
    /// Exit at the present instead of waiting for more
    #[arg(long)]
    no_follow: bool,
}

impl Tail {
    pub async fn run(mut self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::order(global)?;
        if let Some(id) = &mut self.order {
            *id = references::order_id(&remote, id).await?;
        }
        tokio::select! {
            result = self.follow(&remote, screen) => result,
            Ok(()) = ctrl_c() => Ok(()),
        }
    }

    async fn follow(&self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        // The database's clock, not this machine's.
        let mut cursor = required(self.page(remote, None).await?.cursor_time, "cursor")?;
        cursor.seconds -= self.since;
        if !self.no_follow {
            screen.note("following events and saga steps; Ctrl-C ends");
        }
        let mut is_connected = true;
        while !screen.is_closed() {
            match self.page(remote, Some(cursor)).await {
                Ok(page) => {
                    (cursor, is_connected) = (required(page.cursor_time, "cursor")?, true);
                    for activity in page.activities {
                        screen.next(&Line::from(activity), Line::draw);
                    }
                    match (page.more, self.no_follow) {
                        (true, _) => continue,
                        (false, true) => break,
                        (false, false) => {}
                    }
                }
                Err(failure) if self.no_follow || failure.exit == Exit::Refused => {
                    return Err(failure);
                }
                Err(failure) if std::mem::take(&mut is_connected) => {
                    screen.note(&format!("{}; retrying", failure.what));
                }
                Err(_) => {}
            }
            sleep(POLL_EVERY).await;
        }
        Ok(())
    }

    async fn page(
        &self,
        remote: &Remote,
        cursor_time: Option<Timestamp>,
    ) -> Result<pb::ListActivityResponse, Failure> {
        let message = pb::ListActivityRequest {
            cursor_time,
            order_id: self.order.clone().unwrap_or_default(),
        };
        call!(remote, order_history_service.list_activity, message).await
    }
}

#[derive(Serialize)]
struct Line {
    event_time: Option<String>,
    order_id: String,
    source: String,
    name: String,
    detail: String,
}

impl From<pb::Activity> for Line {
    fn from(it: pb::Activity) -> Self {
        Self {
            event_time: timestamp(it.event_time),
            order_id: it.order_id,
            source: it.source,
            name: it.name,
            detail: it.detail,
        }
    }
}

impl Line {
    fn draw(&self, style: TextStyle) -> String {
        let (time, source) = (
            clock(self.event_time.as_deref()),
            format!("{:<9}", self.source),
        );
        let what = format!("{} {}", self.name, self.detail).replace(char::is_control, " ");
        format!(
            "{}  {:<36}  {}  {what}",
            style.dim(&time),
            self.order_id,
            style.name(&source)
        )
    }
}
