//! The inventory service.

use crate::bug::{Bug, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a cancel restocks returned units again",
        file: "services/inventory/src/store/reservations/after_sale/mod.rs",
        before: "quantity = quantity - units, ",
        after: "",
        test: Unit("tests::return_stock::cancel_returns_only_what_returns_have_left"),
    },
    Bug {
        name: "broken goods of a return count as stock",
        file: "services/inventory/src/store/reservations/after_sale/mod.rs",
        before: "ELSE 0 END",
        after: "ELSE units END",
        test: Unit("tests::return_stock::cancel_returns_only_what_returns_have_left"),
    },
    Bug {
        name: "the undo of a commit returns stock that was not sold",
        file: "services/inventory/src/domain/reservation.rs",
        before: "unwrap_or(ReturnAction::Nothing)",
        after: "unwrap_or(ReturnAction::Return)",
        test: Unit("tests::return_stock::undo_of_a_commit_returns_only_what_was_sold"),
    },
    Bug {
        name: "one unit more than the last ones is given away",
        file: "services/inventory/src/domain/basket.rs",
        before: "(available < requested).then(",
        after: "(available + 1 < requested).then(",
        test: Unit("domain::basket::tests::last_units_go_to_the_first_baskets_that_fit"),
    },
    Bug {
        name: "stock is counted without a lock",
        file: "services/inventory/src/store/reservations/reserve.rs",
        before: "s.shard = w.shard\n          ORDER BY s.shard, s.sku FOR UPDATE OF s",
        after: "s.shard = w.shard",
        test: Unit("tests::reserve_stock::stock_removed_during_the_lock_wait_is_missing"),
    },
    Bug {
        name: "stock is taken without the condition",
        file: "services/inventory/src/store/reservations/reserve.rs",
        before: "AND on_hand - reserved >= wanted.quantity",
        after: "",
        test: Unit("tests::reserve_stock::stock_removed_during_the_lock_wait_is_missing"),
    },
    Bug {
        name: "a refused basket keeps the lines that had stock",
        file: "services/inventory/src/store/reservations/reserve.rs",
        before: "if taken.is_empty() {",
        after: "if taken.len() < 1000 {",
        test: Unit(
            "tests::reserve_stock::missing_stock_refuses_the_basket_and_lists_all_missing_lines",
        ),
    },
    Bug {
        name: "stock of other shards is not gathered",
        file: "services/inventory/src/app/reserve_stock.rs",
        before: "if shards::is_any_sharded(",
        after: "if false && shards::is_any_sharded(",
        test: Unit("tests::hot_sku::reservation_larger_than_any_shard_gathers_stock"),
    },
    Bug {
        name: "reservations expire in any state",
        file: "services/inventory/src/store/reservations.rs",
        before: "WHERE state = 'PENDING' AND expires_at <= now()",
        after: "WHERE expires_at <= now()",
        test: Unit("tests::expire_reservations::only_timed_out_reservations_expire"),
    },
    Bug {
        name: "an undo before its command leaves no tombstone",
        file: "services/inventory/src/app/release_reservation.rs",
        before: "reservations::insert_tombstones(tx.conn(), &tombstones).await?;",
        after: "",
        test: Unit("tests::release_reservation::undo_before_command_rejects_the_late_command"),
    },
];
