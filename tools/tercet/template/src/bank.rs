//! A stand-in for another company's API: replace it with your HTTP client. It is in memory, and no transaction of ours
//! can take back what it does.
//!
//! The fault test makes each `fault_point` fail, as a lost request or a lost response would. Otherwise it does nothing.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use tercet_sdk::{Result, Uuid, fault_point};

struct Charge {
    id: Uuid,
    booking: Uuid,
    cents: i64,
}

/// The bank's charges, by their idempotency keys.
static CHARGES: Mutex<BTreeMap<String, Charge>> = Mutex::new(BTreeMap::new());

fn charges() -> MutexGuard<'static, BTreeMap<String, Charge>> {
    CHARGES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Charges the customer, and returns the charge's id. A repeated key returns the first charge, also after its refund.
#[allow(clippy::unused_async, reason = "a real call is async")]
pub async fn charge(key: &str, booking: Uuid, cents: i64) -> Result<Uuid> {
    fault_point("before the charge")?;
    let id = Uuid::now_v7();
    let new = Charge { id, booking, cents };
    let id = charges().entry(key.to_owned()).or_insert(new).id;
    fault_point("after the charge")?;
    Ok(id)
}

#[allow(clippy::unused_async, reason = "a real call is async")]
pub async fn refund(id: Uuid) -> Result {
    fault_point("before the refund")?;
    let mut charges = charges();
    let charge = charges.values_mut().find(|charge| charge.id == id);
    charge.ok_or("no such charge")?.cents = 0;
    drop(charges);
    fault_point("after the refund")?;
    Ok(())
}

/// Returns the cents that the customer has paid for a booking, less refunds.
pub fn paid(booking: Uuid) -> i64 {
    let charges = charges();
    let own = charges.values().filter(|charge| charge.booking == booking);
    own.map(|charge| charge.cents).sum()
}
