//! The services and tools of the first release, by the names that their `compat.rs` restore.
//! cargo-semver-checks does not compare them with that release, and does not follow re-exports of other crates.
#![allow(
    clippy::large_futures,
    clippy::too_many_lines,
    clippy::useless_conversion,
    reason = "written as for the first release"
)]

use std::time::Duration;

use clap::{Parser, ValueEnum as _};
use tercet_cli::{
    audit, commands::Places, doctor, failure::Failure, reconcile, screen::Ink, timeline::Who, why,
};
use tercet_money::{Currency, Money};
use tercet_testbed::postgres::TestDatabase;
use time::OffsetDateTime;
use uuid::Uuid;

const SECOND: Duration = Duration::from_secs(1);

#[allow(unused_imports, reason = "these paths must exist")]
mod paths {
    use tercet_cli::{
        audit::evidence::{
            Account, Books, Charge, Entry, Event, Evidence, Guard, Order, Outbox, Payment, Pending,
            Publication, Refund, Reservation, Saga, Shard, Sources, Stock, TopicSource, Topics,
        },
        broker, client,
        demo::Told,
        doctor::programs::{say, say_path},
        history, ids,
        load::Floor,
        settings, stack,
        system::Wanted,
        textfile, topics, view,
        why::{
            broker::{Broker, Group},
            facts::{
                Facts, GatewayCall, Guard as _, Health, Order as _, Parked, Payment as _,
                Reservation as _, Saga as _, When,
            },
            gather::{READ_WITHIN, Sources as _},
            storage::{Event as _, Pending as _},
        },
    };
    use tercet_inventory::domain::InvalidId as _;
    use tercet_operator::commands::Places;
    use tercet_order::{
        app::{Answer, What::Retry},
        domain::InvalidId,
        grpc::ERRORS,
        messaging::Outcomes,
        saga::replies::{Readable, hold_granted, is_discarded, is_known, read},
    };
    use tercet_payment::{Part, PartState, domain::Deed, gateway::Refunded};
}

#[derive(Parser)]
struct Program {
    #[command(flatten)]
    places: Places,
}

#[tokio::test]
async fn why_explains_an_id_through_its_former_modules() {
    // An empty database, and a port that accepts connections and never answers.
    let database = TestDatabase::migrated("order", &tercet_order::MIGRATOR).await;
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = listener.local_addr().unwrap();
    let mut words = vec!["program".to_owned(), format!("--brokers={silent}")];
    words.push(format!("--gateway=http://{silent}"));
    for service in ["order", "payment", "inventory"] {
        words.push(format!("--{service}-database={}", database.url()));
        words.push(format!("--{service}-admin={silent}"));
    }
    let places = Program::parse_from(words).places;
    let audited = audit::evidence::Sources::from(places.clone());
    assert_eq!(audited.order_database, database.url());

    let id = Uuid::now_v7();
    let text = format!("order/{id}");
    let facts: why::facts::Facts = why::gather::gather(&why::Sources::from(places), &text).await;
    let cause: why::cause::Cause = why::diagnose::diagnose(&facts).cause;
    assert!(!cause.is_normal());
    assert_eq!(why::Cause::ALL, why::Cause::value_variants());
    let why::id::Asked::Uuid(parsed, Some(kind)) = why::id::parse(&text).0 else {
        panic!("not parsed: {text}");
    };
    assert_eq!((parsed, kind.noun()), (id, "order"));
    assert_eq!(why::finding::Evidence::new("a", "b").source, "b");
}

#[test]
fn reports_and_failures_keep_their_former_methods() {
    use audit::evidence::{Refund, Saga};
    use tercet_cli::{screen::Screen, stack::Stack};

    assert_eq!(audit::Finding::about("order", 7, "").place(), "order 7");
    let failure = Failure::usage("no such order").at("order-service");
    assert!(failure.render(Ink::PLAIN).contains("order-service"));
    assert_eq!(Who::Person, Who::Operator);
    assert_eq!(reconcile::Kind::ALL, reconcile::Kind::value_variants());
    let settlement = reconcile::settlement::Settlement {
        lines: Vec::new(),
        others: 0,
    };
    let now = OffsetDateTime::now_utc();
    let summary = reconcile::compare(&settlement, &[], &(now..now)).summary(Ink::PLAIN);
    assert_eq!(summary, "no difference, 0 movements matched");
    let at = now - 2 * SECOND;
    assert!(why::facts::When { at, now }.is_past_by(SECOND));

    let _: Option<doctor::Way> = None;
    let _ = (Saga::is_open, Saga::was_closed_by_a_person);
    let _ = (Refund::is_by_a_person, why::broker::Group::behind_total);
    let _ = (Screen::say, Screen::talk_ink);
    let _ = (Stack::places, Stack::wake, Stack::wait_ended);
}

#[tokio::test]
async fn order_steps_change_the_order_and_enqueue_events() {
    use tercet_order::{
        app::{Error, Watchers, cancel_confirmed, end_order},
        domain::{
            CancelReason, CustomerId, NewOrder, OrderIds, OrderState, PaymentMethod, PricedLine,
            Product, Progress, SagaId, Sku, Snapshot,
        },
        saga::cancel_order::{Local, Reply},
        store::{orders, products},
    };

    let database = TestDatabase::migrated("order", &tercet_order::MIGRATOR).await;
    let conn = &mut database.pool().acquire().await.unwrap();
    let (sku, currency) = (Sku::parse("MUG").unwrap(), Currency::parse("EUR").unwrap());
    let price = Money { minor: 5, currency };
    let mug = [Product {
        sku: sku.clone(),
        name: "Mug".into(),
        unit_price: price,
    }];
    assert_eq!(products::add(conn, &mug).await.unwrap(), 1);
    assert_eq!(products::add(conn, &mug).await.unwrap(), 0);

    let order = NewOrder {
        customer_id: CustomerId::parse("ann").unwrap(),
        payment_method: PaymentMethod::parse("pm_card_visa").unwrap(),
        lines: vec![PricedLine {
            sku,
            quantity: 1,
            unit_price_minor: 5,
        }],
        total: price,
    };
    let new = vec![(OrderIds::new(), order.clone()), (OrderIds::new(), order)];
    let placed = orders::insert(conn, new).await.unwrap();
    let (paid, declined) = (placed[0].id, placed[1].id);
    let snapshot = Snapshot::new(placed[0].clone(), None::<&Progress>);
    assert!(!snapshot.order.state.has_ended());

    end_order::confirm(conn, paid, "orders").await.unwrap();
    let reason = CancelReason::by_customer();
    let cancelled = end_order::cancel(conn, declined, &reason, "orders").await;
    cancelled.unwrap();
    let ids = (paid, SagaId::new());
    let begun = cancel_confirmed::run(conn, ids, Local::MarkCancelling, "orders").await;
    begun.unwrap();
    orders::give_up_cancel(conn, paid).await.unwrap();
    let too_early = cancel_confirmed::run(conn, ids, Local::MarkCancelled, "orders").await;
    assert!(matches!(too_early, Err(Error::Internal(_))));

    for (id, state) in [
        (paid, OrderState::Confirmed),
        (declined, OrderState::Cancelled),
    ] {
        assert_eq!(orders::saga_of(conn, id).await.unwrap().unwrap().1, state);
    }
    let events = sqlx::query_scalar("SELECT count(*) FROM outbox_events");
    let events: i64 = events.fetch_one(database.pool()).await.unwrap();
    assert_eq!(events, 3);
    assert!(matches!(Reply::PaymentRefunded, Reply::MoneyIsBack));
    let _ = (Watchers::open, tercet_order::Settings::healthcheck);
    let _ = tercet_order::saga::Services::new;
    assert_eq!(
        tercet_order::messaging::Topics::new("shop").outcomes(),
        ["shop.payment.events.v1", "shop.inventory.events.v1"]
    );
}

#[test]
fn reservation_decisions_match_their_former_variants() {
    use tercet_inventory::domain::{Commit, EventId, Fact, Release, Reservation, Return, State};

    let now = OffsetDateTime::now_utc();
    let in_state = |state| Reservation {
        id: Uuid::now_v7().into(),
        order_id: Uuid::now_v7().into(),
        state,
        lines: Vec::new(),
        expires_at: None,
        created_at: now,
        updated_at: now,
        version: 1,
    };
    let commit = |state| match in_state(state).commit().unwrap() {
        Commit::SellHeld => "held",
        Commit::SellAfterExpiry => "expired",
        Commit::NotHeld => "not held",
    };
    let committed = [State::Pending, State::Expired, State::Released].map(commit);
    assert_eq!(committed, ["held", "expired", "not held"]);
    assert_eq!(in_state(State::Pending).release(), Ok(Release::GiveBack));
    assert_eq!(in_state(State::Committed).take_back(), Ok(Return::TakeBack));
    assert_eq!(in_state(State::Returned).take_back(), Ok(Return::IsBack));
    assert!(matches!(Fact::NotReserved, Fact::NotHeld));
    assert_ne!(EventId::default(), EventId::default());
}

#[test]
fn payment_is_charged_and_refunded_by_former_names() {
    use tercet_payment::{
        App, Handover, Intake,
        domain::{
            Answers, ChargeAnswer, Fact, ListedRefund, Money, NextTry, NoRefund, NoTransition,
            Origin, Payment, Reason, Refund, RefundState, Status, Undo, given_back, pause,
        },
        gateway::{Failure, IntentState, Silence},
        handover,
    };

    let now = OffsetDateTime::now_utc();
    let amount = Money::new(100, Currency::parse("EUR").unwrap()).unwrap();
    let charging = Payment {
        id: Uuid::now_v7().into(),
        order_id: Uuid::now_v7().into(),
        status: Status::Charging,
        amount,
        captured_minor: 0,
        refunded_minor: 0,
        owed_minor: 0,
        refund_failure: None,
        repaid_minor: 0,
        disputed_minor: 0,
        charged_back_minor: 0,
        decline_reason: None,
        gateway_intent_id: None,
        undo: None,
        is_reopened: false,
        reported_reason: None,
        version: 0,
        created_at: now,
        updated_at: now,
    };
    let reason = Reason::from_code("TIMEOUT");
    let unknown = charging.unanswered(reason.clone()).unwrap().payment;
    assert_eq!(unknown.status, Status::OutcomeUnknown);
    let charged = unknown.charge_answered(ChargeAnswer::Taken).unwrap();
    assert_eq!(Fact::answers(&charged.events[0].kind), Answers::Charge);
    let charged = charged.payment;
    assert!(matches!(charged.doubt(), Err(NoTransition { .. })));
    assert!(charged.status.may_become(Status::Refunding).is_ok());
    assert_eq!((charged.left_minor(), charged.is_unwanted()), (100, false));
    assert_eq!(charged.rest_is_for(), Origin::Undo);
    assert!(!matches!(charged.undo(Origin::Undo), Undo::AnotherIsOpen));

    let refunding = charged.give_back(amount).unwrap();
    assert_eq!(refunding.give_back(amount), Err(NoRefund::AnotherIsOpen));
    let refund = Refund {
        id: Uuid::now_v7().into(),
        amount,
        origin: Origin::Person,
        key_number: 0,
        key_is_old: false,
    };
    let listed = [ListedRefund {
        id: "re_1".into(),
        refund_id: Some(refund.id),
        amount_minor: 100,
        state: RefundState::Succeeded,
        failure_reason: None,
        is_reversed: false,
        created_at: now,
    }];
    assert_eq!(refund.next_try(&[]), NextTry::Ask);
    assert_eq!(refund.next_try(&listed), NextTry::Succeeded);
    assert_eq!(given_back(&listed), 100);
    let refused = refunding.refund_refused(&refund, reason).unwrap();
    assert_eq!(refused.payment.status, Status::Charged);
    let refunded = refunding.refunded(&refund).unwrap();
    assert_eq!(refunded.payment.status, Status::Refunded);

    let failure = Failure::Unknown {
        cause: Silence::Answered,
        detail: String::new(),
    };
    assert_eq!((failure.is_over(), failure.rest()), (true, Duration::ZERO));
    assert!(IntentState::Succeeded.is_settled());
    assert!(pause::after_silence(1, SECOND) <= pause::after_refusal(1, SECOND));
    let _: (Handover, Intake) = handover();
    let _ = (App::doubt_payment, NextTry::TakeNextKey);
    let _ = (Answers::UndoMeanwhile, Answers::Nobody);
}

#[test]
fn simulator_cards_match_their_former_variants() {
    use tercet_gateway_sim::cards::{OnConfirm, OnRefund, find};

    let card = |token| find(token).unwrap();
    let held = card("pm_sim_confirm_held").on_confirm;
    assert!(matches!(held, OnConfirm::Hold));
    let _ = (OnConfirm::ActThenHang, OnConfirm::ActUntold);
    let _ = (OnConfirm::HangFirst, OnConfirm::ActLate);
    let _ = OnRefund::ActThenHang;
}

#[tokio::test]
async fn call_and_send_work_from_the_operator_crate() {
    use tercet_contracts::saga::v1::GetSagaRequest;
    use tercet_operator::{call, client::Remote, failure::Exit, send};

    let closed = tercet_testbed::local::free_port();
    let url = format!("http://127.0.0.1:{closed}");
    let remote = Remote::new("order-service", &url, Duration::from_secs(5)).unwrap();

    let called = call!(remote, sagas.get_saga, GetSagaRequest::default()).await;
    let request = remote.request(GetSagaRequest::default());
    let sent = send!(remote, sagas.get_saga, request).await;
    for answer in [called, sent] {
        assert_eq!(answer.unwrap_err().exit, Exit::Unreachable);
    }
}
