use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::SliceRandom as _};
use serde_json::json;

use super::*;
use crate::domain::{
    Adjustment, Change, OrderId,
    ShipmentState::{self, Delivered, InTransit, Undeliverable},
};

const CUSTOMER: Party = Party::Customer {
    age: Duration::from_hours(2),
    hours_max: 3,
};

/// Lines are SKU, quantity and price. Adjustments are kind, amount and SKU.
fn sale(currency: &str, lines: &[(&str, i64, i64)], adjustments: &[(&str, i64, &str)]) -> Order {
    let total: i64 = lines
        .iter()
        .map(|it| it.1 * it.2)
        .chain(adjustments.iter().map(|it| it.1))
        .sum();
    let lines: Vec<_> = lines
        .iter()
        .map(|it| json!({"sku": it.0, "quantity": it.1, "unit_price_minor": it.2}))
        .collect();
    let (id, at) = (OrderId::new(), "2026-01-01T00:00:00Z");
    let order = json!({
        "id": id, "saga_id": id, "payment_id": id, "reservation_id": id, "customer_id": "ada", "state": "CONFIRMED",
        "currency": currency, "total_minor": total, "payment_method": "pm_1", "lines": lines, "version": 2,
        "created_at": at, "updated_at": at,
    });
    let adjustments = adjustments.iter().map(|it| Adjustment {
        kind: it.0.into(),
        name: String::new(),
        amount_minor: it.1,
        sku: it.2.into(),
    });
    Order {
        adjustments: adjustments.collect(),
        ..serde_json::from_value(order).unwrap()
    }
}

fn three_mugs() -> Order {
    sale("EUR", &[("MUG", 3, 1_000)], &[])
}

fn units(sku: &str, quantity: i64) -> Units {
    (quantity > 0)
        .then(|| (sku.to_owned(), quantity))
        .into_iter()
        .collect()
}

fn back(sku: &str, quantity: i64) -> ReturnRequest {
    ReturnRequest {
        lines: units(sku, quantity),
        ..ReturnRequest::default()
    }
}

fn parcel(tracking: &str, lines: Units, state: ShipmentState) -> Report {
    Report {
        tracking_number: tracking.into(),
        lines,
        state,
        ..Report::default()
    }
}

fn extra(tracking: &str, replaces: &str) -> Report {
    Report {
        is_extra: true,
        replaces_tracking_number: replaces.into(),
        ..parcel(tracking, Units::new(), InTransit)
    }
}

impl Order {
    fn ships(&mut self, tracking: &str, lines: Units, state: ShipmentState) -> Result<(), Refusal> {
        self.hears(&parcel(tracking, lines, state))
    }

    fn phrase(&self) -> String {
        self.after_sale.phrases(&self.units()).join("; ")
    }

    fn hears(&mut self, report: &Report) -> Result<(), Refusal> {
        for change in self.report(report)? {
            self.after_sale.apply(change);
        }
        Ok(())
    }

    /// Returns the amount.
    fn takes(&mut self, mut request: ReturnRequest, is_refunded: bool) -> Result<i64, Refusal> {
        request.key = Some(self.after_sale.returns.len().to_string());
        let mut taken = self.plan_return(&request, Party::Shop)?;
        self.after_sale.apply(Change::Return(taken.clone()));
        assert_eq!(
            self.plan_return(&request, Party::Shop),
            Err(Refusal::Returning)
        );
        assert!(self.check_cancel(Party::Shop).is_err());
        taken.refunded_minor = is_refunded.then_some(taken.amount_minor);
        taken.refusal = (!is_refunded).then(|| "CHARGE_DISPUTED".to_owned());
        self.after_sale.apply(Change::Return(taken.clone()));
        Ok(taken.amount_minor)
    }
}

#[test]
fn share_has_the_tax_and_discount_of_its_line_and_a_part_of_the_order_s() {
    let adjustments = [
        ("TAX", 400, "MUG"),
        ("DISCOUNT", -200, "TEA"),
        ("DISCOUNT", -320, ""),
        ("SHIPPING", 490, ""),
    ];
    let mut sale = sale("EUR", &[("MUG", 2, 1_000), ("TEA", 1, 1_000)], &adjustments);
    let with_shipping = |request| ReturnRequest {
        refunds_shipping: true,
        ..request
    };
    assert_eq!(sale.takes(back("MUG", 1), true), Ok(1_080));
    assert_eq!(
        sale.takes(with_shipping(back("TEA", 1)), true),
        Ok(720 + 490)
    );
    assert_eq!(sale.takes(with_shipping(back("MUG", 1)), true), Ok(1_080));
}

/// Where a unit is, in the plain model.
#[derive(Clone, Copy, Debug, PartialEq)]
enum UnitState {
    Shelf,
    Customer,
    /// Returned from the shelf, as far as the order knows. A late parcel can still have it.
    Dropped,
    Back,
}

impl UnitState {
    fn is_refunded(self) -> bool {
        matches!(self, Self::Dropped | Self::Back)
    }
}

/// Moves so many units, each by the first of these ways that has one. `None` if there are too few.
fn moved(
    units: &[UnitState],
    count: i64,
    ways: &[(UnitState, UnitState)],
) -> Option<Vec<UnitState>> {
    let mut units = units.to_vec();
    for _ in 0..count {
        let (at, to) = ways
            .iter()
            .find_map(|(from, to)| Some((units.iter().position(|it| it == from)?, *to)))?;
        units[at] = to;
    }
    Some(units)
}

#[test]
#[expect(clippy::too_many_lines, reason = "the model reads best in one piece")]
fn returns_agree_with_a_plain_model_of_money_and_units() {
    const SKUS: [&str; 3] = ["A", "B", "C"];
    for seed in 0..3_000 {
        let mut random = StdRng::seed_from_u64(seed);
        let (currency, step) = [("JPY", 1), ("EUR", 1), ("KWD", 10)][random.random_range(0..3)];
        let lines = SKUS.map(|sku| {
            (
                sku,
                random.random_range(1..8),
                random.random_range(1..5_000),
            )
        });
        let own = lines
            .map(|(sku, count, price)| ("TAX", random.random_range(1 - count * price..900), sku));
        let weights = [0, 1, 2].map(|at| lines[at].1 * lines[at].2 + own[at].1);
        let (all, shipping) = (
            weights.iter().sum::<i64>(),
            random.random_range(0..90) * step,
        );
        let goods = random.random_range(0..=all) / step * step;
        let whole = [("DISCOUNT", goods - all, ""), ("SHIPPING", shipping, "")];
        let mut sale = sale(currency, &lines, &[&own[..], &whole].concat());
        let mut model = lines.map(|it| vec![UnitState::Shelf; it.1.try_into().unwrap()]);
        let (mut refunded, mut parcels) = ([0; 3], 0..);

        while model.iter().flatten().any(|it| !it.is_refunded()) {
            let (at, count) = (random.random_range(0..3), random.random_range(1..4));
            let (sku, only_unshipped) = (SKUS[at], random.random_bool(0.3));
            let after = if random.random_bool(0.3) {
                let ways = [
                    (UnitState::Shelf, UnitState::Customer),
                    (UnitState::Dropped, UnitState::Back),
                ];
                let after = moved(&model[at], count, &ways);
                let shipped = sale.ships(
                    &parcels.next().unwrap().to_string(),
                    units(sku, count),
                    InTransit,
                );
                assert_eq!(shipped.is_ok(), after.is_some(), "seed {seed}");
                after
            } else {
                let ways: &[_] = if only_unshipped {
                    &[(UnitState::Shelf, UnitState::Back)]
                } else {
                    &[
                        (UnitState::Customer, UnitState::Back),
                        (UnitState::Shelf, UnitState::Dropped),
                    ]
                };
                let (after, is_refunded) =
                    (moved(&model[at], count, ways), random.random_bool(0.8));
                let amount = sale.takes(
                    ReturnRequest {
                        only_unshipped,
                        ..back(sku, count)
                    },
                    is_refunded,
                );
                assert_eq!(amount.is_ok(), after.is_some(), "seed {seed}");
                let amount = amount.unwrap_or_default();
                assert!(amount >= 0 && amount % step == 0, "seed {seed}: {amount}");
                refunded[at] += amount * i64::from(is_refunded);
                after.filter(|_| is_refunded)
            };
            model[at] = after.unwrap_or(model[at].clone());
            let count = |state| {
                model[at]
                    .iter()
                    .map(|it| i64::from(*it == state))
                    .sum::<i64>()
            };
            assert_eq!(
                sale.open().remove(sku).unwrap_or_default(),
                count(UnitState::Shelf),
                "seed {seed}"
            );
            let returned = count(UnitState::Back) + count(UnitState::Dropped);
            let exact = goods * weights[at] * returned / all / lines[at].1;
            assert!((refunded[at] - exact).abs() <= 2 * step, "seed {seed}");
        }
        assert_eq!(refunded.iter().sum::<i64>(), goods, "seed {seed}");
        let costs = sale.takes(
            ReturnRequest {
                refunds_shipping: true,
                ..ReturnRequest::default()
            },
            true,
        );
        assert_eq!(costs.unwrap_or_default(), shipping, "seed {seed}");
    }
}

#[test]
fn reports_lead_to_the_same_parcels_in_any_order_and_twice() {
    let mut reports = [
        ("one", 1, InTransit),
        ("one", 0, Undeliverable),
        ("one", 0, Delivered),
        ("two", 2, InTransit),
        ("two", 0, Undeliverable),
    ]
    .repeat(2);
    for seed in 0..500 {
        reports.shuffle(&mut StdRng::seed_from_u64(seed));
        let mut sale = three_mugs();
        for &(tracking, quantity, state) in &reports {
            sale.ships(tracking, units("MUG", quantity), state).unwrap();
        }
        let mut found: Vec<_> = sale
            .after_sale
            .shipments
            .iter()
            .map(|it| (it.lines["MUG"], it.state))
            .collect();
        found.sort_by_key(|it| it.0);
        assert_eq!(found, [(1, Delivered), (2, Undeliverable)], "{reports:?}");
        assert_eq!(
            sale.ships("one", units("MUG", 2), InTransit),
            Err(Refusal::OtherLines)
        );
    }
}

#[test]
fn report_without_tracking_number_and_lines_means_the_rest_and_then_all() {
    let mut sale = three_mugs();
    for (quantity, state) in [
        (1, InTransit),
        (1, InTransit),
        (0, InTransit),
        (0, Delivered),
        (0, InTransit),
    ] {
        sale.ships("", units("MUG", quantity), state).unwrap();
    }
    let found: Vec<_> = sale
        .after_sale
        .shipments
        .iter()
        .map(|it| (it.lines["MUG"], it.state))
        .collect();
    assert_eq!(found, [(1, Delivered), (2, Delivered)]);
}

#[test]
fn customer_gets_no_money_for_what_is_claimed_or_shipped_or_after_the_limit() {
    let mut sale = three_mugs();
    let late = Party::Customer {
        age: Duration::from_hours(2),
        hours_max: 2,
    };
    assert_eq!(sale.check_cancel(CUSTOMER), Ok(()));
    assert_eq!(sale.check_cancel(late), Err(Refusal::TooLate(2)));
    assert_eq!(
        sale.plan_return(&back("MUG", 1), late),
        Err(Refusal::TooLate(2))
    );

    sale.ships("one", units("MUG", 2), InTransit).unwrap();
    assert_eq!(
        sale.plan_return(&back("MUG", 1), CUSTOMER),
        Err(Refusal::Claimed)
    );
    sale.after_sale.apply(Change::Released);
    assert_eq!(sale.check_cancel(Party::Shop), Err(Refusal::Claimed));
    assert_eq!(
        sale.plan_return(&back("MUG", 1), CUSTOMER).unwrap().dropped,
        units("MUG", 1)
    );
    assert!(matches!(
        sale.plan_return(&back("MUG", 2), CUSTOMER),
        Err(Refusal::TooMany { left: 1, .. })
    ));
}

#[test]
fn customer_drops_no_line_of_a_discounted_order() {
    let lines = [("MUG", 2, 1_000), ("GIFT", 1, 500)];
    for (adjustment, refusal) in [
        (("DISCOUNT", -500, "GIFT"), Some(Refusal::Discounted)),
        (("DISCOUNT", -500, ""), Some(Refusal::Discounted)),
        (("DISCOUNT", 0, ""), None),
        (("SHIPPING", 500, ""), None),
        (("TAX", 500, "MUG"), None),
    ] {
        let sale = sale("EUR", &lines, &[adjustment]);
        let request = back("MUG", 2);
        assert_eq!(sale.plan_return(&request, CUSTOMER).err(), refusal);
        assert_eq!(sale.plan_return(&request, Party::Shop).err(), None);
        assert_eq!(sale.check_cancel(CUSTOMER), Ok(()));
    }
}

#[test]
fn only_a_confirmed_order_is_claimed_shipped_or_returned() {
    for state in [
        OrderState::Pending,
        OrderState::Cancelling,
        OrderState::Cancelled,
    ] {
        let mut sale = three_mugs();
        sale.state = state;
        let refusals = [
            sale.claim("ann", false).err(),
            sale.report(&Report::default()).err(),
            sale.takes(back("MUG", 1), true).err(),
        ];
        assert!(
            refusals
                .iter()
                .all(|it| *it == Some(Refusal::NotConfirmed(state)))
        );
    }
}

#[test]
fn only_the_named_holder_repeats_a_claim() {
    for (holder, packer, may_repeat, may_release) in [
        ("ann", "ann", true, true),
        ("ann", "bob", false, false),
        ("ann", "", false, false),
        ("", "", false, true),
        ("", "bob", false, true),
    ] {
        let mut sale = three_mugs();
        sale.after_sale.apply(Change::Claimed(holder.into()));
        let refusal = || Refusal::OtherPacker(holder.into());
        let repeat = may_repeat.then(Vec::new).ok_or_else(refusal);
        assert_eq!(sale.claim(packer, false), repeat);
        let release = may_release.then(|| vec![Change::Released]);
        assert_eq!(sale.release(Some(packer)), release.ok_or_else(refusal));
        assert_eq!(sale.release(None), Ok(vec![Change::Released]));
    }
}

#[test]
fn shipped_order_has_no_claim_to_give_back_and_takes_no_other_parcel() {
    let mut sale = three_mugs();
    sale.ships("one", units("MUG", 1), InTransit).unwrap();
    assert_eq!(sale.release(None), Ok(vec![Change::Released]));
    sale.ships("", Units::new(), InTransit).unwrap();
    assert_eq!(sale.release(None), Ok(Vec::new()));
    assert_eq!(
        sale.ships("typo", Units::new(), InTransit),
        Err(Refusal::UnknownParcel)
    );
}

#[test]
fn order_has_at_most_100_parcels_and_100_returns() {
    let mut sale = sale("EUR", &[("MUG", 101, 1_000)], &[]);
    for number in 0..100 {
        sale.ships(&number.to_string(), units("MUG", 1), InTransit)
            .unwrap();
        sale.takes(back("MUG", 1), true).unwrap();
    }
    assert_eq!(
        sale.ships("100", units("MUG", 1), InTransit),
        Err(Refusal::Limit("parcels"))
    );
    assert_eq!(
        sale.takes(back("MUG", 1), true),
        Err(Refusal::Limit("returns"))
    );
    assert_eq!(sale.ships("99", Units::new(), Delivered), Ok(()));
}

#[test]
fn reports_and_returns_lead_to_the_same_order_in_any_sequence() {
    for seed in 0..2_000 {
        let mut random = StdRng::seed_from_u64(seed);
        let first = random.random_range(1..5);
        let returns = [random.random_range(1..3), random.random_range(1..4)];
        let reports = [
            parcel("one", units("MUG", first), InTransit),
            parcel("one", Units::new(), Undeliverable),
            parcel("two", units("MUG", 5 - first), InTransit),
            parcel("two", Units::new(), Delivered),
            extra("again", "one"),
            parcel("again", Units::new(), Delivered),
        ];
        let twice = reports.iter().chain(&reports);
        let mut calls: Vec<_> = twice.map(Ok).chain(returns.map(Err)).collect();
        calls.shuffle(&mut random);
        let mut sale = sale("EUR", &[("MUG", 5, 1_000)], &[]);
        for call in &calls {
            let result = match *call {
                Ok(report) => sale.hears(report),
                Err(quantity) => sale.takes(back("MUG", quantity), true).map(drop),
            };
            assert_eq!(result, Ok(()), "{calls:?}");
        }
        let returned: i64 = returns.iter().sum();
        assert_eq!(sale.after_sale.shipped("MUG"), 5, "{calls:?}");
        assert_eq!(sale.after_sale.refunded_minor(), returned * 1_000);
        assert_eq!(sale.open(), Units::new(), "{calls:?}");
        assert!(sale.phrase().starts_with("delivered; "), "{calls:?}");
    }
}

#[test]
fn return_between_the_carrier_s_report_and_the_warehouse_s_takes_shipped_units_first() {
    for (shipped, returned) in (0..=3).flat_map(|shipped| [1, 2, 3].map(|back| (shipped, back))) {
        let [early, late] = [true, false].map(|is_warehouse_early| {
            let mut sale = three_mugs();
            let packed = parcel("one", units("MUG", shipped), InTransit);
            sale.ships("one", Units::new(), Delivered).unwrap();
            if is_warehouse_early {
                sale.hears(&packed).unwrap();
            }
            sale.takes(back("MUG", returned), true).unwrap();
            sale.hears(&packed).unwrap();
            let dropped = sale.after_sale.returns[0].dropped.clone();
            (sale.open(), dropped, sale.after_sale.shipments)
        });
        assert_eq!(early, late, "{shipped} shipped, {returned} returned");
    }
}

#[test]
fn dropped_units_are_not_open_again_and_unshipped_ones_are_in_no_parcel() {
    let mut sale = three_mugs();
    sale.takes(back("MUG", 1), true).unwrap();
    sale.ships("one", units("MUG", 1), InTransit).unwrap();
    assert_eq!(sale.open(), units("MUG", 1));
    let unshipped = ReturnRequest {
        only_unshipped: true,
        ..back("MUG", 1)
    };
    sale.takes(unshipped, true).unwrap();
    assert!(matches!(
        sale.ships("two", units("MUG", 2), InTransit),
        Err(Refusal::TooMany { left: 1, .. })
    ));
}

#[test]
fn extra_parcel_takes_no_units_and_a_replaced_one_no_longer_counts() {
    let mut sale = three_mugs();
    sale.hears(&extra("box", "")).unwrap();
    assert_eq!(sale.open(), units("MUG", 3));
    sale.ships("one", units("MUG", 3), Undeliverable).unwrap();
    assert_eq!(sale.phrase(), "a parcel is undeliverable");
    sale.hears(&extra("again", "one")).unwrap();
    assert_eq!(sale.phrase(), "shipped");
    assert_eq!(sale.report(&extra("again", "one")), Ok(Vec::new()));
    for other in [
        extra("again", "box"),
        extra("one", ""),
        parcel("box", units("MUG", 1), InTransit),
    ] {
        assert_eq!(sale.hears(&other), Err(Refusal::OtherLines), "{other:?}");
    }
}

#[test]
fn tracking_number_names_its_parcel_in_any_spelling() {
    let mut sale = three_mugs();
    for typed in ["1Z 000 AB1", "1z000ab1", "1Z-000–AB1", "1Z\u{a0}000AB1"] {
        sale.ships(typed, units("MUG", 1), InTransit).unwrap();
        assert_eq!(sale.open(), units("MUG", 2), "{typed}");
    }
    sale.ships("1Z 000 AB2", Units::new(), InTransit).unwrap();
    sale.ships("1z000ab1", Units::new(), Undeliverable).unwrap();
    assert_eq!(sale.phrase(), "a parcel is undeliverable");
    sale.hears(&extra("again", "1z000ab1")).unwrap();
    assert_eq!(sale.report(&extra("AGAIN", "1Z000AB1")), Ok(Vec::new()));
    assert_eq!(sale.phrase(), "shipped");
    let parcels = sale.after_sale.shipments.iter();
    let numbers: Vec<_> = parcels.map(|parcel| &parcel.tracking_number).collect();
    assert_eq!(numbers, ["1Z 000 AB1", "1Z 000 AB2", "again"]);
}

#[test]
fn stored_parcels_that_differ_only_in_spelling_stay_two() {
    let mut sale = three_mugs();
    sale.ships("AB 1", units("MUG", 1), InTransit).unwrap();
    sale.ships("other", units("MUG", 2), InTransit).unwrap();
    sale.after_sale.shipments[1].tracking_number = "ab1".into();
    sale.ships("ab1", Units::new(), Delivered).unwrap();
    let parcels = sale.after_sale.shipments.iter();
    let states: Vec<_> = parcels.map(|parcel| parcel.state).collect();
    assert_eq!(states, [InTransit, Delivered]);
}

#[test]
fn return_refunds_a_stated_amount_from_0_to_its_share() {
    let sale = sale("KWD", &[("MUG", 3, 1_000)], &[]);
    let request = |amount_minor| ReturnRequest {
        amount_minor,
        ..back("MUG", 1)
    };
    let plan = |minor| sale.plan_return(&request(Some(minor)), Party::Shop);
    for minor in [0, 990, 1_000] {
        let planned = plan(minor).unwrap();
        assert_eq!(planned.amount_minor, minor);
        assert_eq!(planned.share_minor(), 1_000);
        assert!(request(Some(minor)).is_repeat_of(&planned));
        assert_eq!(request(None).is_repeat_of(&planned), minor == 1_000);
    }
    for minor in [-10, 995, 1_010] {
        assert!(matches!(plan(minor), Err(Refusal::Amount { .. })));
    }
}

#[test]
fn withdrawn_money_stops_a_claim_that_does_not_accept_it_and_no_parcel() {
    let mut sale = three_mugs();
    sale.after_sale.withdrawn_minor = 500;
    assert_eq!(sale.claim("ann", false), Err(Refusal::Withdrawn(500)));
    assert_eq!(
        sale.claim("ann", true),
        Ok(vec![Change::Claimed("ann".into())])
    );
    sale.ships("one", Units::new(), InTransit).unwrap();
    assert_eq!(sale.phrase(), "shipped; money is withdrawn");
}

#[test]
fn only_the_shop_changes_the_orders_of_an_exchange() {
    let (mut original, mut replacement) = (three_mugs(), three_mugs());
    replacement.replaces_order_id = Some(original.id);
    let known = &mut original.after_sale.replacements;
    known.insert(replacement.id.uuid(), replacement.as_replacement());
    for (order, refusal) in [
        (original, Refusal::Replaced),
        (replacement, Refusal::IsReplacement),
    ] {
        assert_eq!(order.plan_return(&back("MUG", 1), CUSTOMER), Err(refusal));
        assert!(order.plan_return(&back("MUG", 1), Party::Shop).is_ok());
    }
}

#[test]
fn order_has_at_most_100_replacements() {
    let mut original = three_mugs();
    for _ in 0..100 {
        original.add_replacement(&three_mugs()).unwrap();
    }
    let refused = original.add_replacement(&three_mugs());
    assert_eq!(refused, Err(Refusal::Limit("replacements")));
    assert_eq!(original.after_sale.replacements.len(), 100);
}

#[test]
fn last_unit_needs_a_stated_amount_unless_a_return_pays_for_the_replacement() {
    for (is_linked, expected) in [(false, Err(Refusal::Replaced)), (true, Ok(()))] {
        let (mut original, new) = (three_mugs(), three_mugs());
        original.add_replacement(&new).unwrap();
        let request = ReturnRequest {
            amount_minor: Some(800),
            replacement_id: is_linked.then_some(new.id.uuid()),
            ..back("MUG", 1)
        };
        let mut taken = original.plan_return(&request, Party::Shop).unwrap();
        taken.refunded_minor = Some(800);
        original.after_sale.apply(Change::Return(taken));
        let rest = original.plan_return(&back("MUG", 2), Party::Shop);
        assert_eq!(rest.map(drop), expected);
    }
}
