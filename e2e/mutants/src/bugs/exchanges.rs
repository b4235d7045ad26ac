//! The money of exchanges and returns, also after a restore.

use crate::bug::{Bug, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "the return of a part of a replacement goes unnoticed",
        file: "services/order/model/src/domain/exchange.rs",
        before: "Some(_) => return None,",
        after: "Some(_) => {}",
        test: Unit(
            "domain::exchange::tests::part_of_a_replacement_has_no_amount_until_the_shop_states_it",
        ),
    },
    Bug {
        name: "a failed replacement is valued by its list price",
        file: "services/order/model/src/domain/exchange.rs",
        before: "None => failed_minor += minor,",
        after: "None => failed_minor += self.replacements.get(id).map_or(*minor, |it| it.price_minor),",
        test: Unit("domain::exchange::tests::what_was_paid_for_the_failed_goods_is_due"),
    },
    Bug {
        name: "a deduction without a link counts as a fee",
        file: "services/order/model/src/domain/exchange.rs",
        before: "_ => found.unknown.push(taken),",
        after: "_ => found.fees_minor += taken.deducted_minor,",
        test: Unit("domain::exchange::tests::return_without_a_link_gives_only_certain_amounts"),
    },
    Bug {
        name: "one refund settles two returns",
        file: "services/order/model/src/domain/exchange.rs",
        before: "if link.is_rest_refunded {",
        after: "if false {",
        test: Unit(
            "domain::exchange::tests::refund_for_another_return_does_not_settle_an_exchange",
        ),
    },
    Bug {
        name: "a lost refund of a return is published as withdrawn",
        file: "services/payment/src/domain/disputes/check.rs",
        before: "if lost_id.is_some_and(is_return_id) {",
        after: "if lost_id.is_some_and(is_return_id) && !is_lost {",
        test: Unit(
            "domain::after_sale::entitlement::tests::lost_refund_of_a_return_is_not_published_as_withdrawn",
        ),
    },
    Bug {
        name: "a late event undoes a restored credit",
        file: "tools/recover/src/plan/order.rs",
        before: "is_ahead || may_get_outdated_event",
        after: "is_ahead && !may_get_outdated_event",
        test: Unit("plan::tests::order_skips_the_events_from_before_a_restored_credit"),
    },
];
