//! The SDK.

use crate::bug::{Bug, It, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a refused credential uses up a saga's attempts",
        file: "libs/sdk/src/protocol/client.rs",
        before: "|| is_credential_refused(status) {",
        after: "|| (is_credential_refused(status) && false) {",
        test: Unit("protocol::client::tests::refused_credential_is_an_outage"),
    },
    Bug {
        name: "an undo runs although its step was refused",
        file: "libs/sdk/src/participant/rules.rs",
        before: "Forward::Open | Forward::Refused => Next::NothingToUndo,",
        after: "Forward::Open => Next::NothingToUndo, Forward::Refused => Next::RunHandler,",
        test: It("commands::undo_runs_once_and_only_after_a_command_that_took_effect"),
    },
];
