//! The released types are what an older instance runs. It must be able to continue a saga of the live code.

use tercet_order_model::saga::{
    OrderSaga, kinds, place_order::OrderInProgress, place_with_hold::Checkout,
};
use tercet_saga::DefinitionId;

use super::{convert::stored, *};
use crate::layers::saga::{
    Placing, Purchase, Returning,
    after_sale::returns,
    cancel, place,
    tests::{a_return, an_order},
};

fn ids<Old: OrderSaga, New: Saga>() -> [DefinitionId; 2] {
    let old = Definition::<Old>::build(Timing::default()).unwrap();
    let new = Definition::<New>::of_kind(Old::NAME, Old::VERSION, Timing::default());
    [old.id(), new.unwrap().id()]
}

#[test]
fn every_released_kind_has_its_name_and_its_steps() {
    let all = [
        ids::<PlaceOrder, place::PlaceOrder>(),
        ids::<PlaceWithHold, place::PlaceOrder>(),
        ids::<PlaceWithReference, place::PlaceOrder>(),
        ids::<PlaceFree, place::PlaceOrder>(),
        ids::<CancelOrder, cancel::CancelOrder>(),
        ids::<CancelFree, cancel::CancelOrder>(),
        ids::<ReturnLines, returns::ReturnLines>(),
        ids::<ReturnFree, returns::ReturnLines>(),
    ];
    for [old, new] in all {
        assert!(kinds().contains(&old.kind.as_str()), "{old:?}");
        assert_eq!(old, new);
    }
}

#[test]
fn each_version_reads_the_data_of_the_other() {
    let plain = an_order();
    let old: OrderInProgress = stored(&plain).unwrap();
    assert_eq!(stored::<Placing>(&old).unwrap(), plain);

    let whole = Placing {
        reference: "A-1001".to_owned(),
        return_url: "https://shop.example/back".to_owned(),
        challenge_seconds: 30,
        ..an_order()
    };
    let old: Checkout = stored(&whole).unwrap();
    assert_eq!(stored::<Placing>(&old).unwrap(), whole);

    let old: cancel_order::ConfirmedOrder = stored(&plain.order).unwrap();
    assert_eq!(stored::<Purchase>(&old).unwrap(), plain.order);

    let old: <ReturnLines as Saga>::Data = stored(&a_return()).unwrap();
    assert_eq!(stored::<Returning>(&old).unwrap(), a_return());
}

/// An older instance takes the reference only from the data of these kinds.
#[test]
fn order_with_a_reference_has_a_kind_whose_released_data_has_it() {
    let order = Placing {
        reference: "A-1001".to_owned(),
        ..an_order()
    };
    assert_eq!(place::PlaceOrder::kind_of(&order), PlaceWithReference::NAME);
}
