//! Opens the service's database, which an application may share. The libraries' SQL names no schema, so the
//! `search_path` keeps their tables apart from the application's.

mod former;
mod locate;

use futures::FutureExt as _;
use secrecy::ExposeSecret as _;
use sqlx::{AssertSqlSafe, Executor as _, PgConnection, PgPool};
use tercet_service_kit::{
    database::{self, PoolSettings, Setup, Tables},
    startup::Startup,
};
use tercet_statements::solo::Solo;

use crate::{
    config::{Config, variable},
    error::{Error, ErrorKind, Result},
    schema::{self, FIRST_OWN_VERSION, LIBRARIES},
};

/// Beside `public`; beside another schema, that one's name is appended. Not `tercet`: a role of that name would create
/// its tables here, because the default path begins with `"$user"`.
pub(crate) const SCHEMA: &str = "tercet_sdk";
pub(crate) const STOPPED: &str = "the service was stopped during its start";

/// The role, and the names in its path. Unlike `current_schemas`, with those that a migrator has yet to create.
const SESSION: &str = r#"SELECT current_user::text, ARRAY(
    SELECT CASE name WHEN '$user' THEN current_user::text ELSE name END
      FROM regexp_matches(current_setting('search_path'), '"((?:[^"]|"")*)"|([^,[:space:]]+)', 'g')
           WITH ORDINALITY AS it (found, ordinal), coalesce(replace(found[1], '""', '"'), lower(found[2])) AS name
     WHERE name <> '' AND (name <> '$user' OR current_user = ANY (current_schemas(false))) ORDER BY ordinal)"#;
/// Whether the schema is in use, whether it can be, and the database's name.
const SCHEMA_STATE: &str = "SELECT
    EXISTS (SELECT FROM pg_class WHERE relnamespace = to_regnamespace($1) AND relname = '_migrations'),
    coalesce(has_schema_privilege(to_regnamespace($1), 'CREATE'), has_database_privilege(current_database(), 'CREATE')),
    quote_ident(current_database())";
/// `IF NOT EXISTS` would need the privilege even if it exists.
const CREATE_SCHEMA: &str = "SELECT 'CREATE SCHEMA ' || $1 WHERE to_regnamespace($1) IS NULL";
const HAS_SCHEMA: &str = "SELECT to_regnamespace(quote_ident($1)) IS NOT NULL";
const HIDDEN_TABLES: &str = "SELECT string_agg(relname, ', ' ORDER BY relname) FROM pg_class
    WHERE relnamespace = to_regnamespace($1) AND relkind = 'r' AND relname !~ '^_' AND NOT pg_table_is_visible(oid)";
const GRANTS: &str = include_str!("database/grants.sql");

type Attempt<T = ()> = std::result::Result<T, database::Error>;
/// A service's name and its migrations.
type Scripts<'a> = (&'static str, &'a [&'static str]);

pub(crate) struct Database {
    /// The libraries' schema is first in its path, and in that of pools with its connect options.
    pub(crate) pool: PgPool,
    /// With the application's path, followed by the libraries' schema.
    pub(crate) application: PgPool,
    pub(crate) solo: Solo,
}

/// As SQL.
pub(crate) struct Paths {
    /// The application's schemas, and then that of the libraries.
    pub(crate) application: String,
    /// The libraries' schema first.
    pub(crate) libraries: String,
}

impl Paths {
    pub(crate) fn new(schema: &str, application: String) -> Self {
        Self {
            libraries: format!("{schema}, {application}"),
            application,
        }
    }
}

/// Waits for the database and migrates it. `migrations`: the service's own, then those of its local participants.
pub(crate) async fn open(
    startup: &mut Startup,
    config: &Config,
    instance: &str,
    migrations: &[Scripts<'_>],
) -> Result<Database> {
    let named = |error: database::Error| format!("{}: {}", config.name, Error::from(error));
    let paths = startup.wait_for_database(|| prepare(config, migrations));
    let paths = paths.boxed().await.map_err(named)?.ok_or(STOPPED)?;
    let application_path = paths.as_ref().map(|it| it.application.clone());
    let settings = PoolSettings {
        application_name: instance.to_owned(),
        connections_max: config.pool_size,
    };
    let paths = paths.map(|it| (it.libraries, it.application));
    let shared = startup.shared_database(
        variable(config.name, "DATABASE_URL"),
        &config.database_url,
        settings,
        paths,
    );
    let shared = shared.boxed().await.map_err(named)?.ok_or(STOPPED)?;
    let options = config.solo(application_path, shared.isolation);
    let solo = startup.retry(
        || Solo::new(&shared.pool, options.clone()),
        database::is_transient,
    );
    let solo = solo.boxed().await?.ok_or(STOPPED)?;
    Ok(Database {
        pool: shared.pool,
        application: shared.application,
        solo,
    })
}

/// A connection in a transaction that finds the service's sagas, and can change nothing.
pub(crate) async fn read_only(config: &Config) -> Result<PgConnection> {
    let variable = variable(config.name, "DATABASE_URL");
    let mut session = Session::new(Setup::connect(&config.database_url, &variable).await?).await?;
    let schema = quoted(&locate::schema(&mut session, config.name).await?.schema);
    let path = Paths::new(&schema, session.path_before(&schema)).libraries;
    session.db.close().await;
    let mut conn = tercet_connect::postgres::connect(config.database_url.expose_secret()).await?;
    conn.execute(AssertSqlSafe(format!(
        "BEGIN ISOLATION LEVEL READ COMMITTED, READ ONLY; SET LOCAL search_path = {path}"
    )))
    .await?;
    if sqlx::query_scalar("SELECT to_regclass('saga_definitions') IS NULL")
        .fetch_one(&mut conn)
        .await?
    {
        return Err(ErrorKind::NotFound.error(format!(
            "{} has never run on this database with this search_path; check {variable}",
            config.name
        )));
    }
    Ok(conn)
}

/// Returns the paths for the libraries and for the application, unless both use the session's default.
async fn prepare(config: &Config, migrations: &[Scripts<'_>]) -> Attempt<Option<Paths>> {
    let mut service =
        Session::new(Setup::connect(&config.database_url, "*_DATABASE_URL").await?).await?;
    let url = config.migrate_url.as_ref().unwrap_or(&config.database_url);
    let mut owner = Session::new(Setup::connect(url, "*_MIGRATE_URL").await?).await?;
    let paths = choose_layout(&mut service, &mut owner, migrations).await;
    service.db.close().await;
    owner.db.close().await;
    paths
}

async fn choose_layout(
    service: &mut Session,
    owner: &mut Session,
    migrations: &[Scripts<'_>],
) -> Attempt<Option<Paths>> {
    let location = locate::schema(service, migrations.first().map_or("", |it| it.0)).await?;
    let schema = quoted(&location.schema);
    let (is_used, may_create, name): (bool, bool, String) =
        owner.db.read(SCHEMA_STATE, &[schema.as_str()]).await?;
    if !is_used && former::is_present(owner).await? {
        former::migrate(owner, &service.role, migrations).await?;
        return Ok(None);
    }
    location.refuse_second_beginning(service)?;
    let paths = Paths::new(&schema, service.path_before(&schema));
    let accepts_path = service.db.accepts_path(&paths.libraries).await?;
    let obstacle = if !may_create {
        let role = quoted(&owner.role);
        format!(
            "role {role} may not create the schema {schema} or its tables; run GRANT CREATE ON DATABASE {name} \
             TO {role}, or CREATE SCHEMA {schema} AUTHORIZATION {role}"
        )
    } else if !accepts_path && service.named_schema.as_ref() != Some(&location.schema) {
        let (role, application) = (quoted(&service.role), &paths.application);
        format!(
            "the search_path cannot be set through a connection pooler; use a direct URL, or run ALTER ROLE {role} \
             IN DATABASE {name} SET search_path = {application} and let the pooler reconnect"
        )
    } else {
        migrate(service, owner, &schema, migrations).await?;
        if !accepts_path {
            service.check_visible(&schema).await?;
        }
        return Ok(accepts_path.then_some(paths));
    };
    if is_used || !former::is_possible(owner).await? {
        return Err(owner.db.unusable(obstacle));
    }
    tracing::warn!(
        cause = obstacle,
        "creating the SDK's tables and _sqlx_migrations in the application's schema"
    );
    former::migrate(owner, &service.role, migrations).await?;
    Ok(None)
}

async fn migrate(
    service: &mut Session,
    owner: &mut Session,
    schema: &str,
    migrations: &[Scripts<'_>],
) -> Attempt {
    owner
        .db
        .run_generated(Some(schema), CREATE_SCHEMA, &[schema])
        .await?;
    let prefix = format!("{schema}.");
    let tables = history(&prefix, "");
    owner
        .migrate(Some(schema), tables, None, &service.role)
        .await?;

    // The owner's path counts only if the service finds the tables that are created with it.
    let path = match owner.first_schema().await? {
        Some(first) if service.path.contains(&first) => owner.path_before(schema),
        _ => service.path_before(schema),
    };
    let has_schema = service.first_schema().await?.is_some();
    for &(name, scripts) in migrations {
        if !has_schema && !scripts.is_empty() {
            return Err(service.db.unusable(format!(
                "no schema for the tables of {name}; create the first one of the search_path {path}"
            )));
        }
        let tables = history(&prefix, &format!("_{name}"));
        owner
            .migrate(Some(&path), tables, Some(scripts), &service.role)
            .await?;
    }
    tracing::info!(schema, "the SDK's tables are ready");
    Ok(())
}

/// Not sqlx's names, so that an application's migrator never finds them in its path.
fn history(prefix: &str, suffix: &str) -> Tables {
    let name = |table: &str| format!("{prefix}{}", quoted(&format!("{table}{suffix}")));
    let mut tables = Tables::default();
    tables.migrations = name("_migrations");
    tables.records = name("_compatibility");
    tables
}

fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

struct Session {
    db: Setup,
    role: String,
    /// The application's schemas.
    path: Vec<String>,
    /// The libraries' schema, if the session's own path has it.
    named_schema: Option<String>,
}

impl Session {
    async fn new(mut db: Setup) -> Attempt<Self> {
        let (role, mut path): (String, Vec<String>) = db.read(SESSION, &[]).await?;
        let named_schema = path.iter().find(|it| it.starts_with(SCHEMA)).cloned();
        path.retain(|it| !it.starts_with(SCHEMA));
        Ok(Self {
            db,
            role,
            path,
            named_schema,
        })
    }

    fn path_before(&self, schema: &str) -> String {
        let mut names: Vec<_> = self.path.iter().map(|it| quoted(it)).collect();
        names.push(schema.to_owned());
        names.join(", ")
    }

    /// The first of its path that exists.
    async fn first_schema(&mut self) -> Attempt<Option<String>> {
        for name in &self.path {
            let (exists,): (bool,) = self.db.read(HAS_SCHEMA, &[name.as_str()]).await?;
            if exists {
                return Ok(Some(name.clone()));
            }
        }
        Ok(None)
    }

    /// Applies a service's scripts, or with `None` those of the libraries, and lets `role` use what they create.
    async fn migrate(
        &mut self,
        path: Option<&str>,
        mut tables: Tables,
        own: Option<&[&'static str]>,
        role: &str,
    ) -> Attempt {
        let (scripts, first, last, grant_on) = match own {
            Some(scripts) => (scripts, FIRST_OWN_VERSION, i64::MAX, "ungranted"),
            None => (LIBRARIES.as_slice(), 1, FIRST_OWN_VERSION - 1, "all"),
        };
        tables.versions = first..=last;
        let migrations = schema::migrations(first, scripts);
        self.db.migrate(path, &tables, migrations).await?;
        if role != self.role {
            let text = scripts.join("\n;");
            let values = [role, text.as_str(), grant_on];
            self.db.run_generated(path, GRANTS, &values).await?;
        }
        Ok(())
    }

    /// With a single path, the libraries would write to an application's table that has the name of one of theirs.
    async fn check_visible(&mut self, schema: &str) -> Attempt {
        let (hidden,): (Option<String>,) = self.db.read(HIDDEN_TABLES, &[schema]).await?;
        let Some(hidden) = hidden else {
            return Ok(());
        };
        Err(self.db.unusable(format!(
            "the application's tables {hidden} hide those in {schema}, and the search_path cannot be set \
             through a connection pooler; use a direct URL, or rename those tables"
        )))
    }
}
