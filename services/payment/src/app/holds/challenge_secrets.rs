//! What a customer's browser needs for an open challenge. It must not be stored, so it comes from the processor.
//!
//! A client may ask as often as it likes, and Stripe limits an account's reads. The answer does not change while the
//! challenge is open, so each instance reads it once, and has it in memory until the deadline.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use tercet_service_kit::clock::{Clock as _, SystemClock};
use time::OffsetDateTime;
use tokio::sync::OnceCell;

use crate::{
    domain::PaymentId,
    gateway::{Failure, Gateway, HoldCall, HoldState, IntentId},
};

/// With the challenge's deadline.
type Entry = (OffsetDateTime, Arc<OnceCell<HoldState>>);

/// Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct ChallengeSecrets(Arc<Mutex<HashMap<PaymentId, Entry>>>);

impl ChallengeSecrets {
    /// Concurrent calls share one read. A failed one is not remembered.
    pub(crate) async fn read(
        &self,
        gateway: &impl Gateway,
        id: PaymentId,
        intent: &IntentId,
        until: OffsetDateTime,
    ) -> Result<HoldState, Failure> {
        let cell = self.cell(id, until);
        let state = cell.get_or_try_init(|| gateway.call_hold(intent, id, HoldCall::Retrieve));
        state.await.cloned()
    }

    fn cell(&self, id: PaymentId, until: OffsetDateTime) -> Arc<OnceCell<HoldState>> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if !entries.contains_key(&id) {
            let now = SystemClock.now();
            entries.retain(|_, (until, _)| *until > now);
        }
        let (_, cell) = entries.entry(id).or_insert((until, Arc::default()));
        Arc::clone(cell)
    }
}
