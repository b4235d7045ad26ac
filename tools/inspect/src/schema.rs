//! Whether a database's schema supports this program, by the rule that the services apply at startup.

use include_dir::{Dir, File, include_dir};
use sha2::{Digest as _, Sha384};
use sqlx::PgConnection;
use tercet_client::service::Service;
use tercet_postgres_check::compatibility::{self, History, Schema};

/// Fails if a newer release has migrated the database in a way that this one cannot read or change correctly.
pub async fn require_support(service: Service, connection: &mut PgConnection) -> sqlx::Result<()> {
    let Some(Schema::Unsupported(version)) = read(service, connection).await? else {
        return Ok(());
    };
    // A newer release has every migration of this one. `i64::MAX` leaves out which program they demand.
    let is_newer = match compatibility::applied(connection).await? {
        History::Applied(applied) => {
            let schema = compatibility::compare_from(i64::MAX, &applied, &known(service));
            matches!(schema, Schema::Newer(_))
        }
        _ => false,
    };
    let refusal = if is_newer {
        format!(
            "the {service} schema needs migration {version}, which this program does not have; run a newer tercet"
        )
    } else {
        format!("the database has the migrations of another program than {service}-service")
    };
    Err(sqlx::Error::Configuration(refusal.into()))
}

/// `None` if the role may not read which migrations were applied.
pub(crate) async fn read(
    service: Service,
    connection: &mut PgConnection,
) -> sqlx::Result<Option<Schema>> {
    let applied = match compatibility::applied(connection).await? {
        History::Applied(applied) => applied,
        History::Absent => Vec::new(),
        _ => return Ok(None),
    };
    Ok(Some(compatibility::compare(&applied, &known(service))))
}

/// The migrations of the services that were built with this program.
pub(crate) fn files(service: Service) -> impl Iterator<Item = &'static File<'static>> {
    static ALL: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/$MIGRATIONS");
    let folder = ALL.get_dir(service.to_string());
    folder.into_iter().flat_map(Dir::files)
}

/// The tables that the service's migrations create. Fails on a newer schema, which may have more.
pub async fn tables(
    service: Service,
    connection: &mut PgConnection,
) -> anyhow::Result<Vec<&'static str>> {
    let schema = read(service, connection).await?;
    anyhow::ensure!(
        !matches!(schema, Some(Schema::Newer(_))),
        "the {service} schema is newer than this program; run a newer tercet"
    );
    Ok(created_tables(service))
}

fn created_tables(service: Service) -> Vec<&'static str> {
    let lines = files(service)
        .filter_map(File::contents_utf8)
        .flat_map(str::lines);
    let names = lines.filter_map(|line| line.strip_prefix("CREATE TABLE ")?.split_once(" ("));
    names
        .map(|(name, _)| name.trim_start_matches("IF NOT EXISTS "))
        .collect()
}

/// The versions and checksums, as sqlx computes them.
fn known(service: Service) -> Vec<(i64, Vec<u8>)> {
    let known = |file| Some((version(file)?, Sha384::digest(file.contents()).to_vec()));
    let mut migrations: Vec<_> = files(service).filter_map(known).collect();
    migrations.sort();
    migrations
}

fn version(file: &File<'_>) -> Option<i64> {
    let (version, _) = file.path().file_name()?.to_str()?.split_once('_')?;
    version.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The last migrations without that line. They are applied, so they cannot be edited.
    const WITHOUT_THE_LINE: [(&str, i64); 3] = [("order", 14), ("payment", 15), ("inventory", 11)];

    /// `tercet detach` would leave the original's rows in a table that is missed.
    #[test]
    fn every_table_of_the_migrations_is_found() {
        for service in Service::ALL {
            let sql: String = files(service).filter_map(File::contents_utf8).collect();
            let created = sql.replace("UNLOGGED ", "").matches("CREATE TABLE").count();
            let tables = created_tables(service);
            assert_eq!(tables.len(), created, "{tables:?}");
            for table in crate::models::model(service).tables {
                assert!(tables.contains(table), "{table}");
            }
        }
    }

    #[test]
    fn every_new_migration_states_its_oldest_program() {
        for service in Service::ALL {
            let name = service.to_string();
            let exempt = WITHOUT_THE_LINE.iter().find(|(it, _)| *it == name);
            let exempt = exempt.map_or(0, |(_, last)| *last);
            for file in files(service) {
                let (version, sql) = (version(file).unwrap(), file.contents_utf8().unwrap());
                let stated = compatibility::oldest_program(sql);
                // The copies of the libraries' schemas are the first migrations of a service.
                let is_exempt = version <= exempt || sql.contains("-- Copy this file into");
                assert!(
                    is_exempt || stated.is_some_and(|it| (1..=version).contains(&it)),
                    "{} needs a line `-- Oldest program: schema N`, with N up to {version}; see docs/guides/checklists.md",
                    file.path().display()
                );
            }
        }
    }
}
