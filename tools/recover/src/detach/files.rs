//! The file of a schema whose rows were set aside. It is SQL, which `psql` loads too.

use std::{
    fs::File,
    io::{BufRead as _, BufReader, BufWriter, Write as _},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, bail};
use futures::TryStreamExt as _;
use sqlx::PgConnection;
use tercet_client::{folder::Folder, service::Service};
use tercet_model::set_aside::{self, execute};

use super::RULES;

const COUNT: &str = "-- tercet detach has removed these rows from their database. Orders, payments or reservations: ";
const END_OF_ROWS: &str = "\\.";
/// Without it, a file that was copied in part would be undone in part.
const END: &str = "-- End of the file.";
/// How much is sent to the server at a time.
const CHUNK_BYTES: usize = 1 << 20;
/// Each table of the schema `$1`, and the types of its columns.
const TABLES: &str = "
    SELECT attrelid::regclass::text, string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' ORDER BY attnum)
      FROM pg_attribute JOIN pg_class ON oid = attrelid
     WHERE relnamespace = $1::regnamespace AND relkind = 'r' AND attnum > 0 AND NOT attisdropped
     GROUP BY attrelid ORDER BY 1";

fn name(service: Service, schema: &str) -> String {
    format!("{service}.{schema}.sql")
}

/// Writes each schema to its file, and drops it. The files are on disk before the caller commits.
pub(super) async fn move_out(
    service: Service,
    tx: &mut PgConnection,
    folder: &Folder,
) -> anyhow::Result<()> {
    for (schema, count) in set_aside::schemas(tx, RULES[service].table).await? {
        let tables = sqlx::query_as(TABLES).bind(&schema).fetch_all(&mut *tx);
        let tables: Vec<(String, String)> = tables.await?;
        let fill = async |file: &mut File| {
            let mut file = BufWriter::new(file);
            writeln!(file, "{COUNT}{count}\nCREATE SCHEMA {schema};")?;
            for (table, columns) in tables {
                writeln!(file, "CREATE TABLE {table} ({columns});")?;
                writeln!(file, "COPY {table} FROM stdin;")?;
                let mut rows = tx.copy_out_raw(&format!("COPY {table} TO stdout")).await?;
                while let Some(row) = rows.try_next().await? {
                    file.write_all(&row)?;
                }
                writeln!(file, "{END_OF_ROWS}")?;
            }
            writeln!(file, "{END}")?;
            Ok(file.flush()?)
        };
        folder.write(&name(service, &schema), fill).await?;
        execute(tx, format!("DROP SCHEMA {schema} CASCADE")).await?;
    }
    Ok(())
}

/// A file that [`move_out`] has written.
#[derive(Debug)]
pub(super) struct Saved {
    path: PathBuf,
    /// Its orders, payments or reservations.
    pub(super) aggregates: i64,
}

impl Saved {
    pub(super) fn find(
        folder: &Path,
        service: Service,
        schema: &str,
    ) -> anyhow::Result<Option<Self>> {
        let path = folder.join(name(service, schema));
        let context = || format!("cannot read {}", path.display());
        if !path.try_exists().with_context(context)? {
            return Ok(None);
        }
        let mut lines = BufReader::new(File::open(&path).with_context(context)?).lines();
        let first = lines.next().transpose().with_context(context)?;
        let count = first.and_then(|line| line.strip_prefix(COUNT)?.parse().ok());
        let aggregates =
            count.with_context(|| format!("{} is no file of tercet detach", path.display()))?;
        Ok(Some(Self { path, aggregates }))
    }

    /// Creates its schema again.
    pub(super) async fn load(&self, tx: &mut PgConnection) -> anyhow::Result<()> {
        let mut lines = BufReader::new(File::open(&self.path)?).lines();
        while let Some(line) = lines.next().transpose()? {
            if line == END {
                return Ok(());
            }
            if !line.starts_with("COPY ") {
                execute(tx, line).await?;
                continue;
            }
            let (mut copy, mut chunk) = (tx.copy_in_raw(&line).await?, String::new());
            while let Some(row) = lines.next().transpose()?.filter(|row| row != END_OF_ROWS) {
                chunk.extend([&row, "\n"]);
                if chunk.len() >= CHUNK_BYTES {
                    copy.send(std::mem::take(&mut chunk).into_bytes()).await?;
                }
            }
            copy.send(chunk.into_bytes()).await?;
            copy.finish().await?;
        }
        bail!("{} is incomplete; copy it again", self.path.display())
    }
}
