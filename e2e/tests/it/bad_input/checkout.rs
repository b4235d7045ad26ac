//! Invalid requests about holds and challenges.

use std::time::Duration;

use tercet_contracts::{
    order::v1::{CheckChallengeRequest, GetChallengeRequest},
    payment::v1::{
        CapturePaymentRequest, GetEndedWaitsRequest, GetPaymentChallengeRequest,
        HoldPaymentRequest, WaitingCommand,
    },
    saga::v1::Direction::Forward,
};
use tercet_grpc_status::Code;
use uuid::Uuid;

use super::{
    command::context,
    known::KnownData,
    table::{Due, MethodTable, NOT_IDS, Table, long},
};

pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    let (order_id, payment_id) = (
        || known.order.order_id.clone(),
        || known.order.payment_id.clone(),
    );
    let capture = CapturePaymentRequest {
        context: Some(context(Uuid::now_v7(), "capture-payment", Forward)),
        payment_id: payment_id(),
    };
    vec![
        hold_payment(),
        get_ended_waits(payment_id()),
        Table::new("tercet.payment.v1.PaymentService/CapturePayment", capture)
            .command(|it| &mut it.context)
            .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
            .refused(
                "the payment of another saga",
                Due(Code::NotFound, "PAYMENT_NOT_FOUND"),
                &[],
                |_| (),
            )
            .done(),
        Table::new(
            "tercet.payment.v1.PaymentService/GetPaymentChallenge",
            GetPaymentChallengeRequest {
                payment_id: payment_id(),
            },
        )
        .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
        .done(),
        Table::new(
            "tercet.order.v1.OrderService/GetChallenge",
            GetChallengeRequest {
                order_id: order_id(),
            },
        )
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .refused(
            "a finished order",
            Due(Code::FailedPrecondition, "NO_CHALLENGE"),
            &[],
            |_| (),
        )
        .done(),
        Table::new(
            "tercet.order.v1.OrderService/CheckChallenge",
            CheckChallengeRequest {
                order_id: order_id(),
                ..Default::default()
            },
        )
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .done(),
    ]
}

fn hold_payment() -> MethodTable {
    let valid = HoldPaymentRequest {
        context: Some(context(Uuid::now_v7(), "hold-payment", Forward)),
        payment_id: Uuid::now_v7().to_string(),
        order_id: Uuid::now_v7().to_string(),
        amount_minor: 1,
        currency: "EUR".to_owned(),
        payment_method: "pm_card_visa".to_owned(),
        challenge_ttl: Some(Duration::from_mins(1).into()),
        ..Default::default()
    };
    let urls = [
        "/paid",
        "shop.example",
        "https://a b",
        "https://a\0",
        "https://a/?payment_intent_client_secret=x",
        &long(501),
    ];
    Table::new("tercet.payment.v1.PaymentService/HoldPayment", valid)
        .command(|it| &mut it.context)
        .none_of("return_url", urls, |it, bad| it.return_url = bad.into())
        .none_of("reference", ["a\0", " 1", &long(65)], |it, bad| {
            it.reference = bad.into();
        })
        .none_of("challenge_ttl", [None, Some(0), Some(86_401)], |it, bad| {
            it.challenge_ttl = bad.map(|it| Duration::from_secs(it).into());
        })
        .done()
}

fn get_ended_waits(payment_id: String) -> MethodTable {
    let context = context(Uuid::now_v7(), "hold-payment", Forward);
    let commands = vec![WaitingCommand {
        saga_id: context.saga_id,
        command_id: context.command_id,
        payment_id,
    }];
    let valid = GetEndedWaitsRequest { commands };
    Table::new("tercet.payment.v1.PaymentService/GetEndedWaits", valid)
        .none_of("commands", [0, 501], |it, count| {
            it.commands = vec![it.commands[0].clone(); count];
        })
        .none_of("commands", NOT_IDS, |it, bad| {
            it.commands[0].saga_id = bad.into();
        })
        .none_of("commands", NOT_IDS, |it, bad| {
            it.commands[0].payment_id = bad.into();
        })
        .none_of("commands", ["", "a\0"], |it, bad| {
            it.commands[0].command_id = bad.into();
        })
        .done()
}
