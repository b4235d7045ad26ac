//! Moves old rows from the services' databases into files, while the services run.
//!
//! A batch locks its rows in all databases, deletes them, flushes them to one file, and only then commits. So a
//! crash can write a row to two files, and never loses one. See docs/operate/retention.md.

mod batch;
mod logs;
mod orders;

use std::time::Duration;

use anyhow::Context as _;
use serde::Serialize;
use sqlx::{Connection as _, PgConnection, PgTransaction, Row as _};
use uuid::Uuid;

use tercet_client::{
    failure::{Exit, Failure},
    folder::Folder,
    screen::{Progress, TextStyle},
    service::{PerService, Service},
    target::Target,
};
use tercet_inspect::{connect, schema};
use tercet_model::{installation::Installation, outbox};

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
    /// `targets` connect as the databases' owners: the services' roles cannot delete from journals.
    pub(crate) async fn connect(
        targets: &PerService<Target>,
        folder: Option<Folder>,
    ) -> anyhow::Result<Self> {
        let open = async |service: Service| {
            let opened = async {
                let mut connection = connect::database(&targets[service].url).await?;
                schema::require_support(service, &mut connection).await?;
                Ok::<_, sqlx::Error>(connection)
            };
            let variable = targets[service].variable();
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

    /// With the databases of two shops, one would lose a part of each old order. A copy differs from its original by
    /// its mark, and any other installation by its topics.
    pub(crate) async fn require_one_shop(&mut self) -> Result<(), Failure> {
        let (mut marks, mut prefixes) = (Vec::new(), Vec::new());
        for (service, database) in self.databases.as_mut() {
            let unreadable = || format!("cannot read the {service} database");
            let found = Installation::find(database)
                .await
                .with_context(unreadable)?;
            let is_marked = found.is_some_and(|it| it.is_restored);
            let mark = if is_marked {
                "is marked as restored or copied"
            } else {
                "has no mark"
            };
            marks.push((service, mark.to_owned()));
            let suffix = service.topic("");
            let topic = outbox::latest_topic(database)
                .await
                .with_context(unreadable)?;
            let prefix = topic.as_deref().and_then(|it| it.strip_suffix(&suffix));
            prefixes.extend(
                prefix.map(|it| (service, format!("last published under the prefix {it}"))),
            );
        }
        for (facts, remedy) in [
            (marks, "after a restore or a move, run tercet recover first"),
            (
                prefixes,
                "after a change of TOPIC_PREFIX, wait for the next paid order",
            ),
        ] {
            let mut pairs = facts.iter().zip(facts.iter().skip(1));
            if let Some(((one, this), (other, that))) = pairs.find(|(a, b)| a.1 != b.1) {
                let what = format!("the {one} database {this}, but the {other} database {that}");
                return Err(Failure::new(Exit::Refused, what)
                    .advise("check that each *_MIGRATE_URL names a database of the same shop")
                    .advise(remedy));
            }
        }
        Ok(())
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
