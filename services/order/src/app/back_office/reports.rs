//! Reads the reports.

use tercet_order_model::shipping;
use tokio::{sync::Mutex, time::Instant};

use crate::{
    app::App,
    domain::Units,
    error::Error,
    store::back_office::{
        reports::{self as store, Minute, Sales},
        unshipped,
    },
};

/// A result is reused for so many times its query's duration. So any number of open overviews take at most a
/// twentieth of one database session.
const REUSED_FOR: u32 = 20;

type Recent = (Vec<Minute>, Vec<Sales>);

#[derive(Debug)]
pub(crate) struct Reports {
    pub(crate) app: App,
    /// With the time at which it is too old.
    last_hour: Mutex<Option<(Recent, Instant)>>,
}

impl Reports {
    pub(crate) fn new(app: App) -> Self {
        Self {
            app,
            last_hour: Mutex::default(),
        }
    }

    /// Also returns whether the warehouse reports what it ships.
    pub(crate) async fn unshipped(&self, skus: Vec<String>) -> Result<(Units, bool), Error> {
        let read = self.app.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            Ok((
                unshipped::units(&mut conn, &skus).await?,
                shipping::is_in_use(&mut conn).await?,
            ))
        });
        read.await
    }

    pub(crate) async fn last_hour(&self) -> Result<Recent, Error> {
        let mut latest = self.last_hour.lock().await;
        let began = Instant::now();
        if let Some((recent, _)) = latest.as_ref().filter(|(_, until)| began < *until) {
            return Ok(recent.clone());
        }
        let read = self.app.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            Ok((
                store::last_hour(&mut conn).await?,
                store::last_day(&mut conn).await?,
            ))
        });
        let recent = read.await?;
        *latest = Some((recent.clone(), began + began.elapsed() * REUSED_FOR));
        Ok(recent)
    }
}
