//! Who does something and why, and its row in the audit log.

use percent_encoding::percent_decode;
use sqlx::PgConnection;
use tercet_contracts::{ACTOR, ERRORS, REASON, access::OPERATOR};
use tercet_grpc_status::{FieldViolations, Reason};
use tercet_service_kit::access::{self, Caller};
use tonic::{Status, metadata::MetadataMap};

const INVALID_REQUEST: Reason = Reason::new("INVALID_REQUEST");

pub(crate) const CHARS_MAX: usize = 500;

/// Who does something, and why. If authentication is on, the actor is the name in the credential.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OperatorAction {
    /// Empty if the call named nobody.
    pub actor: String,
    /// Empty if the call gave none.
    pub reason: String,
}

impl OperatorAction {
    /// From a request's fields `actor` and `reason`, which are required.
    pub fn parse(violations: &mut FieldViolations, actor: &str, reason: &str) -> Self {
        let mut required = |field, text: &str| {
            violations.check(!text.trim().is_empty(), field, "must not be empty");
            check_text(violations, field, text, CHARS_MAX)
        };
        Self {
            actor: required("actor", &access::actor(actor)),
            reason: required("reason", reason),
        }
    }

    /// From the metadata of a request without these fields. `None` if it is not an operator's call: the
    /// credential lacks that role, or there is neither a credential nor this metadata.
    pub fn from_metadata(metadata: &MetadataMap) -> Result<Option<Self>, Status> {
        let mut violations = FieldViolations::default();
        let [actor, reason] = [ACTOR, REASON].map(|key| {
            let text = percent_decode(metadata.get(key)?.as_encoded_bytes()).decode_utf8();
            let text = violations.take(key, text.map_err(|_| "must be percent-encoded UTF-8"))?;
            Some(check_text(&mut violations, key, &text, CHARS_MAX))
        });
        violations.into_result().map_err(invalid)?;
        let is_named = actor.is_some() || reason.is_some();
        let is_operator = Caller::current().map_or(is_named, |caller| caller.has_any(&[OPERATOR]));
        Ok(is_operator.then(|| Self {
            actor: access::actor(&actor.unwrap_or_default()),
            reason: reason.unwrap_or_default(),
        }))
    }

    /// Inserts a row into `audit_entries`, in the transaction of the change. For actions that have no table of
    /// their own.
    pub async fn record(
        &self,
        conn: &mut PgConnection,
        action: &str,
        target: &str,
        detail: &str,
    ) -> sqlx::Result<()> {
        self.record_all(conn, vec![(action, target, detail.to_owned())])
            .await
    }

    /// [`Self::record`] for many changes, each with its action, target and detail.
    pub async fn record_all(
        &self,
        conn: &mut PgConnection,
        entries: Vec<(&str, &str, String)>,
    ) -> sqlx::Result<()> {
        let (actions, targets, details): (Vec<_>, Vec<_>, Vec<String>) =
            entries.into_iter().collect();
        // A database in another encoding, such as WIN1252, has no arrow, and refuses a text parameter with one.
        let plain: Vec<String> = details.iter().map(|it| it.replace('→', "->")).collect();
        let details: Vec<Vec<u8>> = details.into_iter().map(String::into_bytes).collect();
        sqlx::query(
            "INSERT INTO audit_entries (actor, reason, action, target, detail)
             SELECT $1, $2, action, target,
                    CASE getdatabaseencoding() WHEN 'UTF8' THEN convert_from(detail, 'UTF8') ELSE plain END
               FROM unnest($3::text[], $4::text[], $5::bytea[], $6::text[]) AS it (action, target, detail, plain)",
        )
        .bind(&self.actor)
        .bind(&self.reason)
        .bind(actions)
        .bind(targets)
        .bind(details).bind(plain)
        .execute(conn)
        .await?;
        Ok(())
    }
}

/// Returns `text`. PostgreSQL rejects NUL, and other control characters make logs unreadable.
pub(crate) fn check_text(
    violations: &mut FieldViolations,
    field: &str,
    text: &str,
    chars_max: usize,
) -> String {
    if text.chars().count() > chars_max {
        violations.add(field, format!("must have at most {chars_max} characters"));
    } else if text.contains(char::is_control) {
        violations.add(field, "must not contain control characters");
    }
    text.to_owned()
}

pub(crate) fn invalid(violations: FieldViolations) -> Status {
    violations.into_problem(ERRORS, INVALID_REQUEST).into()
}
