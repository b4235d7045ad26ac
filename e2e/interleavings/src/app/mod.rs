//! The handlers of payment-service on one order's rows. The decisions are its domain's.

#[path = "../../../../services/payment/src/app/attempt/mod.rs"]
#[allow(dead_code, unused_imports, reason = "payment-service uses the rest")]
mod attempt;
mod replay;
mod save;
mod worker;

use std::{collections::BTreeMap, time::Duration};

use anyhow::{Context as _, bail, ensure};
use uuid::Uuid;

pub(crate) use self::worker::steps;
use crate::{
    domain::{
        Capture, CommandRef, Currency, Hold, HoldStage, Money, PaymentMethod, RefundId, Status,
        Work,
        payment::{Payment, PaymentDecision, Undo},
        refund::{Origin, Refund},
    },
    network::{Key, PaymentCommand, Reply},
    rows::{NOW, PRICE, Payments},
    store::payments::Record,
    world::World,
};

impl Payments {
    fn row(&mut self) -> anyhow::Result<&mut Record> {
        self.row.as_mut().context("the payment does not exist")
    }

    fn insert(
        &mut self,
        status: Status,
        charge: Option<&Key>,
        hold: Option<Hold>,
    ) -> anyhow::Result<()> {
        ensure!(self.row.is_none(), "the payment exists already");
        let payment = Payment {
            id: Uuid::nil().into(),
            order_id: Uuid::nil().into(),
            status,
            amount: Money::new(PRICE, Currency::parse("EUR")?)?,
            captured_minor: 0,
            refunded_minor: 0,
            returned_minor: 0,
            returning_minor: 0,
            earlier_goodwill_minor: 0,
            goodwill_minor: 0,
            delayed_refund_minor: 0,
            pending_outside_minor: 0,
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
            created_at: NOW,
            updated_at: NOW,
        };
        self.row = Some(Record {
            payment,
            payment_method: Some(PaymentMethod::parse("pm_card")?),
            charge: charge.map(command_ref),
            undo: None,
            trace_context: BTreeMap::new(),
            attempts: 0,
            create_key_is_old: false,
            reference: None,
            hold,
            returning: None,
        });
        Ok(())
    }

    /// Its keys follow those of the earlier refunds.
    fn open_refund_of_remainder(&mut self, payment: &Payment) -> anyhow::Result<()> {
        self.refunds += 1;
        let id = Uuid::from_u128(self.refunds.into()).into();
        let amount = Money::new(payment.saga_refund_minor(), payment.amount.currency())?;
        self.open_refund(id, amount, payment.remainder_origin(), self.keys_used)
    }

    fn open_refund(
        &mut self,
        id: RefundId,
        amount: Money,
        origin: Origin,
        key_number: i32,
    ) -> anyhow::Result<()> {
        let refund = Refund {
            id,
            amount,
            origin,
            is_for_debt: false,
            key_number,
            key_is_old: false,
        };
        ensure!(
            self.open_refund.replace(refund).is_none(),
            "the payment gets a second open refund"
        );
        Ok(())
    }
}

impl World {
    pub(crate) fn change_payment(
        &mut self,
        key: &Key,
        command: PaymentCommand,
        nothing_to_undo: bool,
    ) -> anyhow::Result<()> {
        match command {
            PaymentCommand::Charge | PaymentCommand::Hold => {
                let hold = (command == PaymentCommand::Hold).then_some(Hold {
                    stage: HoldStage::Requested,
                    return_url: None,
                    challenge_until: NOW,
                    challenge_left: Duration::from_mins(15),
                    capture: None,
                });
                self.payment.insert(Status::Charging, Some(key), hold)?;
                self.payment.claim()
            }
            PaymentCommand::Capture => self.capture(key),
            PaymentCommand::Refund if nothing_to_undo => {
                self.payment.insert(Status::Voided, None, None)?;
                self.finish(key, Reply::PaymentVoided)
            }
            PaymentCommand::Refund => self.refund(key),
            PaymentCommand::RefundReturn(share) => self.refund_return(key, share),
        }
    }

    /// A command is repeated while it is open.
    pub(crate) fn resume_payment(
        &mut self,
        key: &Key,
        command: PaymentCommand,
    ) -> anyhow::Result<()> {
        self.payment.make_due();
        match command {
            PaymentCommand::RefundReturn(share) => self.refund_return(key, share),
            _ => Ok(()),
        }
    }

    fn capture(&mut self, key: &Key) -> anyhow::Result<()> {
        let row = self.payment.row()?;
        let hold = row.hold.as_mut().context("the payment is no hold")?;
        let (decision, work) = match row.payment.request_capture(hold.stage) {
            Capture::Begin => (without_events(row.payment.clone()), Work::Continue),
            Capture::Done(decision) => (*decision, Work::Done),
            Capture::NotHeld => bail!("the capture finds no hold"),
        };
        (hold.stage, hold.capture) = (HoldStage::Capturing, Some(command_ref(key)));
        self.save(decision, None, false, work)
    }

    fn refund(&mut self, key: &Key) -> anyhow::Result<()> {
        let (row, command) = (self.payment.row()?, command_ref(key));
        let undo = row.payment.request_undo(command.refund_origin());
        row.undo = Some(command);
        match undo {
            Undo::Wait(payment) => {
                row.payment = payment;
                self.payment.make_due();
                Ok(())
            }
            Undo::Refund(payment) => {
                self.payment.open_refund_of_remainder(&payment)?;
                self.save(without_events(payment), None, false, Work::Continue)
            }
            Undo::Done(decision) => self.save(decision, None, false, Work::Done),
            Undo::InProgress => bail!("a refund is in progress already"),
        }
    }

    fn refund_return(&mut self, key: &Key, share: i64) -> anyhow::Result<()> {
        let row = self.payment.row()?;
        if row.payment.status.is_open() {
            return Ok(());
        }
        let Ok(amount) = Money::new(
            row.payment.returnable_minor(share),
            row.payment.amount.currency(),
        ) else {
            return self.finish(key, Reply::PaymentRefunded(0));
        };
        let after = row.payment.start_return(share, amount)?;
        row.returning = Some(command_ref(key));
        self.payment
            .open_refund(key.saga_id.into(), amount, Origin::Return, 0)?;
        self.save(without_events(after), None, false, Work::Continue)
    }
}

fn without_events(payment: Payment) -> PaymentDecision {
    PaymentDecision {
        payment,
        events: Vec::new(),
    }
}

fn command_ref(key: &Key) -> CommandRef {
    CommandRef {
        saga_id: key.saga_id,
        step: key.step.clone(),
        command_id: key.command_id(),
    }
}
