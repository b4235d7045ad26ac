//! Separate databases on the test server, cloned from templates that are built once.

mod database;
mod locks;
mod password;
mod replica_identity;
mod rows_read;
mod service_database;
mod statement_log;
mod template;

pub use database::{SERVER_VARIABLE, TestDatabase, server_url};
pub use locks::{wait_for_locks, waits_for_a_lock};
pub use password::{random_password, split_password};
pub use replica_identity::tables_without_replica_identity;
pub use rows_read::rows_read;
pub use service_database::{
    ServiceDatabase, address_of, copy_service_database, create_roles, create_service_database,
    url_as, url_at, url_of,
};
pub use statement_log::StatementLog;
