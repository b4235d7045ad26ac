//! `Hash` for the services' types, by which the search knows a world again. Each pattern names all fields, so a new one
//! cannot be forgotten. Those with `_` are the same in all worlds, or follow from the others.

use std::{
    hash::{Hash, Hasher},
    mem::discriminant,
};

use tercet_saga::Instance;

use crate::{
    domain::{Hold, Reason, RefundState, payment::Payment, refund::Refund},
    rows::{Inventory, Live, Shop},
    store::payments::Record,
};

impl Hash for Shop {
    fn hash<H: Hasher>(&self, to: &mut H) {
        let Self {
            state,
            after_sale,
            saga,
            has_cancelled,
            placed: _,
        } = self;
        (
            discriminant(state),
            format!("{after_sale:?}"),
            saga,
            has_cancelled,
        )
            .hash(to);
    }
}

impl Hash for Live {
    fn hash<H: Hasher>(&self, to: &mut H) {
        discriminant(self).hash(to);
        match self {
            Self::Place(it) => {
                it.data.customer_present.hash(to);
                saga(it, to);
            }
            Self::Cancel(it) => saga(it, to),
            Self::Return(it) => saga(it, to),
        }
    }
}

#[rustfmt::skip]
pub(crate) fn saga<D: std::fmt::Debug>(saga: &Instance<D>, to: &mut impl Hasher) {
    let Instance {
        saga_id, status, stuck_reason, step, direction, wait, waiting_reason, attempt, epoch, learned,
        command_id: _, asks: _, version: _, data: _, failure: _, started_at: _, step_since: _, next_action_at: _,
    } = saga;
    (discriminant(status), discriminant(direction), discriminant(wait), format!("{learned:?}")).hash(to);
    (saga_id, stuck_reason, step, waiting_reason, attempt, epoch).hash(to);
}

impl Hash for Inventory {
    #[rustfmt::skip]
    fn hash<H: Hasher>(&self, to: &mut H) {
        let Self { guards, reservation, sold, reserved, is_restocked, of_competitor: _ } = self;
        (guards, reservation.as_ref().map(discriminant), sold, reserved, is_restocked).hash(to);
    }
}

impl Hash for Record {
    #[rustfmt::skip]
    fn hash<H: Hasher>(&self, to: &mut H) {
        let Self {
            payment, charge, undo, returning, attempts, hold,
            payment_method: _, trace_context: _, create_key_is_old: _, reference: _,
        } = self;
        let commands = [charge, undo, returning].map(|it| it.as_ref().map(|it| &it.command_id));
        (payment, commands, attempts, hold).hash(to);
    }
}

impl Hash for Hold {
    #[rustfmt::skip]
    fn hash<H: Hasher>(&self, to: &mut H) {
        let Self { stage, challenge_left, capture: _, return_url: _, challenge_until: _ } = self;
        (discriminant(stage), challenge_left).hash(to);
    }
}

impl Hash for Payment {
    #[rustfmt::skip]
    fn hash<H: Hasher>(&self, to: &mut H) {
        let Self {
            status, captured_minor, refunded_minor, owed_minor, gateway_intent_id, undo, is_reopened, reported_reason,
            id: _, order_id: _, amount: _, refund_failure: _, repaid_minor: _, disputed_minor: _, charged_back_minor: _,
            returned_minor: _, returning_minor: _, earlier_goodwill_minor: _,
            goodwill_minor: _, delayed_refund_minor: _, pending_outside_minor: _,
            version: _, created_at: _, updated_at: _,
            decline_reason, // its text is only passed on
        } = self;
        (discriminant(status), undo.as_ref().map(discriminant), reported_reason.as_ref().map(Reason::as_str)).hash(to);
        (captured_minor, refunded_minor, owed_minor, gateway_intent_id, is_reopened, decline_reason.is_some()).hash(to);
    }
}

impl Hash for Refund {
    #[rustfmt::skip]
    fn hash<H: Hasher>(&self, to: &mut H) {
        let Self { id, amount, origin, is_for_debt, key_number, key_is_old } = self;
        (id, amount.minor(), discriminant(origin), is_for_debt, key_number, key_is_old).hash(to);
    }
}

impl Hash for RefundState {
    fn hash<H: Hasher>(&self, to: &mut H) {
        discriminant(self).hash(to);
    }
}
