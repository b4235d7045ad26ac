//! Whether a program may run on a schema that another release has migrated.
//!
//! A migration states the oldest program that it supports, in a line `-- Oldest program: schema N`: a program that
//! has migration N works on the migrated schema. The migrator [records](record) that, and each program
//! [compares](compare) its own migrations with the [applied] ones.

use std::ops::RangeInclusive;

use sqlx::{AssertSqlSafe, PgConnection, Row as _};

const OLDEST_PROGRAM: &str = "-- Oldest program: schema ";

/// Where a history of migrations is stored. The names are SQL, so quote them if needed.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Tables {
    /// sqlx's table.
    pub migrations: String,
    /// The table of the [records](record).
    pub records: String,
    /// Other versions belong to another history, and are ignored.
    pub versions: RangeInclusive<i64>,
}

impl Default for Tables {
    fn default() -> Self {
        Self {
            migrations: "_sqlx_migrations".to_owned(),
            records: "schema_compatibility".to_owned(),
            versions: i64::MIN..=i64::MAX,
        }
    }
}

/// A migration in a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Applied {
    version: i64,
    checksum: Vec<u8>,
    /// Its own version, if it states none.
    oldest_program: i64,
}

/// What a role can see of a database's migrations.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum History {
    /// In their order.
    Applied(Vec<Applied>),
    /// sqlx has never migrated this database.
    Absent,
    /// The role may not read them: no migrator has [prepared](prepare) the database.
    Denied,
}

/// A schema, as a program sees it. Exhaustive, because each user must decide about every case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Schema {
    /// It has the program's migrations, up to this one.
    Same(i64),
    /// It has further migrations, up to this one, and all support the program.
    Newer(i64),
    /// It supports only programs that have this migration.
    Unsupported(i64),
    /// It lacks this migration of the program.
    Older(i64),
    /// This migration differs from the program's.
    Changed(i64),
}

/// The N of a migration's line `-- Oldest program: schema N`.
pub fn oldest_program(sql: &str) -> Option<i64> {
    let stated = sql.lines().find_map(|it| it.strip_prefix(OLDEST_PROGRAM))?;
    stated.trim_end().parse().ok()
}

/// Creates the table of the records, and lets every role read it and sqlx's table, which must exist.
///
/// # Errors
/// The role is not the owner, or the database is unavailable.
pub async fn prepare(connection: &mut PgConnection) -> sqlx::Result<()> {
    Tables::default().prepare(connection).await
}

/// Records what a migration states. Call it before the migration commits; the record counts only from then on.
///
/// # Errors
/// The database is not [prepared](prepare), or unavailable.
pub async fn record(connection: &mut PgConnection, version: i64, sql: &str) -> sqlx::Result<()> {
    Tables::default().record(connection, version, sql).await
}

/// Reads the migrations of a database, in two round trips.
///
/// # Errors
/// The database is unavailable.
pub async fn applied(connection: &mut PgConnection) -> sqlx::Result<History> {
    Tables::default().applied(connection).await
}

impl Tables {
    /// [`prepare`] for these tables.
    pub async fn prepare(&self, connection: &mut PgConnection) -> sqlx::Result<()> {
        let (migrations, records) = (&self.migrations, &self.records);
        // No migration creates the table: it must exist before the first one that is recorded. The grant is to PUBLIC
        // because a service that does not migrate reads both tables, and the name of its role is not known here.
        let prepare = format!(
            "CREATE TABLE IF NOT EXISTS {records} (version bigint PRIMARY KEY, oldest_program bigint NOT NULL);
             GRANT SELECT ON {migrations}, {records} TO PUBLIC"
        );
        let prepare = sqlx::raw_sql(AssertSqlSafe(prepare));
        prepare.execute(connection).await.map(drop)
    }

    /// [`record`] in these tables.
    pub async fn record(
        &self,
        connection: &mut PgConnection,
        version: i64,
        sql: &str,
    ) -> sqlx::Result<()> {
        let record = format!(
            "INSERT INTO {} VALUES ($1, $2)
             ON CONFLICT (version) DO UPDATE SET oldest_program = excluded.oldest_program",
            self.records
        );
        let record = sqlx::query(AssertSqlSafe(record)).bind(version);
        let record = record.bind(oldest_program(sql).unwrap_or(version));
        record.execute(connection).await.map(drop)
    }

    /// [`applied`] from these tables.
    pub async fn applied(&self, connection: &mut PgConnection) -> sqlx::Result<History> {
        let (migrations, records) = (&self.migrations, &self.records);
        // Null for a table that does not exist. Asked first, because a denied read would abort the caller's transaction.
        let may_read = format!(
            "SELECT has_table_privilege(to_regclass($name${migrations}$name$), 'SELECT'),
                    has_table_privilege(to_regclass($name${records}$name$), 'SELECT')"
        );
        let may_read = sqlx::raw_sql(AssertSqlSafe(may_read));
        let rights = may_read.fetch_one(&mut *connection).await?;
        let oldest = match (rights.try_get(0)?, rights.try_get(1)?) {
            (None, _) => return Ok(History::Absent),
            (Some(false), _) | (_, Some(false)) => return Ok(History::Denied),
            (Some(true), Some(true)) => {
                format!("(SELECT oldest_program FROM {records} WHERE version = it.version)")
            }
            (Some(true), None) => "NULL".to_owned(),
        };
        let (first, last) = (self.versions.start(), self.versions.end());
        // As text, sqlx reads bytes only in the hex format. The server's `bytea_output` may name another.
        let select = format!(
            r"SELECT version, $$\x$$ || encode(checksum, 'hex'), coalesce({oldest}, version)
                FROM {migrations} AS it WHERE version BETWEEN {first} AND {last} ORDER BY version"
        );
        let select = sqlx::raw_sql(AssertSqlSafe(select));
        let rows = select.fetch_all(connection).await?;
        let applied = rows.iter().map(|row| {
            Ok(Applied {
                version: row.try_get(0)?,
                checksum: row.try_get_unchecked(1)?,
                oldest_program: row.try_get(2)?,
            })
        });
        applied.collect::<Result<_, _>>().map(History::Applied)
    }
}

/// `known`: the version and checksum of each migration of the program, in their order. PURE.
pub fn compare(applied: &[Applied], known: &[(i64, impl AsRef<[u8]>)]) -> Schema {
    compare_from(i64::MIN, applied, known)
}

/// [`compare`] for a history that begins at `first`. An oldest program below that means every program. PURE.
pub fn compare_from(first: i64, applied: &[Applied], known: &[(i64, impl AsRef<[u8]>)]) -> Schema {
    let checksum = |version| {
        let found = known.iter().find(|(it, _)| *it == version);
        found.map(|(_, checksum)| checksum.as_ref())
    };
    let required = applied.iter().map(|it| it.oldest_program);
    let required = required.filter(|it| *it >= first);
    if let Some(version) = required.filter(|it| checksum(*it).is_none()).max() {
        return Schema::Unsupported(version);
    }
    let is_changed = |it: &&Applied| checksum(it.version).is_some_and(|own| own != it.checksum);
    if let Some(changed) = applied.iter().find(is_changed) {
        return Schema::Changed(changed.version);
    }
    let is_applied = |version| applied.iter().any(|it| it.version == version);
    if let Some((version, _)) = known.iter().find(|(it, _)| !is_applied(*it)) {
        return Schema::Older(*version);
    }
    let last = applied.last().map_or(0, |it| it.version);
    if applied.len() > known.len() {
        Schema::Newer(last)
    } else {
        Schema::Same(last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For a program with the migrations 1 and 2. `schema`: each version with its oldest program.
    fn seen(schema: &[(i64, i64)], checksum: &str) -> Schema {
        let applied = schema.iter().map(|&(version, oldest_program)| Applied {
            version,
            checksum: checksum.into(),
            oldest_program,
        });
        compare(&applied.collect::<Vec<_>>(), &[(1, "a"), (2, "a")])
    }

    #[test]
    fn every_further_migration_must_support_the_program() {
        let with = |further: &[(i64, i64)]| seen(&[&[(1, 1), (2, 2)], further].concat(), "a");
        assert_eq!(with(&[]), Schema::Same(2));
        assert_eq!(with(&[(3, 2), (4, 1)]), Schema::Newer(4));
        assert_eq!(with(&[(3, 3), (4, 2)]), Schema::Unsupported(3));
        assert_eq!(with(&[(3, 2), (4, 3)]), Schema::Unsupported(3));
        assert_eq!(with(&[(3, 3), (4, 4)]), Schema::Unsupported(4));
    }

    #[test]
    fn missing_and_changed_migrations_are_named() {
        assert_eq!(seen(&[], "a"), Schema::Older(1));
        assert_eq!(seen(&[(1, 1)], "a"), Schema::Older(2));
        assert_eq!(seen(&[(1, 1), (2, 2), (3, 2)], "b"), Schema::Changed(1));
    }

    #[test]
    fn only_a_whole_line_states_the_oldest_program() {
        let stated = oldest_program("-- Why.\r\n-- Oldest program: schema 14\r\nSELECT");
        assert_eq!(stated, Some(14));
        assert_eq!(oldest_program("-- Oldest program: schema 14 or 15"), None);
        assert_eq!(oldest_program("SELECT"), None);
    }
}
