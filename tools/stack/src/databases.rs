//! The databases of a stack. Each belongs to its service's owner role.

use std::ops::Index;

use anyhow::Context as _;
use futures::future;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_client::service::{Service, with_services};
use tercet_testbed::postgres::{ServiceDatabase, create_roles, create_service_database, url_of};

use crate::{StackOptions, logins};

/// One service's database.
#[derive(Debug, Clone)]
pub struct Database {
    /// Its name.
    pub name: String,
    /// Connects as the superuser: for audits and assertions.
    pub admin_url: String,
    /// Connects as the owner: for migrations.
    pub owner_url: String,
    /// Connects as the restricted role: for the service.
    pub service_url: String,
}

macro_rules! databases {
    ($($service:ident { name: $name:ident, $($rest:tt)* })*) => {
        /// The database of each service.
        #[derive(Debug, Clone)]
        pub struct Databases {
            $(
                #[doc = concat!("The ", stringify!($name), " service's.")]
                pub $name: Database,
            )*
        }

        impl Databases {
            /// Creates the roles and the empty databases. The services migrate them.
            pub(crate) async fn create(options: &StackOptions) -> anyhow::Result<Self> {
                if options.has_public_logins {
                    create_roles(&options.postgres_url).await?;
                } else {
                    logins::create_roles(&options.postgres_url).await?;
                }
                Ok(Self {
                    $($name: create(options, stringify!($name)).await?,)*
                })
            }
        }

        impl Index<Service> for Databases {
            type Output = Database;

            fn index(&self, service: Service) -> &Database {
                match service {
                    $(Service::$service => &self.$name,)*
                }
            }
        }
    };
}
with_services!(databases);

impl Databases {
    /// Drops them, with sessions that are still open. Concurrently, because each waits for a checkpoint.
    pub(crate) async fn drop_all(&self, server_url: &str) -> anyhow::Result<()> {
        let drops = Service::ALL.map(|service| drop_one(server_url, &self[service].name));
        future::try_join_all(drops).await?;
        Ok(())
    }
}

async fn drop_one(server_url: &str, name: &str) -> anyhow::Result<()> {
    let mut server = PgConnection::connect(server_url).await?;
    let sql = format!("DROP DATABASE IF EXISTS \"{name}\" WITH (FORCE)");
    sqlx::query(AssertSqlSafe(sql)).execute(&mut server).await?;
    server.close().await?;
    Ok(())
}

async fn create(options: &StackOptions, service: &str) -> anyhow::Result<Database> {
    let (server_url, stack) = (&options.postgres_url, &options.name);
    let name = format!("{stack}_{service}").replace('-', "_");
    let public = create_service_database(server_url, service, &name).await?;
    let admin_url = url_of(server_url, &name, None).context("the PostgreSQL URL")?;
    let ServiceDatabase {
        owner_url,
        service_url,
    } = if options.has_public_logins {
        public
    } else {
        logins::create(server_url, service, &name).await?
    };
    Ok(Database {
        name,
        admin_url,
        owner_url,
        service_url,
    })
}
