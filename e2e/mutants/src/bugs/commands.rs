//! The commands that change databases directly.

use crate::bug::{Bug, Unit};

const DETACH: &str = "tools/recover/src/detach/decide.rs";

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a default owner's URL is used beside the service's own",
        file: "tools/client/src/target.rs",
        before: "role.other().read(it, variables)",
        after: "role.read(it, variables)",
        test: Unit("target::tests::default_is_not_used_beside_another_address"),
    },
    Bug {
        name: "a script gives up while a recovery is pending",
        file: "tools/client/src/remote/errors.rs",
        before: "|| !WAIT_FOR_RECOVERY",
        after: "|| WAIT_FOR_RECOVERY",
        test: Unit(
            "remote::errors::tests::pending_recovery_is_retried_unless_the_caller_can_override",
        ),
    },
    Bug {
        name: "a shop that has sold under its mark is detached",
        file: DETACH,
        before: "if found.has_sold_under_mark {",
        after: "if false {",
        test: Unit("detach::decide::tests::only_an_unused_copy_under_a_new_prefix_is_emptied"),
    },
    Bug {
        name: "the undo of a detach takes later orders unasked",
        file: DETACH,
        before: "aggregates > 0 &&",
        after: "aggregates > 1 &&",
        test: Unit("detach::decide::tests::undo_takes_later_sales_only_on_request"),
    },
];
