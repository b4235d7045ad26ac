//! Payments and refunds.

use tercet_contracts::payment::v1 as pb;

use super::{declare::view, money, state, timestamp};
use crate::screen::{Record, TextStyle, Tone, table};

view! {
    pub struct PaymentView from payment: pb::Payment {
        payment_id: String,
        order_id: String,
        /// `CHARGED`, `REFUNDING` …
        state: String = state(payment.state().as_str_name(), "STATE_"),
        currency: String,
        captured_minor: i64,
        refunded_minor: i64,
        /// Granted to the customer, and neither paid back nor on its way.
        owed_minor: i64,
        pending_refund_minor: i64,
        /// Owed as well if a lost dispute was about other goods than those that came back.
        unclear_minor: i64,
        /// What the customer has got back beyond what they have paid.
        overpaid_minor: i64,
        refund_failure_reason: String,
        repaid_minor: i64,
        disputed_minor: i64,
        charged_back_minor: i64,
        gateway_payment_id: String,
        /// The requested amount.
        amount_minor: i64,
        decline_reason: String,
        create_time: Option<String> = timestamp(payment.create_time),
    }
}

/// Why a payment with this `refund_failure_reason` has a debt.
pub fn debt_cause(reason: &str) -> String {
    let cause = match reason {
        "DISPUTE_WON_LATE" => "the bank has reversed a lost dispute that stood for a refund",
        "CHARGE_DISPUTED" => "the card processor refuses a refund after a lost dispute",
        "FAILED_BEFORE_RESTORE" => "a debt is older than a restore",
        _ => "a refund failed",
    };
    format!("{cause} ({reason})")
}

impl PaymentView {
    /// What a person must decide or know about its money, in sentences without their full stop.
    pub fn notices(&self) -> Vec<String> {
        let sum = |minor| money(minor, &self.currency);
        let mut notices = Vec::new();
        if self.owed_minor > 0 {
            let (cause, owed) = (
                debt_cause(&self.refund_failure_reason),
                sum(self.owed_minor),
            );
            notices.push(format!("{cause}: the customer waits for {owed}"));
        }
        if self.unclear_minor > 0 {
            let unclear = sum(self.unclear_minor);
            notices.push(format!("a lost dispute counts as a refund of {unclear}: if it was about other goods, the customer still lacks that"));
        }
        if self.overpaid_minor > 0 {
            notices.push(format!(
                "the customer has got back {} more than they have paid",
                sum(self.overpaid_minor)
            ));
        }
        notices
    }

    /// [`state`](Self#structfield.state) as the API's enum.
    pub fn payment_state(&self) -> pb::payment::State {
        pb::payment::State::from_str_name(&format!("STATE_{}", self.state)).unwrap_or_default()
    }
}

view! {
    pub struct RefundView from refund: pb::Refund {
        refund_id: String,
        payment_id: String,
        /// `OPEN`, `SUCCEEDED`, `REFUSED`, `FAILED`.
        state: String = state(refund.state().as_str_name(), "STATE_"),
        currency: String,
        amount_minor: i64,
    }
}

view! {
    pub struct DisputeView from dispute: pb::Dispute {
        dispute_id: String,
        /// `OPEN`, `WON`, `LOST`.
        state: String = state(dispute.state().as_str_name(), "STATE_"),
        amount_minor: i64,
        reason: String,
    }
}

view! {
    pub struct GatewayCallView from call: pb::GatewayCall {
        operation: String,
        result: String,
        detail: String,
        request_id: String,
        record_time: Option<String> = timestamp(call.record_time),
    }
}

/// A payment with its disputes and the latest calls to the card processor.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct PaymentDetails {
    #[serde(flatten)]
    pub payment: PaymentView,
    pub disputes: Vec<DisputeView>,
    pub gateway_calls: Vec<GatewayCallView>,
}

impl From<pb::GetPaymentResponse> for PaymentDetails {
    fn from(response: pb::GetPaymentResponse) -> Self {
        Self {
            payment: response.payment.unwrap_or_default().into(),
            disputes: response.disputes.into_iter().map(Into::into).collect(),
            gateway_calls: response.gateway_calls.into_iter().map(Into::into).collect(),
        }
    }
}

impl PaymentDetails {
    /// The details that the payment's row in a table does not show.
    pub fn draw_rest(&self, style: TextStyle) -> String {
        let it = &self.payment;
        let sum = |minor| money(minor, &it.currency);
        let mut lines: Vec<_> = it
            .notices()
            .iter()
            .map(|notice| style.bad(notice))
            .collect();
        if it.pending_refund_minor > 0 {
            lines.push(format!(
                "{} on its way to the customer",
                sum(it.pending_refund_minor)
            ));
        }
        if it.repaid_minor > 0 {
            lines.push(format!(
                "{} repaid without the card processor",
                sum(it.repaid_minor)
            ));
        }
        lines.extend(self.disputes.iter().map(|it| {
            let (id, amount) = (&it.dispute_id, sum(it.amount_minor));
            format!("dispute {id}: {amount} {} ({})", it.state, it.reason)
        }));
        lines.push(table(&self.gateway_calls, style));
        lines.join("\n")
    }
}

impl Record for PaymentDetails {
    const HEADINGS: &'static [&'static str] = PaymentView::HEADINGS;
    const EMPTY: &'static str = PaymentView::EMPTY;

    fn cells(&self) -> Vec<(String, Tone)> {
        self.payment.cells()
    }
}

/// A payment in the list of failed refunds.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct FailedRefundView(PaymentView);

impl From<pb::Payment> for FailedRefundView {
    fn from(payment: pb::Payment) -> Self {
        Self(payment.into())
    }
}

impl Record for FailedRefundView {
    const HEADINGS: &'static [&'static str] = &["PAYMENT", "OWED", "REASON"];
    const EMPTY: &'static str = "no failed refunds";

    fn cells(&self) -> Vec<(String, Tone)> {
        let Self(it) = self;
        vec![
            (it.payment_id.clone(), Tone::Plain),
            (money(it.owed_minor, &it.currency), Tone::Number),
            (it.refund_failure_reason.clone(), Tone::Bad),
        ]
    }
}

impl Record for GatewayCallView {
    const HEADINGS: &'static [&'static str] = &["CALL", "RESULT", "REQUEST ID"];
    const EMPTY: &'static str = "no calls to the card processor";

    fn cells(&self) -> Vec<(String, Tone)> {
        let cells = [&self.operation, &self.result, &self.request_id];
        cells.map(|cell| (cell.clone(), Tone::Plain)).into()
    }
}

impl Record for PaymentView {
    const HEADINGS: &'static [&'static str] = &["PAYMENT", "STATE", "CAPTURED", "REFUNDED"];
    const EMPTY: &'static str = "no payments";

    fn cells(&self) -> Vec<(String, Tone)> {
        let sum = |minor| (money(minor, &self.currency), Tone::Number);
        vec![
            (self.payment_id.clone(), Tone::Plain),
            (self.state.clone(), Tone::Plain),
            sum(self.captured_minor),
            sum(self.refunded_minor),
        ]
    }
}

impl Record for RefundView {
    const HEADINGS: &'static [&'static str] = &["REFUND", "STATE", "AMOUNT"];
    const EMPTY: &'static str = "no refunds";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.refund_id.clone(), Tone::Plain),
            (self.state.clone(), Tone::Plain),
            (money(self.amount_minor, &self.currency), Tone::Number),
        ]
    }
}
