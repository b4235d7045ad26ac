//! Invalid requests to `InboxAdminService`.

use serde_json::json;
use tercet_contracts::inbox::v1::{
    DiscardDeadLetterRequest, GetDeadLetterRequest, ListDeadLettersRequest,
    RedriveDeadLetterRequest,
};
use tercet_grpc_status::Code;

use super::{
    known::{KnownData, forged},
    table::{Due, MethodTable, Table, long},
};

const NOT_FOUND: Due = Due(Code::NotFound, "DEAD_LETTER_NOT_FOUND");
const NO_REMARKS: [&str; 3] = ["", "  ", "a\0b"];

pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    vec![
        list_dead_letters(known),
        get_dead_letter(),
        redrive_dead_letter(),
        discard_dead_letter(),
    ]
}

fn list_dead_letters(known: &KnownData) -> MethodTable {
    let pages = &known.pages;
    let tokens = [&pages.orders, &forged(&pages.sagas, json!("seven"))];
    Table::new(
        "tercet.inbox.v1.InboxAdminService/ListDeadLetters",
        ListDeadLettersRequest::default(),
    )
    .pages(tokens, |it| &mut it.page_size, |it| &mut it.page_token)
    .bad("all fields together", ["page_size", "page_token"], |it| {
        *it = ListDeadLettersRequest {
            page_size: -1,
            page_token: "?".to_owned(),
            include_redriven: true,
        };
    })
    .done()
}

fn get_dead_letter() -> MethodTable {
    let valid = GetDeadLetterRequest { dead_letter_id: 1 };
    let method = "tercet.inbox.v1.InboxAdminService/GetDeadLetter";
    [i64::MIN, -1, 0, 7, i64::MAX]
        .into_iter()
        .fold(Table::new(method, valid), |table, id| {
            let what = format!("dead_letter_id = {id}");
            table.refused(&what, NOT_FOUND, &[], |it| it.dead_letter_id = id)
        })
        .done()
}

fn redrive_dead_letter() -> MethodTable {
    let valid = RedriveDeadLetterRequest {
        dead_letter_id: 1,
        actor: "ann".to_owned(),
        reason: "it can be read now".to_owned(),
    };
    Table::new("tercet.inbox.v1.InboxAdminService/RedriveDeadLetter", valid)
        .none_of("actor", NO_REMARKS, |it, bad| it.actor = bad.into())
        .none_of("reason", NO_REMARKS, |it, bad| it.reason = bad.into())
        .bad("all fields together", ["actor", "reason"], |it| {
            it.actor = long(501);
            it.reason = long(501);
        })
        .refused("one that is not there", NOT_FOUND, &[], |it| {
            it.dead_letter_id = 7;
        })
        .done()
}

fn discard_dead_letter() -> MethodTable {
    let valid = DiscardDeadLetterRequest {
        dead_letter_id: 1,
        actor: "ann".to_owned(),
        reason: "it can never be read".to_owned(),
    };
    Table::new("tercet.inbox.v1.InboxAdminService/DiscardDeadLetter", valid)
        .none_of("actor", NO_REMARKS, |it, bad| it.actor = bad.into())
        .none_of("reason", NO_REMARKS, |it, bad| it.reason = bad.into())
        .refused("one that is not there", NOT_FOUND, &[], |it| {
            it.dead_letter_id = 7;
        })
        .done()
}
