//! Which permissions the API key lacks, as the answers show it, and when each must be probed.
//!
//! Stripe limits the reads of an account per month, so a probe is sent only where the real calls show nothing.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use reqwest::StatusCode;
use secrecy::{ExposeSecret as _, SecretString};
use tercet_payment_model::Permission;

/// A permission can be taken away while no call needs it.
const GRANTED_FOR: Duration = Duration::from_hours(1);
/// The longest wait between two probes of a missing permission.
const MISSING_FOR_MAX: Duration = Duration::from_mins(5);

/// Clones share their state.
#[derive(Debug, Clone)]
pub(super) struct Permissions(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    key: Arc<SecretString>,
    known: BTreeMap<Permission, Known>,
}

#[derive(Debug)]
struct Known {
    checked_at: Instant,
    missing: Option<Missing>,
}

#[derive(Debug)]
struct Missing {
    since: Instant,
    /// What the processor's message asks for: `rak_event_read`.
    codes: Vec<String>,
}

impl Permissions {
    pub(super) fn new(key: Arc<SecretString>) -> Self {
        let known = BTreeMap::new();
        Self(Arc::new(Mutex::new(State { key, known })))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records what the answer to `call` shows: `GET /v1/events`.
    pub(super) fn record(&self, call: &str, status: StatusCode, body: &[u8], now: Instant) {
        let (method, path) = call.split_once(" /v1/").unwrap_or_default();
        let Some(permission) = Permission::of_path(path) else {
            return;
        };
        let needs_write = matches!(
            permission,
            Permission::WriteIntents | Permission::WriteRefunds
        );
        let mut state = self.lock();
        let missing = match status.as_u16() {
            403 => {
                // The 403 of a proxy says nothing about the key.
                let Some(error) = super::errors::parse_error(body) else {
                    return;
                };
                let before = state.known.get(&permission);
                let before = before.and_then(|known| known.missing.as_ref());
                Some(Missing {
                    since: before.map_or(now, |missing| missing.since),
                    codes: error.permission_codes(),
                })
            }
            200 | 400 | 402 | 404 if method == "POST" || !needs_write => None,
            _ => return,
        };
        let known = Known {
            checked_at: now,
            missing,
        };
        state.known.insert(permission, known);
    }

    /// The permissions to probe now. All that is known is dropped if `key` is a new one.
    pub(super) fn take_due(&self, key: Arc<SecretString>, now: Instant) -> Vec<Permission> {
        let mut state = self.lock();
        let is_restricted = key.expose_secret().starts_with("rk_");
        if !Arc::ptr_eq(&state.key, &key) {
            let known = BTreeMap::new();
            *state = State { key, known };
        }
        let is_due = |permission: &Permission| {
            let Some(known) = state.known.get_mut(permission) else {
                return is_restricted;
            };
            let wait = match &known.missing {
                // Often at first, when an operator is likely to be setting the key up.
                Some(missing) => (now.duration_since(missing.since) / 10).min(MISSING_FOR_MAX),
                None if is_restricted => GRANTED_FOR,
                None => return false,
            };
            let is_due = now.duration_since(known.checked_at) >= wait;
            if is_due {
                // A probe without a clear answer counts, too.
                known.checked_at = now;
            }
            is_due
        };
        Permission::ALL.into_iter().filter(is_due).collect()
    }

    /// Each missing permission, as an operator reads it.
    pub(super) fn missing(&self) -> Vec<String> {
        let describe = |(permission, known): (&Permission, &Known)| {
            Some(match known.missing.as_ref()?.codes.as_slice() {
                [] => format!("\"{permission}\""),
                codes => format!("\"{permission}\" ({})", codes.join(", ")),
            })
        };
        self.lock().known.iter().filter_map(describe).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORBIDDEN: &[u8] =
        br#"{"error":{"type":"invalid_request_error","message":"Key rk_test_1 needs 'rak_event_read'."}}"#;

    fn key(text: &str) -> Arc<SecretString> {
        Arc::new(text.into())
    }

    #[test]
    fn only_a_call_that_needs_the_permission_shows_it_granted() {
        let now = Instant::now();
        let permissions = Permissions::new(key("rk_1"));
        permissions.record("POST /v1/refunds", StatusCode::FORBIDDEN, b"<html>", now);
        assert!(permissions.missing().is_empty());
        permissions.record("POST /v1/refunds", StatusCode::FORBIDDEN, FORBIDDEN, now);
        permissions.record("GET /v1/refunds", StatusCode::OK, b"", now);
        permissions.record("POST /v1/refunds", StatusCode::TOO_MANY_REQUESTS, b"", now);
        permissions.record("POST /v1/refunds", StatusCode::BAD_GATEWAY, b"", now);
        assert_eq!(permissions.missing().len(), 1);
        permissions.record("POST /v1/refunds", StatusCode::BAD_REQUEST, b"", now);
        assert!(permissions.missing().is_empty());
    }

    #[test]
    fn only_a_restricted_key_is_probed_and_a_new_one_again() {
        let now = Instant::now();
        let secret = key("sk_1");
        let permissions = Permissions::new(Arc::clone(&secret));
        assert_eq!(permissions.take_due(secret, now), []);
        permissions.record("GET /v1/events", StatusCode::OK, b"", now);
        assert_eq!(permissions.take_due(key("rk_2"), now), Permission::ALL);
    }

    #[test]
    fn probes_of_a_day_stay_few() {
        let mut now = Instant::now();
        let secret = key("rk_1");
        let permissions = Permissions::new(Arc::clone(&secret));
        let mut disputes = 0;
        let mut events = 0;
        for _ in 0..8_640 {
            let due = permissions.take_due(Arc::clone(&secret), now);
            if due.contains(&Permission::ReadDisputes) {
                permissions.record("GET /v1/disputes", StatusCode::OK, b"", now);
                disputes += 1;
            }
            if due.contains(&Permission::ReadEvents) {
                permissions.record("GET /v1/events", StatusCode::FORBIDDEN, FORBIDDEN, now);
                events += 1;
            }
            now += Duration::from_secs(10);
        }
        assert_eq!(disputes, 24);
        assert!((288..350).contains(&events), "{events}");
        assert_eq!(permissions.missing(), ["\"Events: Read\" (rak_event_read)"]);
    }
}
