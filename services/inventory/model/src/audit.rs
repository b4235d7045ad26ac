//! What the audit reads of reservations, beside their [rows](crate::rows).

use tercet_model::audit::Aggregates;

pub const AGGREGATES: Aggregates = Aggregates::new(
    "SELECT id, updated_at FROM reservations",
    "SELECT id FROM reservations WHERE state = 'PENDING'",
);
