//! What each step does. All contestants run these statements.

use std::{
    sync::atomic::{AtomicI64, Ordering},
    time::Duration,
};

use clap::ValueEnum;
use sqlx::{PgConnection, PgPool};
use tercet_sdk::{Result, Uuid};

pub(super) const STEPS: [&str; 3] = ["car", "room", "seat"];
pub(super) const TABLES: &str = "CREATE TABLE bookings (id text PRIMARY KEY);
    CREATE TABLE accounts (id int PRIMARY KEY, uses int); INSERT INTO accounts SELECT generate_series(0, 999), 0";
/// DBOS may run a step again, so its insert must be idempotent.
pub(super) const BOOK: &str = "INSERT INTO bookings VALUES ($1) ON CONFLICT DO NOTHING";

/// The other system's records.
static CALLS: AtomicI64 = AtomicI64::new(0);

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Work {
    /// Inserts a row
    Row,
    /// Also updates two of 1,000 accounts
    Accounts,
    /// Has five statements; the database is 1 ms away
    Far,
    /// Has a statement of 5 ms
    Slow,
    /// Calls another system for 50 ms
    Outside,
}

impl Work {
    pub(super) fn description(self) -> String {
        self.to_possible_value()
            .and_then(|it| Some(it.get_help()?.to_string()))
            .unwrap_or_default()
    }

    /// Before it inserts its row, a step runs this statement once for each of these accounts.
    pub(super) fn statement_and_accounts(self) -> (&'static str, Vec<i32>) {
        let (sql, mut accounts) = match self {
            Self::Row | Self::Outside => ("", Vec::new()),
            Self::Accounts => (
                "UPDATE accounts SET uses = uses + 1 WHERE id = $1",
                vec![any_account(), any_account()],
            ),
            Self::Far => ("SELECT uses FROM accounts WHERE id = $1", (0..4).collect()),
            Self::Slow => ("SELECT pg_sleep(0.005), $1", vec![0]),
        };
        accounts.sort_unstable();
        (sql, accounts)
    }

    pub(super) async fn in_transaction(self, conn: &mut PgConnection, id: String) -> Result {
        let (sql, accounts) = self.statement_and_accounts();
        for account in accounts {
            sqlx::query(sql).bind(account).execute(&mut *conn).await?;
        }
        sqlx::query(BOOK).bind(id).execute(conn).await?;
        Ok(())
    }

    /// With a transaction only if it needs one.
    pub(super) async fn on(self, pool: &PgPool, id: String) -> Result {
        match self {
            Self::Row => self.in_transaction(&mut *pool.acquire().await?, id).await?,
            Self::Outside => call_other_system().await,
            Self::Accounts | Self::Far | Self::Slow => {
                let mut tx = pool.begin().await?;
                self.in_transaction(&mut tx, id).await?;
                tx.commit().await?;
            }
        }
        Ok(())
    }

    pub(super) async fn count_effects(self, pool: &PgPool) -> Result<i64> {
        if self == Self::Outside {
            return Ok(CALLS.load(Ordering::SeqCst));
        }
        Ok(sqlx::query_scalar("SELECT count(*) FROM bookings")
            .fetch_one(pool)
            .await?)
    }
}

pub(super) async fn call_other_system() {
    tokio::time::sleep(Duration::from_millis(50)).await;
    CALLS.fetch_add(1, Ordering::SeqCst);
}

/// The last bytes of such an id are random.
fn any_account() -> i32 {
    let [.., high, low] = Uuid::now_v7().into_bytes();
    i32::from(u16::from_be_bytes([high, low])) % 1_000
}
