//! Moves old rows from the services' databases into files, while the services run.
//!
//! A batch locks its rows in all databases, deletes them, flushes them to one file, and only then commits. So a
//! crash can write a row to two files, and never loses one. See docs/operate/retention.md.

mod batch;
mod folder;
mod logs;
mod orders;

use std::time::Duration;

use anyhow::Context as _;
use serde::Serialize;
use sqlx::{Connection as _, PgConnection, PgTransaction, Row as _};
use uuid::Uuid;

pub(crate) use folder::Folder;

use tercet_client::{
    screen::{Progress, TextStyle},
    service::{PerService, Service},
};
use tercet_inspect::{connect, schema};

/// Rows are locked for one batch: a fraction of a second.
const BATCH_SIZE: i64 = 500;
const KEPT_SHOWN_MAX: usize = 10;
/// Checks that follow a lock must see what was committed during the wait for it. No setting and no lock here belongs
/// to the session, which a connection pooler shares with other clients.
const BEGIN: &str =
    "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '10s'; SET LOCAL jit = off";
/// This transaction lasts for the whole run. Between statements it has no snapshot, so it does not delay vacuum.
const TRY_LOCK: &str =
    "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = 0;
    SELECT pg_try_advisory_xact_lock(hashtext('tercet archive'))";

/// The age from which each kind of row is archived.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Ages {
    pub orders: Duration,
    pub dead_letters: Duration,
    pub operator_logs: Duration,
}

/// The result of a run, or of a dry run.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Summary {
    pub dry_run: bool,
    pub older_than_days: u64,
    pub orders: usize,
    pub rows: usize,
    pub files: usize,
    /// Orders that were placed long enough ago, but are unfinished, inconsistent or changed recently.
    pub kept: usize,
    /// The first of them.
    pub kept_order_ids: Vec<Uuid>,
}

/// One run.
pub(crate) struct Archiver {
    databases: PerService<PgConnection>,
    /// To the order database, for [`TRY_LOCK`].
    lock: PgConnection,
    /// None in a dry run.
    folder: Option<Folder>,
    summary: Summary,
}

impl Archiver {
    /// `urls` connect as the databases' owners: the services' roles cannot delete from journals.
    pub(crate) async fn connect(
        urls: PerService<&str>,
        folder: Option<Folder>,
    ) -> anyhow::Result<Self> {
        let open = async |service: Service| {
            let opened = async {
                let mut connection = connect::database(urls[service]).await?;
                schema::require_support(service, &mut connection).await?;
                Ok::<_, sqlx::Error>(connection)
            };
            let variable = service.variable("MIGRATE_URL");
            let what = format!("cannot connect to the {service} database; check {variable}");
            opened.await.context(what)
        };
        Ok(Self {
            databases: PerService::join(open).await.transpose()?,
            lock: open(Service::Order).await?,
            summary: Summary {
                dry_run: folder.is_none(),
                ..Summary::default()
            },
            folder,
        })
    }

    /// Whether no other run is in progress. The lock ends with the connection.
    pub(crate) async fn try_lock(&mut self) -> sqlx::Result<bool> {
        let locked = sqlx::raw_sql(TRY_LOCK).fetch_one(&mut self.lock).await?;
        locked.try_get(0)
    }

    pub(crate) async fn run(mut self, ages: Ages, progress: &Progress) -> anyhow::Result<Summary> {
        self.summary.older_than_days = ages.orders.as_secs() / (24 * 60 * 60);
        self.finish_incomplete(ages.orders).await?;
        self.archive_orders(ages.orders, progress).await?;
        self.archive_logs(ages).await?;
        sqlx::raw_sql("ROLLBACK").execute(&mut self.lock).await?;
        Ok(self.summary)
    }

    /// For a statement on the order database between two batches.
    async fn begin_for_orders(&mut self) -> sqlx::Result<PgTransaction<'_>> {
        self.databases[Service::Order].begin_with(BEGIN).await
    }
}

impl Summary {
    fn keep(&mut self, order_id: Uuid) {
        self.kept += 1;
        if self.kept_order_ids.len() < KEPT_SHOWN_MAX {
            self.kept_order_ids.push(order_id);
        }
    }

    pub(crate) fn draw(&self, style: TextStyle) -> String {
        let (orders, rows, files) = (self.orders, self.rows, self.files);
        let orders = format!("{orders} orders older than {} days", self.older_than_days);
        let mut lines = vec![if self.dry_run {
            format!("would archive {orders}, {rows} rows in all")
        } else {
            format!("archived {orders}, {rows} rows in all, into {files} files")
        }];
        if self.kept > 0 {
            lines.push(format!(
                "kept {} old orders that are unfinished, inconsistent or changed recently:",
                self.kept
            ));
            let ids = self.kept_order_ids.iter();
            lines.extend(ids.map(|id| style.dim(&format!("  tercet why {id}"))));
        }
        lines.join("\n")
    }
}
