//! How the audit and `tercet recover` describe a failed exchange.

use tercet_client::view::{basket, money};
use tercet_order_model::domain::FailedExchange;

/// What was found, in one sentence.
pub fn describe(failed: &FailedExchange, currency: &str) -> String {
    match failed {
        FailedExchange::Due(minor) => format!(
            "goods for {} came back, and the customer has neither their replacement nor the money",
            money(*minor, currency)
        ),
        FailedExchange::Unknown(returns) => {
            let returns = returns.iter().map(|it| {
                let kept = money(it.deducted_minor, currency);
                format!("return {} ({}, keeps {kept})", it.id, basket(&it.lines))
            });
            format!(
                "a replacement has failed, and what is due is unknown until tercet order link has run for {}",
                returns.collect::<Vec<_>>().join(" and ")
            )
        }
    }
}
