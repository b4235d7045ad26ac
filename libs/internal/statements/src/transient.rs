//! Which errors of a statement are worth a retry.

/// Whether the same work may succeed later. Everything is transient except errors in the data (class 22),
/// constraint violations (class 23), and errors of the client itself.
pub fn is_transient(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Database(database) => !matches!(
            database.code().as_deref().and_then(|code| code.get(..2)),
            Some("22" | "23")
        ),
        sqlx::Error::RowNotFound
        | sqlx::Error::TypeNotFound { .. }
        | sqlx::Error::ColumnNotFound(_)
        | sqlx::Error::ColumnDecode { .. }
        | sqlx::Error::Decode(_)
        | sqlx::Error::Encode(_)
        | sqlx::Error::Configuration(_) => false,
        _ => true,
    }
}
