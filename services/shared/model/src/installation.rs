//! The identity of a service's database, and whether it has been restored. See docs/operate/recovery.md.

use sqlx::PgConnection;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::row;

/// The header of each event that has the identity.
pub const HEADER: &str = "ce_installation";

/// The check of `/readyz` that fails while the database has the mark.
pub const MARK_CHECK: &str = "recovery";

/// For this id, `FindId` answers with the identity of the service's database.
pub const OWN_ID: &str = "tercet:installation";

/// Whether an event with this [`HEADER`] is of another database than `ours`. Earlier releases wrote none.
pub fn is_foreign(header: Option<&str>, ours: Uuid) -> bool {
    header.is_some_and(|it| Uuid::parse_str(it).is_ok_and(|id| id != ours))
}

/// The consumer group in which the instances of a service, such as `payment`, are listed.
pub fn group_name(prefix: &str, service: &str) -> String {
    format!("{prefix}.{service}-service")
}

macro_rules! location {
    () => {
        "(SELECT oid || '/' || 'installation'::regclass::oid FROM pg_database WHERE datname = current_database())"
    };
}

/// `$rows` has the columns of `installation`, and `is_reloaded`. A location ends with ` restored` once its mark was
/// noticed.
macro_rules! select {
    ($rows:literal) => {
        concat!(
            "SELECT id, created_at, took_over_at, is_restored, is_restored AND NOT is_noticed AS is_unnoticed,
                    CASE WHEN is_noticed THEN marked_at END AS marked_at
               FROM ", $rows, " AS stored, ", location!(), " AS found (here),
                    LATERAL (SELECT location IS NOT NULL AND (location <> here OR is_reloaded) AS is_restored,
                                    location = here || ' restored' AND NOT is_reloaded AS is_noticed) AS mark"
        )
    };
}

/// The migration that creates `installation_stamps` explains them.
const SELECT: &str = select!(
    "(SELECT *, EXISTS (SELECT FROM installation_stamps AS latest, installation_stamps AS earlier
                         WHERE latest.is_latest AND NOT earlier.is_latest
                           AND (latest.xmin = earlier.xmin OR latest.xmin::text <> latest.written_by)) AS is_reloaded
        FROM installation)"
);
/// The tools also mark a backup that is not migrated yet.
const SELECT_UNMIGRATED: &str = select!(
    "(SELECT id, created_at, location, NULL::timestamptz AS marked_at, NULL::timestamptz AS took_over_at,
             false AS is_reloaded FROM installation)"
);

row! {
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub struct Installation {
        /// A backup has the same one, and a database that was created again has another.
        pub id: Uuid,
        pub created_at: OffsetDateTime,
        /// From a restore or a copy until `tercet recover` has ended.
        pub is_restored: bool,
        /// It has the mark, and its open work is not paused yet.
        pub is_unnoticed: bool,
        /// When its work was paused. The database has lost nothing that happened later.
        pub marked_at: Option<OffsetDateTime>,
        /// Until then, its topic may have belonged to other installations.
        pub took_over_at: Option<OffsetDateTime>,
    }
}

impl Installation {
    pub async fn read(connection: &mut PgConnection) -> sqlx::Result<Self> {
        let is_migrated = has_facts(connection).await?;
        let select = if is_migrated {
            SELECT
        } else {
            SELECT_UNMIGRATED
        };
        sqlx::query_as(select).fetch_one(connection).await
    }

    /// `None` in a schema that lacks the table.
    pub async fn find(connection: &mut PgConnection) -> sqlx::Result<Option<Self>> {
        if !has_table(connection, "installation").await? {
            return Ok(None);
        }
        Self::read(connection).await.map(Some)
    }

    /// At a service's start. The first one stores where the database is, so that a restore shows later.
    pub async fn open(connection: &mut PgConnection) -> sqlx::Result<Self> {
        let is_new = sqlx::query_scalar("SELECT location IS NULL FROM installation");
        if is_new.fetch_one(&mut *connection).await? {
            Self::set_restored(connection, false).await?;
        }
        Self::read(connection).await
    }

    /// Runs `pause` once after each restore. It is the service's statement that pauses the work which the backup has
    /// left open. The mark stays. Call it in a transaction.
    pub async fn pause_if_restored(
        connection: &mut PgConnection,
        pause: &'static str,
    ) -> sqlx::Result<()> {
        const NOTICE: &str = concat!(
            "UPDATE installation SET location = ",
            location!(),
            " || ' restored'"
        );
        if !Self::read(connection).await?.is_unnoticed {
            return Ok(());
        }
        // Another instance may notice it at the same time.
        let lock = sqlx::query("SELECT FROM installation FOR UPDATE");
        lock.execute(&mut *connection).await?;
        if Self::read(connection).await?.is_unnoticed {
            sqlx::query(NOTICE).execute(&mut *connection).await?;
            sqlx::query(pause).execute(&mut *connection).await?;
        }
        Ok(())
    }

    pub async fn set_restored(
        connection: &mut PgConnection,
        is_restored: bool,
    ) -> sqlx::Result<()> {
        let update = concat!(
            "UPDATE installation SET location = CASE WHEN $1 THEN '' ELSE ",
            location!(),
            " END"
        );
        let update = sqlx::query(update).bind(is_restored);
        update.execute(connection).await.map(drop)
    }
}

/// Whether the row has `marked_at`, `topic` and `took_over_at`.
pub(crate) async fn has_facts(connection: &mut PgConnection) -> sqlx::Result<bool> {
    let exists = "SELECT EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass('installation') AND attname = 'topic')";
    sqlx::query_scalar(exists).fetch_one(connection).await
}

/// The tools also read schemas that are not migrated yet.
pub async fn has_table(connection: &mut PgConnection, table: &str) -> sqlx::Result<bool> {
    let exists = sqlx::query_scalar("SELECT to_regclass($1) IS NOT NULL");
    exists.bind(table).fetch_one(connection).await
}
