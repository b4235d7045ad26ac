//! The rules for calls to a third party. They are in two crates, and the exhaustive check is the test of all.

use crate::bug::{Bug, Test::Interleavings};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "an attempt with an unknown result is not undone",
        file: "libs/sdk/src/participant/rules.rs",
        before: "Forward::Open if self.attempts > 0 =>",
        after: "Forward::Open if self.attempts > 1 =>",
        test: Interleavings,
    },
    Bug {
        name: "an undo runs beside a running attempt",
        file: "libs/sdk/src/participant/rules.rs",
        before: "if self.is_undo_decided || self.is_running {",
        after: "if self.is_undo_decided {",
        test: Interleavings,
    },
    Bug {
        name: "a refusal after an unknown result is final",
        file: "libs/sdk/src/participant/rules.rs",
        before: "attempt == 1 ||",
        after: "attempt >= 1 ||",
        test: Interleavings,
    },
    Bug {
        name: "an attempt begins after its undo",
        file: "libs/sdk/src/participant/rules.rs",
        before: "Forward::Open && !self.is_undone &&",
        after: "Forward::Open &&",
        test: Interleavings,
    },
    Bug {
        name: "two attempts of a command run concurrently",
        file: "libs/sdk/src/participant/rules.rs",
        before: "!self.is_undone && !self.is_running {",
        after: "!self.is_undone {",
        test: Interleavings,
    },
    Bug {
        name: "a refused step that may have taken effect is not undone",
        file: "libs/saga/src/apply.rs",
        before: "if reply.may_have_taken_effect() &&",
        after: "if false && reply.may_have_taken_effect() &&",
        test: Interleavings,
    },
    Bug {
        name: "a retry replaces a command that may still take effect",
        file: "libs/saga/src/operator.rs",
        before: "can_skip(saga) && !is_from_engine",
        after: "can_skip(saga) && (!is_from_engine || true)",
        test: Interleavings,
    },
    Bug {
        name: "a retry only fetches the stored refusal",
        file: "libs/saga/src/operator.rs",
        before: "has_sdk_rules() && self.was_refused() {",
        after: "has_sdk_rules() && self.was_refused() && false {",
        test: Interleavings,
    },
];
