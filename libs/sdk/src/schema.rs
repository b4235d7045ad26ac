//! The tables of the libraries, and the author's, as one history of migrations.

use sqlx::{
    SqlStr,
    migrate::{Migration, MigrationType, Migrator},
};

const WAITING_COMMANDS: &str = "-- Commands whose handler has replied that they wait.
CREATE TABLE waiting_commands (
    saga_id uuid NOT NULL,
    step    text NOT NULL,
    reason  text NOT NULL,
    PRIMARY KEY (saga_id, step)
);";

/// Append only: the position is the version.
const LIBRARIES: [&str; 7] = [
    tercet_outbox::SCHEMA,
    tercet_outbox::debezium::SCHEMA,
    tercet_inbox::INBOX_SCHEMA,
    tercet_command_guard::SCHEMA,
    tercet_saga_postgres::SCHEMA,
    tercet_saga_postgres::SLEEP_INDEX,
    WAITING_COMMANDS,
];
const FIRST_OWN_VERSION: i64 = 1001;

pub(crate) fn migrator(own: &[&'static str]) -> Migrator {
    let scripts = (1..).zip(&LIBRARIES).chain((FIRST_OWN_VERSION..).zip(own));
    let migration = |(version, sql): (i64, &&'static str)| {
        let (name, kind) = (format!("migration {version}"), MigrationType::Simple);
        let is_alone = sql.starts_with("-- no-transaction");
        Migration::new(
            version,
            name.into(),
            kind,
            SqlStr::from_static(sql),
            is_alone,
        )
    };
    Migrator::with_migrations(scripts.map(migration).collect())
}
