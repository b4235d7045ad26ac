//! Charges of a payment beside the one that it has recorded.

use futures::{StreamExt as _, TryStreamExt as _};
use uuid::Uuid;

use crate::{
    Api, History,
    objects::{Dispute, Intent, Refund},
    periods::Period,
};

/// A repeated charge most often comes within this time, and the card processor's clock differs by less.
const NEAR_SECONDS: i64 = 600;
/// Of each period. It is two pages, because the shop's payments share the card processor's rate limit.
const INTENTS_MAX: usize = 200;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExtraCharge {
    pub intent_id: String,
    /// Less what was refunded outside Tercet, and what lost disputes have returned.
    pub kept_minor: i64,
    /// In upper case.
    pub currency: String,
}

impl History {
    /// `None` if it has captured nothing, or is the `recorded` intent of its payment.
    pub fn as_extra_charge(&self, recorded: &str) -> Option<ExtraCharge> {
        let intent = &self.intent;
        // Tercet refunds only the recorded intent. Its refund of another one would be a bug, which must stay visible.
        let outside = self.refunds.iter().filter(|it| it.refund_id().is_none());
        let refunded = outside
            .filter(|it| it.status() == "succeeded")
            .map(|it| it.amount);
        let disputes = self.disputes.iter().map(Dispute::withheld);
        let lost = disputes
            .filter(|it| it.status == "lost")
            .map(|it| it.amount);
        (intent.is_captured() && intent.id != recorded).then(|| ExtraCharge {
            intent_id: intent.id.clone(),
            kept_minor: (intent.amount_received - refunded.chain(lost).sum::<i64>()).max(0),
            currency: intent.currency.to_uppercase(),
        })
    }
}

impl Api {
    /// Those of one payment that have not gone back, and whether all intents since `placed` were read. Lists cannot be
    /// filtered by payment, so this reads only the intents around that Unix time, and the newest ones.
    pub async fn find_extra_charges(
        &self,
        payment_id: Uuid,
        recorded: &str,
        placed: i64,
    ) -> anyhow::Result<(Vec<ExtraCharge>, bool)> {
        let (mut found, mut is_complete) = (Vec::new(), true);
        let border = Some(placed + NEAR_SECONDS);
        for (start, end) in [(Some(placed - NEAR_SECONDS), border), (border, None)] {
            let filter = Period { start, end }.added_to(&[]);
            let listed = self.list::<Intent>("payment_intents", &filter);
            let mut intents: Vec<_> = listed.take(INTENTS_MAX).try_collect().await?;
            is_complete &= intents.len() < INTENTS_MAX;
            intents.retain(|it| it.payment_id(None) == Some(payment_id) && it.id != recorded);
            for intent in intents {
                let filter = [("payment_intent".to_owned(), intent.id.clone())];
                let history = History {
                    intent,
                    refunds: self
                        .list::<Refund>("refunds", &filter)
                        .try_collect()
                        .await?,
                    disputes: self
                        .list::<Dispute>("disputes", &filter)
                        .try_collect()
                        .await?,
                    events: Vec::new(),
                };
                found.extend(history.as_extra_charge(recorded));
            }
        }
        found.retain(|it| it.kept_minor > 0);
        Ok((found, is_complete))
    }
}
