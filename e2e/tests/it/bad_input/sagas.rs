//! Invalid requests to `SagaAdminService`.

use prost::Message;
use serde_json::json;
use tercet_contracts::saga::v1::{
    CloseSagaRequest, GetSagaRequest, ListSagasRequest, RetrySagaRequest, SagaFilter,
    SearchSagasRequest, SkipStepRequest, TurnBackSagaRequest, Wish,
    close_saga_request::{End, OrderEnd},
};
use tercet_grpc_status::Code;

use super::{
    known::{KnownData, at, forged},
    table::{Due, MethodTable, NOT_IDS, Table, UNKNOWN_ID, long},
};

pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    vec![
        list_sagas(known),
        search_sagas(known),
        Table::new("tercet.saga.v1.SagaAdminService/ListStuckGroups", ()).done(),
        Table::new("tercet.saga.v1.SagaAdminService/ListLiveVersions", ()).done(),
        get_saga(known),
        retry_saga(known),
        turn_back_saga(known),
        skip_step(known),
        close_saga(known),
    ]
}

fn list_sagas(known: &KnownData) -> MethodTable {
    let pages = &known.pages;
    let tokens = [
        &pages.orders,
        &pages.products,
        &forged(&pages.sagas, at(-1)),
        &forged(
            &pages.sagas,
            json!({"started_at": "yesterday", "id": UNKNOWN_ID}),
        ),
    ];
    Table::new(
        "tercet.saga.v1.SagaAdminService/ListSagas",
        ListSagasRequest::default(),
    )
    .pages(tokens, |it| &mut it.page_size, |it| &mut it.page_token)
    .none_of("status", [-1, 6, i32::MAX], |it, bad| it.status = bad)
    .bad("the page of another filter", ["page_token"], |it| {
        it.stuck_only = true;
        it.page_token.clone_from(&pages.sagas);
    })
    .none_of("stuck_reason", not_words(), |it, bad| it.stuck_reason = bad)
    .none_of("step", not_words(), |it, bad| it.step = bad)
    .bad(
        "all fields together",
        ["status", "page_size", "page_token", "stuck_reason", "step"],
        |it| {
            *it = ListSagasRequest {
                page_size: -1,
                page_token: "?".to_owned(),
                status: 99,
                stuck_only: true,
                stuck_reason: "\0".to_owned(),
                step: "\0".to_owned(),
            };
        },
    )
    .done()
}

fn search_sagas(known: &KnownData) -> MethodTable {
    let age = |seconds, nanos| Some(pbjson_types::Duration { seconds, nanos });
    let fields = [
        "filter.status",
        "filter.waiting_reason",
        "filter.kind",
        "filter.direction",
        "filter.newer_than",
    ];
    Table::new(
        "tercet.saga.v1.SagaAdminService/SearchSagas",
        SearchSagasRequest::default(),
    )
    .pages(
        [&known.pages.sagas],
        |it| &mut it.page_size,
        |it| &mut it.page_token,
    )
    .none_of(
        "filter.older_than",
        [age(-1, 0), age(1, 5), age(i64::MAX, 0)],
        |it, bad| {
            it.filter.get_or_insert_default().older_than = bad;
        },
    )
    .none_of("subject_id", [" ", "7", "\0"], |it, bad| {
        it.subject_id = bad.into();
    })
    .none_of("definition_version", [-1, i32::MIN], |it, bad| {
        it.definition_version = Some(bad);
    })
    .bad("all fields together", fields, |it| {
        it.filter = Some(SagaFilter {
            status: 99,
            waiting_reason: "\0".to_owned(),
            kind: long(501),
            direction: 3,
            newer_than: age(-1, 0),
            ..SagaFilter::default()
        });
    })
    .done()
}

fn get_saga(known: &KnownData) -> MethodTable {
    let valid = GetSagaRequest {
        saga_id: known.order.saga_id.clone(),
    };
    Table::new("tercet.saga.v1.SagaAdminService/GetSaga", valid)
        .none_of("saga_id", NOT_IDS, |it, bad| it.saga_id = bad.into())
        .refused(
            "a saga that is not there",
            Due(Code::NotFound, "SAGA_NOT_FOUND"),
            &[],
            |it| {
                it.saga_id = UNKNOWN_ID.into();
            },
        )
        .done()
}

fn retry_saga(known: &KnownData) -> MethodTable {
    let valid = RetrySagaRequest {
        saga_id: known.order.saga_id.clone(),
        wish: Some(a_wish()),
    };
    let table = Table::new("tercet.saga.v1.SagaAdminService/RetrySaga", valid);
    intervention(table, |it| (&mut it.saga_id, &mut it.wish)).done()
}

fn turn_back_saga(known: &KnownData) -> MethodTable {
    let valid = TurnBackSagaRequest {
        saga_id: known.order.saga_id.clone(),
        wish: Some(a_wish()),
    };
    let table = Table::new("tercet.saga.v1.SagaAdminService/TurnBackSaga", valid);
    intervention(table, |it| (&mut it.saga_id, &mut it.wish)).done()
}

/// No step of an order is skipped, whatever the version.
fn skip_step(known: &KnownData) -> MethodTable {
    let valid = SkipStepRequest {
        saga_id: known.order.saga_id.clone(),
        wish: Some(a_wish()),
    };
    let table = Table::new("tercet.saga.v1.SagaAdminService/SkipStep", valid);
    invalid_wishes(table, |it| (&mut it.saga_id, &mut it.wish))
        .refused(
            "the saga of an order",
            Due(Code::FailedPrecondition, "SAGA_STATE"),
            &[],
            |_| {},
        )
        .done()
}

fn close_saga(known: &KnownData) -> MethodTable {
    let valid = CloseSagaRequest {
        saga_id: known.order.saga_id.clone(),
        wish: Some(a_wish()),
        order_end: OrderEnd::Cancelled.into(),
        ..Default::default()
    };
    let table = Table::new("tercet.saga.v1.SagaAdminService/CloseSaga", valid);
    intervention(table, |it| (&mut it.saga_id, &mut it.wish))
        .none_of("order_end", [0, -1, 3], |it, bad| it.order_end = bad)
        .none_of("end", [-1, 3], |it, bad| it.end = bad)
        .bad("two ends that differ", ["order_end"], |it| {
            it.set_end(End::Done);
        })
        .refused(
            "a subject and an end",
            Due(Code::Aborted, "SAGA_CHANGED"),
            &[],
            |it| {
                it.saga_id.clone_from(&known.order.order_id);
                it.set_order_end(OrderEnd::Unspecified);
                it.set_end(End::Undone);
            },
        )
        .bad(
            "an empty message",
            [
                "saga_id",
                "wish.actor",
                "wish.reason",
                "wish.expected_version",
                "order_end",
            ],
            |it| *it = CloseSagaRequest::default(),
        )
        .done()
}

/// Far from any real version, so that an accepted request is rejected as stale.
fn a_wish() -> Wish {
    Wish {
        actor: "ann".to_owned(),
        reason: "a test".to_owned(),
        expected_version: 1_000_000,
    }
}

/// The requests that a change of an order's saga rejects.
fn intervention<M: Message + Clone>(
    table: Table<M>,
    parts: impl Fn(&mut M) -> (&mut String, &mut Option<Wish>),
) -> Table<M> {
    invalid_wishes(table, parts).refused(
        "a version that it does not have",
        Due(Code::Aborted, "SAGA_CHANGED"),
        &[],
        |_| {},
    )
}

/// Those that are rejected before the saga's version is compared.
fn invalid_wishes<M: Message + Clone>(
    table: Table<M>,
    parts: impl Fn(&mut M) -> (&mut String, &mut Option<Wish>),
) -> Table<M> {
    let wish = |it: &mut M, change: &dyn Fn(&mut Wish)| {
        parts(it).1.as_mut().into_iter().for_each(change);
    };
    table
        .none_of("saga_id", NOT_IDS, |it, bad| *parts(it).0 = bad.into())
        .none_of(
            "wish.actor",
            [String::new(), "\0".to_owned(), long(501)],
            |it, bad| wish(it, &|wish| wish.actor.clone_from(&bad)),
        )
        .none_of(
            "wish.reason",
            [" ".to_owned(), "a\nb".to_owned(), long(501)],
            |it, bad| wish(it, &|wish| wish.reason.clone_from(&bad)),
        )
        .none_of("wish.expected_version", [0, -1, i64::MIN], |it, bad| {
            wish(it, &|wish| wish.expected_version = bad);
        })
        .bad(
            "no such action",
            ["wish.actor", "wish.reason", "wish.expected_version"],
            |it| *parts(it).1 = None,
        )
        .refused(
            "a saga that is not there",
            Due(Code::NotFound, "SAGA_NOT_FOUND"),
            &[],
            |it| *parts(it).0 = UNKNOWN_ID.into(),
        )
}

/// Invalid for a step as well as for a reason.
fn not_words() -> [String; 3] {
    [" ".to_owned(), "\0".to_owned(), long(501)]
}
