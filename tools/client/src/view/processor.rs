//! What the card processor has reported about payments: disputes, pending refunds and its errors.

use serde::Serialize;
use tercet_contracts::payment::v1 as pb;

use super::{DisputeView, PaymentDetails, PaymentView, clock, declare::view, money, timestamp};
use crate::screen::{Record, TextStyle, Tone, hanging};

view! {
    pub struct DisputeDetailsView from details: pb::DisputeDetails {
        #[serde(flatten)]
        dispute: DisputeView = details.dispute.clone().unwrap_or_default().into(),
        payment_id: String,
        order_id: String,
        currency: String,
        /// `NEEDS_RESPONSE`, `PREVENTED` …
        processor_status: String,
        withdrawn_minor: i64,
        reinstated_minor: i64,
        create_time: Option<String> = timestamp(details.dispute.and_then(|it| it.create_time)),
    }
}

view! {
    pub struct PendingRefundView from refund: pb::PendingRefund {
        refund_id: String,
        amount_minor: i64,
        /// `INSUFFICIENT_FUNDS`, `REQUIRES_ACTION` …
        pending_reason: String,
        pending_time: Option<String> = timestamp(refund.pending_time),
    }
}

view! {
    pub struct ProcessorView from details: pb::GetProcessorDetailsResponse {
        disputes: Vec<DisputeDetailsView> = details.disputes.into_iter().map(Into::into).collect(),
        pending_refund: Option<PendingRefundView> = details.pending_refund.map(Into::into),
        gateway_call_count: i64,
        is_check_queued: bool,
    }
}

/// A payment with all that is known about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WholePaymentView {
    #[serde(flatten)]
    details: PaymentDetails,
    /// `None` if it could not be read: only operators may.
    processor: Option<ProcessorView>,
}

impl DisputeDetailsView {
    /// With the processor's status, where that says more: `WON (PREVENTED)`.
    fn status(&self) -> String {
        let (state, status) = (&self.dispute.state, &self.processor_status);
        if status.is_empty() || status == state {
            state.clone()
        } else {
            format!("{state} ({status})")
        }
    }
}

impl Record for DisputeDetailsView {
    const HEADINGS: &'static [&'static str] =
        &["DISPUTE", "PAYMENT", "STATE", "WITHDRAWN", "RETURNED"];
    const EMPTY: &'static str = "no disputes";

    fn cells(&self) -> Vec<(String, Tone)> {
        let sum = |minor| (money(minor, &self.currency), Tone::Number);
        vec![
            (self.dispute.dispute_id.clone(), Tone::Plain),
            (self.payment_id.clone(), Tone::Plain),
            (self.status(), Tone::Plain),
            sum(self.withdrawn_minor),
            sum(self.reinstated_minor),
        ]
    }
}

impl WholePaymentView {
    pub fn new(details: PaymentDetails, processor: Option<ProcessorView>) -> Self {
        Self { details, processor }
    }

    /// The details that the payment's row in a table does not show.
    pub fn draw_rest(&self, style: TextStyle) -> String {
        let mut lines = self.money_lines(style);
        lines.push(self.details.draw_rest(style));
        let calls = &self.details.gateway_calls;
        let count = self.processor.as_ref().map(|it| it.gateway_call_count);
        if let Some(count) =
            count.filter(|it| usize::try_from(*it).is_ok_and(|it| it > calls.len()))
        {
            lines.push(style.dim(&format!("the latest {} of {count} calls", calls.len())));
        }
        let mut explained = Vec::new();
        for call in calls.iter().filter(|it| !it.detail.is_empty()) {
            // The text is the processor's, and must not control the terminal.
            let detail = call.detail.replace(char::is_control, " ");
            let line = hanging(&format!("{}: {detail}", call.operation), 2, style);
            if !explained.contains(&line) {
                explained.push(line);
            }
        }
        lines.extend(explained);
        lines.join("\n")
    }

    fn money_lines(&self, style: TextStyle) -> Vec<String> {
        let Some(processor) = &self.processor else {
            return Vec::new();
        };
        let sum = |minor| money(minor, &self.details.payment.currency);
        let pending = processor.pending_refund.iter().map(|it| {
            let (amount, since) = (sum(it.amount_minor), clock(it.pending_time.as_deref()));
            let reason = Some(it.pending_reason.as_str()).filter(|it| !it.is_empty());
            let reason = reason.unwrap_or("no reason given");
            style.warn(&format!(
                "a refund of {amount} is pending at the card processor since {since} ({reason})"
            ))
        });
        let disputes = processor.disputes.iter().map(|it| {
            let (withdrawn, returned) = (sum(it.withdrawn_minor), sum(it.reinstated_minor));
            let (id, status) = (&it.dispute.dispute_id, it.status());
            format!("{withdrawn} withdrawn and {returned} returned by {id}: {status}")
        });
        pending.chain(disputes).collect()
    }
}

impl Record for WholePaymentView {
    const HEADINGS: &'static [&'static str] = PaymentView::HEADINGS;
    const EMPTY: &'static str = PaymentView::EMPTY;

    fn cells(&self) -> Vec<(String, Tone)> {
        self.details.cells()
    }
}
