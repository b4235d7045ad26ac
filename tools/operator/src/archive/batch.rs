//! One transaction in each database, and the rows that they delete.

use std::{fmt::Write as _, fs::File, io::Write as _};

use anyhow::Context as _;
use sqlx::{Connection as _, Encode, PgConnection, PgTransaction, Postgres, Type};
use tercet_client::{
    folder::Folder,
    ids,
    service::{PerService, Service},
};
use tercet_model::archive;

use super::{Archiver, BEGIN, Summary};

/// Dropping it changes nothing.
pub(super) struct Batch<'a> {
    transactions: PerService<PgTransaction<'a>>,
    folder: Option<&'a Folder>,
    pub summary: &'a mut Summary,
    pub file: String,
    lines: String,
}

impl Archiver {
    pub(super) async fn begin(&mut self) -> sqlx::Result<Batch<'_>> {
        // Without its lock, the run must not continue.
        self.lock.ping().await?;
        let transactions = self.databases.as_mut().map(|it| it.begin_with(BEGIN));
        Ok(Batch {
            transactions: transactions.try_join().await?,
            folder: self.folder.as_ref(),
            summary: &mut self.summary,
            // Unique, and sorted by time.
            file: format!("{}.jsonl", ids::fresh()),
            lines: String::new(),
        })
    }
}

impl Batch<'_> {
    pub(super) fn database(&mut self, service: Service) -> &mut PgConnection {
        &mut self.transactions[service]
    }

    /// Moves the rows that match `condition` into the file. `keys` is its `$1`.
    pub(super) async fn take<T>(
        &mut self,
        service: Service,
        (table, condition): (&str, &str),
        keys: &[T],
    ) -> anyhow::Result<()>
    where
        for<'a> &'a [T]: Encode<'a, Postgres> + Type<Postgres>,
    {
        let rows = archive::delete(self.database(service), (table, condition), keys)
            .await
            .with_context(|| format!("cannot delete from {table} in the {service} database"))?;
        self.summary.rows += rows.len();
        for row in rows {
            let line = format_args!(r#"{{"database":"{service}","table":"{table}","row":{row}}}"#);
            writeln!(self.lines, "{line}")?;
        }
        Ok(())
    }

    /// Writes the file and commits; a dry run rolls back.
    ///
    /// The order database is the first in the list of services, and commits first. An order without its payment could still be cancelled, and its refund
    /// would find nothing to give back. A payment without its order gets no more commands.
    pub(super) async fn finish(self) -> anyhow::Result<()> {
        if let Some(folder) = self.folder.filter(|_| !self.lines.is_empty()) {
            let fill = async |file: &mut File| Ok(file.write_all(self.lines.as_bytes())?);
            folder.write(&self.file, fill).await?;
            self.summary.files += 1;
        }
        for (service, transaction) in self.transactions {
            let ended = match self.folder {
                Some(_) => transaction.commit().await,
                None => transaction.rollback().await,
            };
            ended.with_context(|| format!("cannot commit in the {service} database"))?;
        }
        Ok(())
    }
}
