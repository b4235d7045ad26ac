use super::*;
use crate::domain::Change;

const TEAPOT: &str = "TEAPOT";
const MUG: &str = "MUG";
const UNKNOWN: Option<i64> = None;

/// One of each of `skus`, of which `back` are cancelled or returned.
fn sent(skus: &[&str], back: &[&str]) -> Replacement {
    let units = |skus: &[&str]| -> Units { skus.iter().map(|&sku| (sku.to_owned(), 1)).collect() };
    let returned = Return {
        lines: units(back),
        ..unlinked(0, 0)
    };
    Replacement::new(&units(skus), 9_900, Some(&sale(&[returned], &[])))
}

fn unlinked(amount_minor: i64, deducted_minor: i64) -> Return {
    Return {
        lines: [(TEAPOT.to_owned(), 1)].into(),
        amount_minor,
        deducted_minor,
        refunded_minor: Some(amount_minor),
        ..Return::default()
    }
}

/// `paid` names each replacement by its position.
fn linked(deducted_minor: i64, paid: &[(u128, i64)]) -> Return {
    let paid = paid.iter().map(|&(id, minor)| (Uuid::from_u128(id), minor));
    let link = Link {
        number: 1,
        paid_minor: paid.collect(),
        ..Link::default()
    };
    Return {
        link: Some(link),
        ..unlinked(0, deducted_minor)
    }
}

fn sale(returns: &[Return], replacements: &[Replacement]) -> AfterSale {
    let ids = (0..).map(Uuid::from_u128);
    AfterSale {
        returns: returns.to_vec(),
        replacements: ids.zip(replacements.iter().copied()).collect(),
        ..AfterSale::default()
    }
}

/// What is due and what counts as withdrawn, after an operator has refunded `withdrawn_minor`.
fn after(sale: &AfterSale, withdrawn_minor: i64) -> (Option<i64>, i64) {
    let sale = AfterSale {
        withdrawn_minor,
        ..sale.clone()
    };
    let due = match sale.failed_exchange() {
        None => Some(0),
        Some(FailedExchange::Due(minor)) => Some(minor),
        Some(FailedExchange::Unknown(_)) => UNKNOWN,
    };
    (due, sale.unaccounted_minor())
}

#[test]
fn what_was_paid_for_the_failed_goods_is_due() {
    let apart = [sent(&[TEAPOT], &[TEAPOT]), sent(&[MUG], &[])];
    for sale in [
        sale(
            &[linked(3_060, &[(0, 3_060)]), linked(1_710, &[(1, 1_710)])],
            &apart,
        ),
        sale(&[linked(4_770, &[(0, 3_060), (1, 1_710)])], &apart),
        sale(&[linked(3_060, &[(0, 3_060)])], &[]),
    ] {
        assert_eq!(after(&sale, 0), (Some(3_060), 0), "{sale:?}");
        assert_eq!(after(&sale, 3_000), (Some(60), 0), "{sale:?}");
        assert_eq!(after(&sale, 3_100), (Some(0), 40), "{sale:?}");
    }
}

#[test]
fn refund_for_another_return_does_not_settle_an_exchange() {
    let returns = [linked(1_900, &[]), linked(1_900, &[(0, 1_900)])];
    let mut sale = sale(&returns, &[sent(&[MUG], &[MUG])]);
    assert_eq!(after(&sale, 1_900), (Some(0), 0), "a fee");
    sale.returns[0].link.as_mut().unwrap().is_rest_refunded = true;
    assert_eq!(after(&sale, 0), (Some(3_800), 0));
    assert_eq!(after(&sale, 1_900), (Some(1_900), 0));
    assert_eq!(after(&sale, 3_800), (Some(0), 0));
}

#[test]
fn return_without_a_link_gives_only_certain_amounts() {
    let (kept, failed) = (sent(&[MUG], &[]), sent(&[MUG], &[MUG]));
    let (free, cheaper) = ([unlinked(0, 1_900)], [unlinked(1_350, 1_710)]);
    let two = [unlinked(0, 3_400), unlinked(0, 1_900)];
    for (sale, withdrawn_minor, expected) in [
        (sale(&free, &[]), 2_000, (Some(0), 100)),
        (sale(&free, &[kept]), 1_900, (Some(0), 1_900)),
        (sale(&free, &[failed]), 0, (Some(1_900), 0)),
        (sale(&free, &[failed, kept]), 0, (UNKNOWN, 0)),
        (
            sale(
                &[unlinked(0, 1_900), linked(3_400, &[(0, 3_400)])],
                &[failed],
            ),
            0,
            (UNKNOWN, 0),
        ),
        (sale(&free, &[kept, failed]), 0, (UNKNOWN, 0)),
        (
            sale(&free, &[failed, sent(&[TEAPOT], &[])]),
            0,
            (UNKNOWN, 0),
        ),
        (sale(&two, &[failed, kept]), 0, (UNKNOWN, 0)),
        (sale(&cheaper, &[kept]), 0, (Some(0), 0)),
        (sale(&cheaper, &[failed]), 0, (UNKNOWN, 0)),
        (sale(&cheaper, &[failed]), 1_710, (Some(0), 0)),
    ] {
        assert_eq!(after(&sale, withdrawn_minor), expected, "{sale:?}");
    }
}

#[test]
fn part_of_a_replacement_has_no_amount_until_the_shop_states_it() {
    let first = sent(&[TEAPOT, MUG], &[TEAPOT]);
    assert_eq!(
        after(&sale(&[linked(5_300, &[(0, 5_300)])], &[first]), 0),
        (UNKNOWN, 0)
    );

    let mut again = [linked(5_300, &[(0, 1_900), (1, 3_400)])];
    again[0].link.as_mut().unwrap().returned_units = [(Uuid::nil(), 1)].into();
    for (first, due) in [(first, 0), (sent(&[TEAPOT, MUG], &[TEAPOT, MUG]), 1_900)] {
        assert_eq!(
            after(&sale(&again, &[first, sent(&[TEAPOT], &[])]), 0),
            (Some(due), 0)
        );
    }
}

#[test]
fn goods_that_may_be_a_second_attempt_are_not_also_refunded() {
    let attempts = [sent(&[TEAPOT], &[TEAPOT]), sent(&[TEAPOT], &[])];
    let sale = sale(&[linked(3_400, &[(0, 3_400)])], &attempts);
    assert_eq!(after(&sale, 0), (UNKNOWN, 0));
    assert_eq!(after(&sale, 3_400), (Some(0), 3_400));
}

#[test]
fn deduction_below_the_list_price_can_pay_for_a_replacement() {
    for (taken, refunds_all) in [
        (linked(1_710, &[(0, 1_710)]), false),
        (unlinked(1_350, 1_710), false),
        (linked(1_710, &[]), true),
        (unlinked(3_060, 0), true),
    ] {
        let sale = sale(&[taken], &[sent(&[MUG], &[])]);
        assert_eq!(
            sale.refunds_all(&sale.returns[0].lines),
            refunds_all,
            "{sale:?}"
        );
    }
}

#[test]
fn latest_link_survives_earlier_and_unlinked_events() {
    let first = Return {
        refunded_minor: None,
        ..linked(1_900, &[(0, 1_900)])
    };
    let second = Link {
        number: 2,
        ..Link::default()
    };
    let mut sale = AfterSale::default();
    sale.apply(Change::Return(first.clone()));
    sale.apply(Change::Link(first.id, second.clone()));
    sale.apply(Change::Link(first.id, first.link.unwrap()));
    // An instance of an earlier release completes it.
    sale.apply(Change::Return(unlinked(0, 1_900)));
    assert_eq!(sale.returns[0].link, Some(second));
}
