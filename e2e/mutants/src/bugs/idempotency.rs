//! Idempotency keys.

use crate::bug::{Bug, It, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a key returns the response to another request",
        file: "libs/idempotency/src/claim.rs",
        before: r#"if row.try_get::<&[u8], _>("request_hash")? != claim.fingerprint.as_bytes() {"#,
        after: "if false {",
        test: It("claim::key_is_scoped_by_tenant_and_method_and_bound_to_its_request"),
    },
    Bug {
        name: "a key is claimed again before it expires",
        file: "libs/idempotency/src/claim.rs",
        before: "WHERE k.expires_at < now()",
        after: "WHERE true",
        test: It("claim::repeated_call_gets_the_stored_response"),
    },
    Bug {
        name: "keys are purged a day before they expire",
        file: "libs/idempotency/src/purge.rs",
        before: "WHERE expires_at < now()",
        after: "WHERE expires_at < now() + interval '1 day'",
        test: It("claim::purge_deletes_only_expired_keys"),
    },
    Bug {
        name: "a concurrent call gets the response to another request",
        file: "libs/idempotency/src/single_flight.rs",
        before: "(entry.call.fingerprint == claim.fingerprint).then(",
        after: "true.then(",
        test: Unit("single_flight::tests::other_request_with_the_same_key_is_a_mismatch"),
    },
];
