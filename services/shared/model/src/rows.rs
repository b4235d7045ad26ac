//! Declares rows, and reads them for one id or for all.

use serde::de::DeserializeOwned;
use sqlx::{FromRow, PgConnection, Row as _, postgres::PgRow, types::Json};
use uuid::Uuid;

/// Declares a row. Each field is the column of its name; `= function` reads it in another way.
#[macro_export]
macro_rules! row {
    (
        $(#[$attribute:meta])*
        $vis:vis struct $row:ident {
            $(
                $(#[$field_attribute:meta])*
                $field_vis:vis $field:ident: $field_type:ty $(= $read:path)?,
            )*
        }
    ) => {
        $(#[$attribute])*
        $vis struct $row {
            $(
                $(#[$field_attribute])*
                $field_vis $field: $field_type,
            )*
        }

        impl sqlx::FromRow<'_, sqlx::postgres::PgRow> for $row {
            fn from_row(row: &sqlx::postgres::PgRow) -> sqlx::Result<Self> {
                Ok(Self {
                    $($field: $crate::row!(@read row, $field $(, $read)?),)*
                })
            }
        }
    };
    (@read $row:ident, $field:ident) => { sqlx::Row::try_get($row, stringify!($field))? };
    (@read $row:ident, $field:ident, $read:path) => { $read($row, stringify!($field))? };
}

/// A kind of row.
pub trait Stored: for<'r> FromRow<'r, PgRow> + Send + Unpin {
    /// `$1` is the id whose rows are read; null reads all rows.
    const SELECT: &'static str;
}

/// Every row.
pub async fn all<T: Stored>(connection: &mut PgConnection) -> sqlx::Result<Vec<T>> {
    read(connection, None).await
}

/// The rows of one id. The documentation of each row names that id.
pub async fn of<T: Stored>(connection: &mut PgConnection, id: Uuid) -> sqlx::Result<Vec<T>> {
    read(connection, Some(id)).await
}

async fn read<T: Stored>(connection: &mut PgConnection, id: Option<Uuid>) -> sqlx::Result<Vec<T>> {
    sqlx::query_as(T::SELECT)
        .bind(id)
        .fetch_all(connection)
        .await
}

/// Reads a JSON column.
pub fn json<T: DeserializeOwned>(row: &PgRow, column: &str) -> sqlx::Result<T> {
    let Json(value) = row.try_get(column)?;
    Ok(value)
}

/// Reads a JSON column that may be null.
pub fn optional_json<T: DeserializeOwned>(row: &PgRow, column: &str) -> sqlx::Result<Option<T>> {
    let value: Option<Json<T>> = row.try_get(column)?;
    Ok(value.map(|Json(value)| value))
}
