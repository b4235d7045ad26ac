//! Shows whether the members of a consumer group work on this database or on another.
//!
//! A copy of a database has the same rows, so no stored identity distinguishes it from its original. Its *location* does:
//! the running server, the database's name and the outbox's schema. Each member states its location and its mark in its
//! `client.id`, and joins again when one of them changes.

use sqlx::{AssertSqlSafe, PgConnection};

use super::Membership;

const SEPARATOR: &str = ".at.";
const MARKED: &str = ".marked";
const UNMARKED: &str = ".unmarked";
const NAME_DIGITS: usize = 16;
/// PostgreSQL truncates a longer `application_name`.
const APPLICATION_NAME_BYTES: usize = 63;
/// The SQLSTATEs of a function that is forbidden, undefined or not supported.
const NO_FUNCTION: [&str; 3] = ["42501", "42883", "0A000"];

/// Where a database is, and which instances were connected to it when this was read.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Place {
    /// A hash. A standby and a disk snapshot have the same one.
    name: String,
    /// When the server started, which differs for those two.
    started: String,
    /// The `application_name` of each session. A service sets it to its instance id.
    sessions: Vec<String>,
}

/// The result of [`Place::judge`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// All members work on this database.
    Ours,
    /// The group has no members.
    Empty,
    /// A member may work on this database or on another.
    Unknown,
    /// This instance works on another database.
    Rival(String),
}

impl Place {
    /// Reads the location of the connection's database. Call it outside of a transaction, because its first statement
    /// fails on a server that withholds its system identifier.
    pub async fn read(connection: &mut PgConnection) -> sqlx::Result<Self> {
        let server = "(SELECT system_identifier FROM pg_control_system())";
        match Self::query(connection, server).await {
            Err(sqlx::Error::Database(error))
                if error
                    .code()
                    .is_some_and(|code| NO_FUNCTION.contains(&&*code)) =>
            {
                Self::query(connection, "NULL").await
            }
            result => result,
        }
    }

    async fn query(connection: &mut PgConnection, server: &str) -> sqlx::Result<Self> {
        let sql = format!(
            "SELECT left(encode(sha256(convert_to(concat_ws('/', {server}, current_database(),
                      (SELECT nspname FROM pg_namespace AS n JOIN pg_class AS c ON n.oid = relnamespace
                        WHERE c.oid = to_regclass('outbox_events'))),
                      'UTF8')), 'hex'), {NAME_DIGITS}),
                    extract(epoch FROM pg_postmaster_start_time())::bigint::text,
                    ARRAY(SELECT DISTINCT application_name FROM pg_stat_activity
                           WHERE datname = current_database() AND application_name <> '')"
        );
        let (name, started, sessions): (String, String, Vec<String>) =
            sqlx::query_as(AssertSqlSafe(sql))
                .fetch_one(connection)
                .await?;
        Ok(Self {
            name,
            started,
            sessions,
        })
    }

    /// For an instance that works on this database. The location is also in its static id, because a member that replaces
    /// another of the same id would fence it, and could be listed with that one's `client.id`.
    pub fn membership(&self, instance: &str, is_marked: bool) -> Membership {
        let instance_id = self.client_id(instance);
        let mark = if is_marked { MARKED } else { UNMARKED };
        Membership {
            client_id: format!("{instance_id}{mark}"),
            instance_id,
            may_join: false,
            is_provisional: is_marked,
        }
    }

    /// Whether a member states that its database has the mark. It then leaves when another installation joins.
    pub fn is_marked(client_id: &str) -> bool {
        client_id.ends_with(MARKED)
    }

    /// The `client.id` of an instance that has started on this database, and does not follow its changes.
    pub fn client_id(&self, instance: &str) -> String {
        format!("{instance}{SEPARATOR}{}.{}", self.name, self.started)
    }

    /// The instance in a [`client_id`](Self::client_id). Any other text is returned unchanged.
    pub fn instance_of(client_id: &str) -> &str {
        parse(client_id).map_or(client_id, |(instance, _, _)| instance)
    }

    /// Judges a group by its members' client ids. `own` is the caller's instance id, or `""` for a tool. `is_marked`
    /// says whether this database is known to be restored or copied.
    pub fn judge(&self, members: &[String], own: &str, is_marked: bool) -> Verdict {
        let verdicts = members.iter().map(|it| self.judge_one(it, own, is_marked));
        let worst = verdicts.min_by_key(|verdict| match verdict {
            Verdict::Rival(_) => 0,
            Verdict::Unknown => 1,
            Verdict::Ours | Verdict::Empty => 2,
        });
        worst.unwrap_or(Verdict::Empty)
    }

    fn judge_one(&self, member: &str, own: &str, is_marked: bool) -> Verdict {
        let instance = Self::instance_of(member);
        if let Some(stated) = member
            .strip_suffix(MARKED)
            .or(member.strip_suffix(UNMARKED))
        {
            return if stated == self.client_id(instance) {
                Verdict::Ours
            } else {
                Verdict::Rival(instance.to_owned())
            };
        }
        // A member that states no mark says at most where it has started. Its sessions show where it works now.
        let session = instance.get(..APPLICATION_NAME_BYTES).unwrap_or(instance);
        // The caller's own sessions prove nothing, because another installation may use the same instance id.
        let is_connected = instance != own && self.sessions.iter().any(|it| it == session);
        let (is_ours, is_rival) = match parse(member) {
            // An earlier release. A copy meets one when an upgrade is rehearsed.
            None => (is_connected, is_marked),
            // `pg_upgrade` changes the name while the members keep running.
            Some((_, name, _)) if name != self.name => (is_connected && !is_marked, true),
            // Another start time means a restart, a failover or a disk snapshot. Only the mark distinguishes them.
            Some((_, _, started)) => (is_connected || started == self.started, is_marked),
        };
        if is_ours {
            Verdict::Ours
        } else if is_rival {
            Verdict::Rival(instance.to_owned())
        } else {
            Verdict::Unknown
        }
    }
}

/// The instance, the location's name and the server's start time.
fn parse(client_id: &str) -> Option<(&str, &str, &str)> {
    let (instance, location) = client_id.rsplit_once(SEPARATOR)?;
    let (name, started) = location.split_once('.')?;
    let is_hash = name.len() == NAME_DIGITS && name.bytes().all(|it| it.is_ascii_hexdigit());
    is_hash.then_some((instance, name, started))
}

#[cfg(test)]
mod tests {
    use super::{
        Place,
        Verdict::{self, Empty, Ours, Unknown},
    };

    fn location() -> Place {
        Place {
            name: "aaaaaaaaaaaaaaaa".to_owned(),
            started: "1".to_owned(),
            sessions: vec!["own".to_owned(), "peer".to_owned(), "x".repeat(63)],
        }
    }

    fn rival(instance: &str) -> Verdict {
        Verdict::Rival(instance.to_owned())
    }

    #[test]
    fn member_is_judged_by_location_session_and_mark() {
        let long = "x".repeat(70);
        for (member, unmarked, marked) in [
            ("far.at.aaaaaaaaaaaaaaaa.1.unmarked", Ours, Ours),
            ("far.at.aaaaaaaaaaaaaaaa.1.marked", Ours, Ours),
            (
                "peer.at.aaaaaaaaaaaaaaaa.2.unmarked",
                rival("peer"),
                rival("peer"),
            ),
            (
                "peer.at.bbbbbbbbbbbbbbbb.1.marked",
                rival("peer"),
                rival("peer"),
            ),
            ("peer", Ours, Ours),
            (long.as_str(), Ours, Ours),
            ("far", Unknown, rival("far")),
            ("own", Unknown, rival("own")),
            ("peer.at.bbbbbbbbbbbbbbbb.1", Ours, rival("peer")),
            ("far.at.bbbbbbbbbbbbbbbb.1", rival("far"), rival("far")),
            ("own.at.bbbbbbbbbbbbbbbb.1", rival("own"), rival("own")),
            ("far.at.aaaaaaaaaaaaaaaa.1", Ours, Ours),
            ("own.at.aaaaaaaaaaaaaaaa.1", Ours, Ours),
            ("peer.at.aaaaaaaaaaaaaaaa.2", Ours, Ours),
            ("far.at.aaaaaaaaaaaaaaaa.2", Unknown, rival("far")),
        ] {
            let verdicts =
                [false, true].map(|it| location().judge(&[member.to_owned()], "own", it));
            assert_eq!(verdicts, [unmarked, marked], "{member}");
        }
    }

    #[test]
    fn group_gets_the_verdict_of_its_worst_member() {
        let mut members = Vec::new();
        assert_eq!(location().judge(&members, "", false), Empty);
        for (member, verdict) in [
            ("peer", Ours),
            ("far", Unknown),
            ("own", Unknown),
            ("far.at.bbbbbbbbbbbbbbbb.1", rival("far")),
            ("stranger", rival("far")),
        ] {
            members.push(member.to_owned());
            assert_eq!(location().judge(&members, "", false), verdict, "{member}");
        }
    }

    #[test]
    fn instance_id_may_contain_the_separator() {
        for instance in ["order-1", "shop.at.cafe.1", "shop.at.sixteen-letters-.1"] {
            assert_eq!(Place::instance_of(instance), instance);
            assert_eq!(
                Place::instance_of(&location().client_id(instance)),
                instance
            );
        }
    }
}
