//! `--database-url`: any database with the tables of the outbox or the inbox.

use std::time::Duration;

use clap::Args;
use sqlx::{ConnectOptions as _, Connection as _, PgConnection, postgres::PgConnectOptions};
use tercet_client::{
    failure::{Exit, Failure},
    screen::Screen,
    target::address,
};
use tercet_connect::postgres;
use tercet_inspect::health::bounded;

/// For a command that has failed on the shop's addresses.
pub(super) const OWN_SERVICE: &str = "for a service of your own, add --database-url URL";

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(30);

// No variable is read: one that is exported for another program would redirect the commands for the shop.
#[derive(Debug, Clone, Args)]
pub(super) struct Database {
    /// Your own service's database; the password may be in PGPASSWORD
    #[arg(long, value_name = "URL")]
    database_url: Option<String>,
    /// The schema of its tables, if that is neither in the role's search path nor the SDK's
    #[arg(long, value_name = "NAME", requires = "database_url")]
    schema: Option<String>,
}

/// The tables of a library.
#[derive(Debug, Clone, Copy)]
pub(super) struct Tables {
    library: &'static str,
    /// One whose name an application is unlikely to use.
    table: &'static str,
    install: &'static str,
}

impl Tables {
    pub(super) const OUTBOX: Self = Self {
        library: "outbox",
        table: "outbox_pending",
        install: "tercet outbox schema prints the SQL that creates the tables",
    };
    pub(super) const INBOX: Self = Self {
        library: "inbox",
        table: "dead_letter_log",
        install: "tercet_inbox::INBOX_SCHEMA creates the tables",
    };
}

/// A schema that has the tables.
struct Schema {
    name: String,
    quoted: String,
    /// Whether the session finds these tables by their bare names.
    is_visible: bool,
    is_usable: bool,
}

impl Database {
    pub(super) fn is_given(&self) -> bool {
        self.database_url.is_some()
    }

    /// A session that finds `tables` by their bare names, and the name of its database.
    pub(super) async fn connect(&self, tables: Tables) -> Result<(String, PgConnection), Failure> {
        let (options, connection) = self.locate(tables).await?;
        Ok((name(&options).to_owned(), connection))
    }

    /// The same for a command that changes them, which first names the database.
    pub(super) async fn connect_to_change(
        &self,
        tables: Tables,
        screen: &Screen,
    ) -> Result<(String, PgConnection), Failure> {
        let url = self.database_url.as_deref().unwrap_or_default();
        screen.message(&format!("database: {} (--database-url)", address(url)));
        self.connect(tables).await
    }

    /// What a suggested command needs to reach the same tables. The URL may contain a password.
    pub(super) fn arguments(&self) -> &'static str {
        match (&self.database_url, &self.schema) {
            (None, _) => "",
            (Some(_), None) => " --database-url URL",
            (Some(_), Some(_)) => " --database-url URL --schema NAME",
        }
    }

    async fn locate(&self, tables: Tables) -> Result<(PgConnectOptions, PgConnection), Failure> {
        let url = self.database_url.as_deref().unwrap_or_default();
        let options = postgres::options(url)
            .map_err(|why| Failure::usage(format!("--database-url: {why}")))?;
        let (connection, schemas) = look_for(tables, &options).await?;
        let schema = self.choose(tables, name(&options), &schemas)?;
        if schema.is_visible {
            return Ok((options, connection));
        }
        connection.close().await.map_err(failure)?;
        let (role, quoted) = (options.get_username().to_owned(), &schema.quoted);
        if !schema.is_usable {
            let what = format!("the role {role} may not use the schema {quoted}");
            return Err(Failure::new(Exit::Refused, what).advise(GRANTS));
        }
        // Not by SET: behind a pooler, that would change a session of the application.
        let options = options.options([("search_path", quoted)]);
        let advice = "behind a connection pooler, use a direct URL";
        let found = look_for(tables, &options).await;
        let (connection, found) = found.map_err(|it| it.advise(advice))?;
        if !found
            .iter()
            .any(|it| it.is_visible && it.name == schema.name)
        {
            let what = format!("cannot set the search_path to {quoted}");
            return Err(Failure::new(Exit::Failed, what).advise(advice));
        }
        Ok((options, connection))
    }

    fn choose<'a>(
        &self,
        tables: Tables,
        database: &str,
        schemas: &'a [Schema],
    ) -> Result<&'a Schema, Failure> {
        let mut meant = schemas.iter().filter(|it| match &self.schema {
            Some(name) => it.name == *name,
            None => it.is_visible || it.name.starts_with("tercet_sdk"),
        });
        if let (Some(only), None) = (meant.next(), meant.next()) {
            return Ok(only);
        }
        let library = tables.library;
        if schemas.is_empty() {
            let what = format!("the database {database} has no {library}");
            return Err(Failure::new(Exit::NotFound, what)
                .advise("check the database's name in --database-url")
                .advise(tables.install));
        }
        let names: Vec<_> = schemas.iter().map(|it| it.name.as_str()).collect();
        let names = names.join(", ");
        let what = format!("the database {database} has an {library} in these schemas: {names}");
        Err(Failure::usage(what).advise("choose one with --schema NAME"))
    }
}

fn name(options: &PgConnectOptions) -> &str {
    options.get_database().unwrap_or(options.get_username())
}

async fn look_for(
    tables: Tables,
    options: &PgConnectOptions,
) -> Result<(PgConnection, Vec<Schema>), Failure> {
    let explain = |error: sqlx::Error| {
        postgres::refusal(&error, "--database-url").unwrap_or_else(|| error.to_string())
    };
    let looked = async {
        let mut connection = Box::pin(options.connect()).await.map_err(explain)?;
        let rows: Vec<(String, String, bool, bool)> = sqlx::query_as(
            "SELECT nspname::text, quote_ident(nspname), pg_table_is_visible(c.oid),
                    has_schema_privilege(n.oid, 'USAGE')
               FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
              WHERE relname = $1 ORDER BY nspname",
        )
        .bind(tables.table)
        .fetch_all(&mut connection)
        .await
        .map_err(explain)?;
        let schema = |(name, quoted, is_visible, is_usable)| Schema {
            name,
            quoted,
            is_visible,
            is_usable,
        };
        Ok((connection, rows.into_iter().map(schema).collect()))
    };
    bounded(CONNECT_TIMEOUT, looked).await.map_err(|why| {
        let (name, host, port) = (name(options), options.get_host(), options.get_port());
        let what = format!("cannot connect to the database {name} at {host}:{port}: {why}");
        Failure::new(Exit::Unreachable, what).advise("check --database-url")
    })
}

const GRANTS: &str = "connect as the service's role or the tables' owner, or GRANT what is missing";

/// A failed statement, with the remedy for a missing privilege.
pub(super) fn failure(error: impl Into<anyhow::Error>) -> Failure {
    let error: anyhow::Error = error.into();
    let denied = error
        .chain()
        .find_map(|it| it.downcast_ref::<sqlx::Error>()?.as_database_error())
        .filter(|it| it.code().as_deref() == Some("42501"))
        .map(|it| Failure::new(Exit::Refused, it.message()).advise(GRANTS));
    denied.unwrap_or_else(|| error.into())
}

/// Waits for a statement that reads or changes a few rows.
pub(super) async fn answer<T, E: Into<anyhow::Error>>(
    statement: impl Future<Output = Result<T, E>>,
) -> Result<T, Failure> {
    let answer = bounded(STATEMENT_TIMEOUT, async { Ok(statement.await) }).await;
    let unanswered = |why| Failure::new(Exit::Unreachable, format!("the database gave {why}"));
    answer.map_err(unanswered)?.map_err(failure)
}
