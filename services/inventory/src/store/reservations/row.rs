//! Parses reservations and their missing lines from rows.

use sqlx::{Row as _, postgres::PgRow, types::Json};
use uuid::Uuid;

use crate::{
    domain::{Line, MissingLine, Quantity, Reservation, Sku, State},
    store::error::StoreError,
};

#[derive(serde::Serialize, serde::Deserialize)]
pub(super) struct MissingRow {
    sku: String,
    requested: i64,
    available: i64,
}

/// The value of the column `missing_lines`.
pub(super) fn missing_column(lines: &[MissingLine]) -> Option<Json<Vec<MissingRow>>> {
    let row = |line: &MissingLine| MissingRow {
        sku: line.sku.to_string(),
        requested: line.requested,
        available: line.available,
    };
    let rows: Vec<MissingRow> = lines.iter().map(row).collect();
    (!rows.is_empty()).then_some(Json(rows))
}

pub(super) fn missing(rows: Option<Json<Vec<MissingRow>>>) -> Result<Vec<MissingLine>, StoreError> {
    let Json(rows) = rows.unwrap_or_default();
    rows.into_iter()
        .map(|row| {
            Ok(MissingLine {
                sku: sku(&row.sku)?,
                requested: row.requested,
                available: row.available,
            })
        })
        .collect()
}

pub(super) fn reservation(row: &PgRow) -> Result<Reservation, StoreError> {
    let state: String = row.try_get("state")?;
    let skus: Vec<String> = row.try_get("skus")?;
    let quantities: Vec<i64> = row.try_get("quantities")?;
    let lines = skus.iter().zip(quantities).map(|(text, quantity)| {
        Ok(Line {
            sku: sku(text)?,
            quantity: Quantity::parse(quantity).map_err(|error| corrupt(&error))?,
        })
    });
    Ok(Reservation {
        id: row.try_get::<Uuid, _>("id")?.into(),
        order_id: row.try_get::<Uuid, _>("order_id")?.into(),
        state: State::parse(&state).map_err(|error| corrupt(&error))?,
        lines: lines.collect::<Result<_, StoreError>>()?,
        expires_at: row.try_get("expires_at")?,
        created_at: row.try_get("created_at")?,
        updated_at: row.try_get("updated_at")?,
        version: row.try_get("version")?,
    })
}

pub(super) fn sku(text: &str) -> Result<Sku, StoreError> {
    Sku::parse(text).map_err(|error| corrupt(&error))
}

fn corrupt(error: &impl ToString) -> StoreError {
    StoreError::Corrupt {
        table: "reservations",
        reason: error.to_string(),
    }
}
