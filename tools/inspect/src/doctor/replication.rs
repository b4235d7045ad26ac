//! Whether a crash or a failover can lose a transaction that was acknowledged, and whether commits can end.

use sqlx::PgConnection;
use tercet_client::service::Service;
use tercet_postgres_check::{Fault, stalls::missing_standby};

use super::{Check, Purpose};

/// The settings of a session of the service's role.
#[derive(Debug, Clone)]
pub(super) struct Replication {
    /// Those that are connected, and those that have a slot and are not.
    standbys: i64,
    /// The rows of `pg_stat_replication`. Neon's standby has none.
    connected: i64,
    standby_names: String,
    commit: String,
    missing: Option<Fault>,
}

impl Replication {
    /// A role without `pg_monitor` sees the rows of `pg_stat_replication`, but not their `sync_state`. Senders with a
    /// logical slot serve no standby, and those with a temporary one a base backup.
    pub(super) async fn query(connection: &mut PgConnection) -> sqlx::Result<Self> {
        let settings = sqlx::query_as(
            "SELECT (SELECT count(*) FROM pg_stat_replication
                     WHERE application_name NOT IN ('pg_basebackup', 'pg_receivewal')
                       AND NOT EXISTS (SELECT FROM pg_replication_slots
                                       WHERE active_pid = pid AND (slot_type = 'logical' OR temporary)))
                    + (SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT active),
                    (SELECT count(*) FROM pg_stat_replication), current_setting('synchronous_standby_names'), current_setting('synchronous_commit')",
        );
        let (standbys, connected, standby_names, commit) =
            settings.fetch_one(&mut *connection).await?;
        Ok(Self {
            standbys,
            connected,
            standby_names,
            commit,
            missing: missing_standby(connection).await?,
        })
    }

    /// Nothing for a single server that waits for its disk.
    pub(super) fn check(&self, service: Service) -> Option<Check> {
        const LOSES: &str = "loses acknowledged orders";
        let (purpose, name) = (Purpose::Running, format!("{service} replication"));
        if let Some(fault) = &self.missing {
            return Some(Check::problem(purpose, name, &fault.what, &fault.remedy));
        }
        let (names, commit) = (self.standby_names.trim(), self.commit.as_str());
        let is_replicated = self.standbys > 0 || !names.is_empty();
        let set_commit = "while the synchronous standbys, if any, are connected, set synchronous_commit = on for the server, the database and the role";
        let (found, remedy) = match commit {
            "off" => (
                format!("synchronous_commit is off: a crash or a failover {LOSES}"),
                set_commit,
            ),
            _ if !is_replicated => return None,
            _ if names.is_empty() => (
                format!("asynchronous, synchronous_standby_names is empty: a failover {LOSES}"),
                "once a standby is connected, set synchronous_standby_names (Patroni: synchronous_mode), but commits then \
                 stop whenever it is away; or plan for tercet recover",
            ),
            "local" => (
                format!("asynchronous, synchronous_commit is local: a failover {LOSES}"),
                set_commit,
            ),
            _ if self.connected == 0 => {
                let found = format!(
                    "synchronous to {names}; pg_stat_replication lists no standby, but no commit is seen to wait"
                );
                return Some(Check::ok(purpose, name, found));
            }
            _ => return Some(Check::ok(purpose, name, format!("synchronous to {names}"))),
        };
        Some(Check::warning(purpose, name, found, remedy))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::doctor::Level::{Ok, Warning};

    #[test]
    fn only_commits_that_can_be_lost_are_a_warning() {
        for (standbys, names, commit, expected) in [
            (0, "", "on", None),
            (0, "", "local", None),
            (0, "", "off", Some(Warning)),
            (1, "", "on", Some(Warning)),
            (1, "", "remote_apply", Some(Warning)),
            (1, "ANY 1 (a, b)", "local", Some(Warning)),
            (1, "*", "off", Some(Warning)),
            (1, "*", "on", Some(Ok)),
            (0, "walproposer", "on", Some(Ok)),
            (2, "a", "remote_write", Some(Ok)),
        ] {
            let replication = Replication {
                standbys,
                connected: standbys,
                standby_names: names.to_owned(),
                commit: commit.to_owned(),
                missing: None,
            };
            let level = replication.check(Service::Order).map(|it| it.level);
            assert_eq!(level, expected, "{replication:?}");
        }
    }
}
