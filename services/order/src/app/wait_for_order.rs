//! Delay a response until its order is finished, so that a client needs no stream.

use tokio::time::{Instant, timeout_at};

use super::App;
use crate::domain::{Order, OrderId};

/// A waiting call counts towards the server's limit of 256 calls in progress. The other half is for those that work.
pub(super) const WAITING_MAX: usize = 128;

/// What ends a wait, beside the end of the order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Until {
    Challenge,
    Finished,
}

impl App {
    /// The latest state that was seen before `deadline`. `None` if the call cannot wait. That is no error, because its
    /// work is done, and the client reads the order again as after any wait that was too short.
    pub(crate) async fn wait_for_order(
        &self,
        id: OrderId,
        until: Until,
        deadline: Option<Instant>,
    ) -> Option<Order> {
        let deadline = deadline?;
        let _permit = self.waiting.try_acquire().ok()?;
        let mut latest = None;
        let follow = async {
            let mut watch = self.watch_order(id).await.ok()?;
            loop {
                let order = latest.insert(watch.next().await?.ok()?);
                if until == Until::Challenge && order.waits_for_customer() {
                    return Some(());
                }
            }
        };
        let _ = timeout_at(deadline, follow).await;
        latest
    }
}
