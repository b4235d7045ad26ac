//! A sequence that starts again, as after an upgrade by logical replication.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use tercet_postgres_check::Requirements;
use tercet_testbed::postgres::TestDatabase;

const MIGRATION: &str = "CREATE TABLE notes (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY)";
const INSERT: &str = "INSERT INTO notes DEFAULT VALUES";

#[tokio::main]
async fn main() -> sqlx::Result<()> {
    let restart = "ALTER SEQUENCE notes_id_seq RESTART";
    let database =
        TestDatabase::from_sql("restarted_sequence", &[MIGRATION, INSERT, restart]).await;
    let mut connection = database.pool().acquire().await?;

    let requirements = Requirements::new([MIGRATION], [("notes", INSERT)]);
    for fault in requirements.check(&mut connection).await? {
        println!("{}\n{}", fault.what, fault.remedy);
    }
    Ok(())
}
