use tercet_saga::{Definition, DefinitionId, Saga, Step, Timing};

use super::*;
use crate::saga::{
    About, OrderStep, Previous,
    place_order::{self, Local, OrderInProgress},
};

fn id<S: Saga>() -> DefinitionId {
    Definition::<S>::build(Timing::default()).unwrap().id()
}

/// `hashes` are those that databases have stored, by version. One is added for each new version, and none changes.
pub(in crate::saga) fn assert_hashes<S: OrderSaga>(hashes: &[(u32, &str)]) {
    let previous = Previous::<S>::EXISTS.then(id::<Previous<S>>);
    for id in previous.into_iter().chain([id::<S>()]) {
        let entry = (id.version, id.hash.as_str());
        assert!(
            hashes.contains(&entry),
            "{entry:?} is not listed. For a new step, raise VERSION, set the step's `since` to it, and add the entry."
        );
    }
}

/// [`PlaceOrder`] with one more step.
struct NextPlaceOrder;

impl Saga for NextPlaceOrder {
    const NAME: &'static str = PlaceOrder::NAME;
    const VERSION: u32 = PlaceOrder::VERSION + 1;
    type Data = OrderInProgress;
    type Command = place_order::Command;
    type Local = Local;
    type Reply = place_order::Reply;

    fn steps() -> Vec<Step<Self>> {
        Self::order_steps().into_iter().map(|it| it.step).collect()
    }
}

impl OrderSaga for NextPlaceOrder {
    fn order_steps() -> Vec<OrderStep<Self>> {
        let kept = PlaceOrder::order_steps().into_iter().map(|it| OrderStep {
            step: it.step.for_version(),
            about: it.about,
        });
        let added = OrderStep {
            step: Step::retriable_local("send-receipt", |_| Local::ConfirmOrder),
            about: About::new(
                "send-receipt",
                Service::Order,
                "receipt is being sent",
                "its receipt",
            )
            .since(Self::VERSION),
        };
        kept.chain([added]).collect()
    }
}

#[test]
fn previous_version_is_the_definition_before_the_new_step() {
    assert_eq!(id::<Previous<NextPlaceOrder>>(), id::<PlaceOrder>());
    assert_ne!(id::<NextPlaceOrder>().hash, id::<PlaceOrder>().hash);
}

fn assert_steps_are_described<S: OrderSaga>() {
    assert_eq!(
        S::order_steps().len(),
        S::steps().len(),
        "ABOUT needs an entry for each step"
    );
    for it in S::order_steps() {
        let name = it.step.name();
        assert!(
            it.about.since <= S::VERSION,
            "{name} is of a later version: raise VERSION"
        );
        let found = StepInfo::find(name).unwrap();
        assert_eq!(
            (found.class, found.forward),
            (it.step.class(), it.about.forward),
            "{name} means something else in {}",
            found.saga
        );
        assert_eq!(it.about.backward.is_some(), it.step.has_undo(), "{name}");
        assert_eq!(
            it.about.service.is_participant(),
            !it.step.is_local(),
            "{name}"
        );
    }
}

#[test]
fn each_step_has_its_service_and_wording_for_its_undo() {
    assert_steps_are_described::<PlaceOrder>();
    assert_steps_are_described::<CancelOrder>();
    assert_steps_are_described::<PlaceWithHold>();
    assert_steps_are_described::<PlaceWithReference>();
    assert_steps_are_described::<PlaceFree>();
    assert_steps_are_described::<CancelFree>();
    assert_steps_are_described::<ReturnLines>();
    assert_steps_are_described::<ReturnFree>();
}

#[test]
fn wording_follows_the_direction_also_for_an_unknown_step() {
    use Direction::{Backward, Forward};
    let charge = place_order::CHARGE_PAYMENT;
    assert_eq!(awaited(charge, Forward), "its payment");
    assert_eq!(awaited(charge, Backward), "its refund");
    assert_eq!(awaited("later", Backward), "its step later to be undone");
    assert_eq!(stage("later", Backward), "later is being undone");
}

#[test]
fn stored_definitions_of_the_other_kinds_do_not_change() {
    assert_eq!(
        id::<PlaceWithReference>().hash,
        id::<PlaceOrder>().hash,
        "a new step belongs in variants.rs too"
    );
    assert_hashes::<PlaceWithHold>(&[(1, "8dc653c190edd84faacf1c6a2d90f641")]);
    assert_hashes::<PlaceFree>(&[(1, "a4ba374b934853948f813298a3420fbb")]);
    assert_hashes::<CancelFree>(&[(1, "7435a9d7bf20d3ff8f6457d0102f3ffc")]);
    assert_hashes::<ReturnLines>(&[(1, "75cf5ed60859d84c1fe289ccdf67f42d")]);
    assert_hashes::<ReturnFree>(&[(1, "2246b18b5858f3cc62b485f30fb67686")]);
}
