//! Invalid requests to `PaymentService` and `PaymentAdminService`.

use tercet_contracts::{
    payment::v1::{
        ChargePaymentRequest, CheckPaymentRequest, DoubtPaymentRequest, GetPaymentRequest,
        GetProcessorDetailsRequest, ListDisputesRequest, ListFailedRefundsRequest,
        ListPaymentsRequest, RecordRepaymentRequest, RefundPartRequest, RefundPaymentRequest,
    },
    saga::v1::Direction,
};
use tercet_grpc_status::Code;
use uuid::Uuid;

use super::{
    command::context,
    known::{KnownData, at, forged},
    table::{Due, MethodTable, NOT_IDS, Table, UNKNOWN_ID, long},
};

const STEP: &str = "charge-payment";
const REUSED: Due = Due(Code::AlreadyExists, "PAYMENT_ID_REUSED");
const AMOUNTS: [i64; 3] = [0, -1, i64::MIN];
const CURRENCIES: [&str; 5] = ["", "eur", "EURO", "XYZ", "EUR\0"];

pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    vec![
        charge_payment(known),
        refund_payment(known),
        refund_part(known),
        reopen_payment(known),
        record_repayment(known),
        list_failed_refunds(known),
        get_payment(known),
        list_payments(known),
        list_disputes(known),
        get_processor_details(known),
        check_payment(known),
    ]
}

fn charge_payment(known: &KnownData) -> MethodTable {
    let valid = ChargePaymentRequest {
        context: Some(context(Uuid::now_v7(), STEP, Direction::Forward)),
        payment_id: Uuid::now_v7().to_string(),
        order_id: Uuid::now_v7().to_string(),
        amount_minor: 1,
        currency: "EUR".to_owned(),
        payment_method: "pm_card_visa".to_owned(),
        ..Default::default()
    };
    let cards = [
        "",
        "4242 4242 4242 4242",
        "pm\0",
        "pm_é",
        "cus_1:",
        "pm_1:cus_1",
        "cus_1:pm_1:pm_2",
        &long(129),
    ];
    let all = [
        "context",
        "payment_id",
        "order_id",
        "currency",
        "amount_minor",
        "payment_method",
    ];
    Table::new("tercet.payment.v1.PaymentService/ChargePayment", valid)
        .command(|it| &mut it.context)
        .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .none_of("amount_minor", AMOUNTS, |it, bad| it.amount_minor = bad)
        .none_of("currency", CURRENCIES, |it, bad| it.currency = bad.into())
        .none_of("payment_method", cards, |it, bad| {
            it.payment_method = bad.into();
        })
        .bad("all fields together", all, |it| {
            *it = ChargePaymentRequest::default();
        })
        .refused("the payment of another saga", REUSED, &[], |it| {
            it.payment_id.clone_from(&known.order.payment_id);
        })
        .done()
}

fn refund_payment(known: &KnownData) -> MethodTable {
    let valid = RefundPaymentRequest {
        context: Some(context(Uuid::now_v7(), STEP, Direction::Backward)),
        payment_id: Uuid::now_v7().to_string(),
        order_id: Uuid::now_v7().to_string(),
        amount_minor: 1,
        currency: "EUR".to_owned(),
    };
    let all = [
        "context",
        "payment_id",
        "order_id",
        "currency",
        "amount_minor",
    ];
    Table::new("tercet.payment.v1.PaymentService/RefundPayment", valid)
        .command(|it| &mut it.context)
        .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
        .none_of("order_id", NOT_IDS, |it, bad| it.order_id = bad.into())
        .none_of("amount_minor", AMOUNTS, |it, bad| it.amount_minor = bad)
        .none_of("currency", CURRENCIES, |it, bad| it.currency = bad.into())
        .bad("all fields together", all, |it| {
            *it = RefundPaymentRequest::default();
        })
        .refused("the payment of another saga", REUSED, &[], |it| {
            it.payment_id.clone_from(&known.order.payment_id);
        })
        .refused(
            "the payment of another saga, by one that has paid",
            REUSED,
            &[],
            |it| {
                let saga = known.other_order.saga_id.parse().unwrap();
                it.context = Some(context(saga, STEP, Direction::Backward));
                it.payment_id.clone_from(&known.order.payment_id);
            },
        )
        .done()
}

const NOT_FOUND: Due = Due(Code::NotFound, "PAYMENT_NOT_FOUND");
const NOT_REMARKS: [&str; 4] = ["", " ", "a\nb", "a\0"];

fn refund_part(known: &KnownData) -> MethodTable {
    let valid = RefundPartRequest {
        beyond_debt: false,
        refund_id: Uuid::now_v7().to_string(),
        payment_id: known.order.payment_id.clone(),
        amount_minor: i64::MAX,
        currency: "EUR".to_owned(),
        actor: "me".to_owned(),
        reason: "a broken cup".to_owned(),
    };
    let all = [
        "refund_id",
        "payment_id",
        "currency",
        "amount_minor",
        "actor",
        "reason",
    ];
    let too_large = Due(Code::FailedPrecondition, "REFUND_TOO_LARGE");
    Table::new("tercet.payment.v1.PaymentService/RefundPart", valid)
        .none_of("refund_id", NOT_IDS, |it, bad| it.refund_id = bad.into())
        .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
        .none_of("amount_minor", AMOUNTS, |it, bad| it.amount_minor = bad)
        .none_of("currency", CURRENCIES, |it, bad| it.currency = bad.into())
        .none_of("actor", NOT_REMARKS, |it, bad| it.actor = bad.into())
        .none_of("reason", NOT_REMARKS, |it, bad| it.reason = bad.into())
        .none_of("reason", [long(501).as_str()], |it, bad| {
            it.reason = bad.into();
        })
        .bad("all fields together", all, |it| {
            *it = RefundPartRequest::default();
        })
        .refused("no payment", NOT_FOUND, &[], |it| {
            it.payment_id = UNKNOWN_ID.into();
        })
        .bad("a third decimal", ["amount_minor"], |it| {
            (it.amount_minor, it.currency) = (5_124, "KWD".to_owned());
        })
        .refused("more than is left", too_large, &[], |_| {})
        .done()
}

fn reopen_payment(known: &KnownData) -> MethodTable {
    let valid = DoubtPaymentRequest {
        payment_id: known.order.payment_id.clone(),
        actor: "me".to_owned(),
        reason: "the settlement report has it".to_owned(),
    };
    let state = Due(Code::FailedPrecondition, "PAYMENT_STATE");
    Table::new("tercet.payment.v1.PaymentService/DoubtPayment", valid)
        .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
        .none_of("actor", NOT_REMARKS, |it, bad| it.actor = bad.into())
        .none_of("reason", NOT_REMARKS, |it, bad| it.reason = bad.into())
        .bad(
            "all fields together",
            ["payment_id", "actor", "reason"],
            |it| {
                *it = DoubtPaymentRequest::default();
            },
        )
        .refused("no payment", NOT_FOUND, &[], |it| {
            it.payment_id = UNKNOWN_ID.into();
        })
        .refused("one that was charged", state, &[], |_| {})
        .done()
}

fn record_repayment(known: &KnownData) -> MethodTable {
    let valid = RecordRepaymentRequest {
        beyond_debt: false,
        payment_id: known.order.payment_id.clone(),
        amount_minor: 1,
        currency: "EUR".to_owned(),
        actor: "me".to_owned(),
        reason: "a bank transfer".to_owned(),
    };
    let all = ["payment_id", "currency", "amount_minor", "actor", "reason"];
    let not_owed = Due(Code::FailedPrecondition, "REPAYMENT_NOT_OWED");
    Table::new("tercet.payment.v1.PaymentService/RecordRepayment", valid)
        .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
        .none_of("amount_minor", AMOUNTS, |it, bad| it.amount_minor = bad)
        .none_of("currency", CURRENCIES, |it, bad| it.currency = bad.into())
        .none_of("reason", NOT_REMARKS, |it, bad| it.reason = bad.into())
        .bad("all fields together", all, |it| {
            *it = RecordRepaymentRequest::default();
        })
        .refused("no payment", NOT_FOUND, &[], |it| {
            it.payment_id = UNKNOWN_ID.into();
        })
        .refused("nothing is owed", not_owed, &[], |_| {})
        .done()
}

fn list_failed_refunds(known: &KnownData) -> MethodTable {
    let tokens = [&known.pages.orders, &known.pages.payments];
    let method = "tercet.payment.v1.PaymentService/ListFailedRefunds";
    Table::new(method, ListFailedRefundsRequest::default())
        .pages(tokens, |it| &mut it.page_size, |it| &mut it.page_token)
        .done()
}

fn get_payment(known: &KnownData) -> MethodTable {
    let valid = GetPaymentRequest {
        payment_id: known.order.payment_id.clone(),
    };
    Table::new("tercet.payment.v1.PaymentService/GetPayment", valid)
        .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
        .refused("no payment", NOT_FOUND, &[], |it| {
            it.payment_id = UNKNOWN_ID.into();
        })
        .done()
}

fn list_payments(known: &KnownData) -> MethodTable {
    let pages = &known.pages;
    let tokens = [
        &pages.orders,
        &pages.stock,
        &forged(&pages.payments, at(i64::MAX)),
        &forged(&pages.payments, at(i64::MIN)),
        &forged(&pages.payments, at(-300_000_000_000_000_000)),
    ];
    Table::new(
        "tercet.payment.v1.PaymentService/ListPayments",
        ListPaymentsRequest::default(),
    )
    .pages(tokens, |it| &mut it.page_size, |it| &mut it.page_token)
    .none_of("state", [-1, 8, i32::MAX], |it, bad| it.state = bad)
    .bad("the page of another filter", ["page_token"], |it| {
        it.state = 3;
        it.page_token.clone_from(&pages.payments);
    })
    .bad(
        "all fields together",
        ["page_size", "state", "page_token"],
        |it| {
            *it = ListPaymentsRequest {
                page_size: -1,
                page_token: "?".to_owned(),
                state: 99,
            };
        },
    )
    .done()
}

fn list_disputes(known: &KnownData) -> MethodTable {
    let tokens = [&known.pages.orders, &known.pages.payments];
    let method = "tercet.payment.v1.PaymentAdminService/ListDisputes";
    Table::new(method, ListDisputesRequest::default())
        .pages(tokens, |it| &mut it.page_size, |it| &mut it.page_token)
        .none_of("state", [-1, 4, i32::MAX], |it, bad| it.state = bad)
        .done()
}

fn get_processor_details(known: &KnownData) -> MethodTable {
    let valid = GetProcessorDetailsRequest {
        payment_id: known.order.payment_id.clone(),
    };
    Table::new(
        "tercet.payment.v1.PaymentAdminService/GetProcessorDetails",
        valid,
    )
    .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
    .refused("no payment", NOT_FOUND, &[], |it| {
        it.payment_id = UNKNOWN_ID.into();
    })
    .done()
}

fn check_payment(known: &KnownData) -> MethodTable {
    let valid = CheckPaymentRequest {
        payment_id: known.order.payment_id.clone(),
    };
    Table::new("tercet.payment.v1.PaymentAdminService/CheckPayment", valid)
        .none_of("payment_id", NOT_IDS, |it, bad| it.payment_id = bad.into())
        .refused("no payment", NOT_FOUND, &[], |it| {
            it.payment_id = UNKNOWN_ID.into();
        })
        .done()
}
