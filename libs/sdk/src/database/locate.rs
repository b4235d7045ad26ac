//! Finds the schema of a service's sagas.
//!
//! Services that are separated by their paths must not share sagas, so the schema's name follows from the path. But a
//! path can change. On an empty schema the service would forget its open sagas, and run finished requests again.

use super::{Attempt, SCHEMA, Session, quoted};

/// The schemas with the history of the service `$1`, all schemas, and a later one in the path with the former layout.
const SCHEMAS: &str = "SELECT
    ARRAY(SELECT nspname::text FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace
           WHERE relname = ('_migrations_' || $1)::name AND starts_with(nspname, $2) ORDER BY 1),
    ARRAY(SELECT nspname::text FROM pg_namespace),
    (SELECT nspname::text FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
      WHERE c.oid = to_regclass('waiting_commands') AND to_regclass('command_guards') IS NOT NULL
        AND NOT starts_with(nspname, $2) AND nspname <> current_schema())";

pub(super) struct Location {
    pub(super) schema: String,
    /// Where the service may have its sagas instead.
    earlier: Option<String>,
}

pub(super) async fn schema(session: &mut Session, service: &str) -> Attempt<Location> {
    let (own, all, former): (Vec<String>, Vec<String>, Option<String>) =
        session.db.read(SCHEMAS, &[service, SCHEMA]).await?;
    let (path, named) = (&session.path, session.named_schema.as_ref());
    let first = path
        .iter()
        .find(|it| !it.starts_with("pg_") && !is_placeholder(it));
    let derived = beside(first.map_or("public", String::as_str));
    let found = named
        .filter(|it| own.contains(it))
        .or(own.iter().find(|it| is_placeholder(it)));
    let schema = found.or(named).unwrap_or(&derived).clone();

    // An administrator who has created the schema and named it asks for exactly that.
    let is_certain = own.contains(&schema) || named.is_some_and(|it| all.contains(it));
    // That of another tenant stands beside a schema that was created for it, and which is not in this path.
    let is_of_another_path = |it: &String| {
        all.iter()
            .any(|other| other != "public" && !path.contains(other) && beside(other) == *it)
    };
    if !is_certain && !own.is_empty() {
        tracing::warn!(schema, others = ?own, "this service is new in its schema, and has run in others");
    }
    let earlier = own
        .into_iter()
        .find(|it| !is_of_another_path(it))
        .or(former);
    Ok(Location {
        schema,
        earlier: earlier.filter(|_| !is_certain),
    })
}

impl Location {
    pub(super) fn refuse_second_beginning(&self, session: &Session) -> Attempt {
        let Some(earlier) = &self.earlier else {
            return Ok(());
        };
        let place = if earlier.starts_with(SCHEMA) {
            "end"
        } else {
            "begin"
        };
        let (earlier, new) = (quoted(earlier), quoted(&self.schema));
        Err(session.db.unusable(format!(
            "the schema {earlier} may have this service's sagas, but the search_path leads to {new}; to continue them, \
             {place} the path with {earlier}; for a separate installation, end it with {new} and run CREATE SCHEMA {new}"
        )))
    }
}

/// With PostgreSQL's limit for a name.
fn beside(schema: &str) -> String {
    let mut name = if schema == "public" {
        SCHEMA.to_owned()
    } else {
        format!("{SCHEMA}_{schema}")
    };
    name.truncate(name.floor_char_boundary(63));
    name
}

/// Supabase's path begins with `"\$user"`, which names no schema. Version 0.1.10 has derived its own from it.
fn is_placeholder(name: &str) -> bool {
    name.ends_with(r"\$user")
}
