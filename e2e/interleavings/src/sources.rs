//! The production code that is checked, beside `tercet-saga`.
//!
//! Most of these decisions are private to their crates, so their files are compiled here a second time. They import
//! from `crate::domain`, `crate::gateway` and `crate::store`, and the modules below have what they
//! need there. The calls of payment's worker are in `app::attempt`, because they are visible only inside of
//! `crate::app`.

#![allow(
    dead_code,
    unused_imports,
    unused_macros,
    clippy::all,
    clippy::pedantic,
    reason = "these files are used and linted in their own crates"
)]

#[path = "../../../libs/command-guard/src/admission.rs"]
pub(crate) mod admission;
#[path = "../../../libs/sdk/src/participant/rules.rs"]
pub(crate) mod attempt_rules;
#[path = "../../../services/inventory/src/domain/mod.rs"]
pub(crate) mod inventory;
#[path = "../../../services/payment/src/gateway/notes.rs"]
mod notes;
#[path = "../../../services/payment/src/domain/mod.rs"]
mod payment;
#[path = "../../../services/payment/src/gateway/port.rs"]
mod port;
#[path = "../../../services/payment/src/store/payments/row.rs"]
mod row;

pub(crate) mod domain {
    pub(crate) use super::payment::*;
}

/// The order service's domain, and its sagas with their table of commands.
pub(crate) mod order_service {
    include!(concat!(env!("OUT_DIR"), "/modules.rs"));
}

pub(crate) mod gateway {
    pub(crate) use super::{notes::with_notes, port::*};
}

pub(crate) mod store {
    pub(crate) mod payments {
        pub(crate) use crate::sources::row::Record;
    }

    #[derive(Debug, thiserror::Error)]
    #[error("no row is read here")]
    pub(crate) enum StoreError {
        Database(#[from] sqlx::Error),
        Corrupt { table: &'static str, reason: String },
    }
}
