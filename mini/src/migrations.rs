//! Brings a program's database up to date, with the files in `migrations/common`
//! and in the folder that has the program's name.
//!
//! sqlx runs each file once, in the order of their numbers, and refuses one that
//! was edited after it ran. So a change is a new file, with the next number.

use anyhow::{Context, Result, ensure};
use include_dir::{Dir, File, include_dir};
use sqlx::migrate::{Migration, MigrationType, Migrator};
use sqlx::{PgPool, SqlSafeStr, query, query_scalar};

/// The files are a part of each program, so they need no deployment of their own.
pub static FILES: Dir = include_dir!("$CARGO_MANIFEST_DIR/migrations");

/// Runs the files that this database has not had yet.
pub async fn run(db: &PgPool, program: &str) -> Result<()> {
    claim(db, program).await?;

    let folders = ["common", program].map(|name| FILES.get_dir(name));
    let files = folders.into_iter().flatten().flat_map(Dir::files);
    let scripts =
        files.filter(|file| file.path().extension() == Some("sql".as_ref()));
    let migrations = scripts.map(migration).collect::<Result<_>>()?;

    // After a rollback, the database has had files that this program lacks.
    let mut migrator = Migrator::with_migrations(migrations);
    migrator.set_ignore_missing(true);
    migrator.run(db).await.context("cannot migrate: see migrations/")
}

fn migration(file: &'static File) -> Result<Migration> {
    let name = file.path().file_name().unwrap_or_default().to_string_lossy();
    let number = name.split_once('_').and_then(|(number, _)| number.parse().ok());
    let number =
        number.with_context(|| format!("{name} is not NUMBER_NAME.sql"))?;
    let sql = str::from_utf8(file.contents())?.into_sql_str();
    Ok(Migration::new(number, name, MigrationType::Simple, sql, false))
}

/// In another program's database, our relay would send its events to our topic.
async fn claim(db: &PgPool, program: &str) -> Result<()> {
    // Copies that start together take turns.
    let mut tx = db.begin().await?;
    query("SELECT pg_advisory_xact_lock(0)").execute(&mut *tx).await?;

    let sql = "CREATE TABLE IF NOT EXISTS owner AS SELECT $1 AS program";
    query(sql).bind(program).execute(&mut *tx).await?;
    let owner: String =
        query_scalar("SELECT program FROM owner").fetch_one(&mut *tx).await?;
    ensure!(owner == program, "the database is {owner}'s: check DATABASE_URL");
    Ok(tx.commit().await?)
}
