//! A request to place an order, as it waits for its transaction.

use std::collections::BTreeSet;

use tercet_idempotency::Claim;
use tracing::Span;

use super::Asker;
use crate::domain::{Draft, Sku};

pub(super) struct Request {
    pub(super) claim: Claim,
    pub(super) draft: Draft,
    pub(super) asker: Asker,
    /// The caller's span: the saga and the event continue its trace.
    pub(super) span: Span,
}

impl Request {
    pub(super) fn skus(&self) -> BTreeSet<Sku> {
        self.draft.skus()
    }
}

impl AsRef<Claim> for Request {
    fn as_ref(&self) -> &Claim {
        &self.claim
    }
}
