//! The options of `tercet order link`.

use clap::Args;
use tercet_client::{failure::Failure, remote::Remote, view::WholeOrderView};
use tercet_contracts::{current::order::v1 as pb, message};
use tercet_money::{Currency, Money};

#[derive(Debug, Args)]
#[non_exhaustive]
pub struct LinkOptions {
    /// A return that has refunded less than its share
    #[arg(value_name = "RETURN_ID")]
    return_id: String,
    /// What it pays for. A single replacement without an amount gets all that the return keeps
    #[arg(value_name = "REPLACEMENT_ID[=AMOUNT]", required_unless_present_any = ["fee", "refunded"])]
    replacements: Vec<String>,
    /// What pays for no replacement is a fee. This is the default
    #[arg(long, conflicts_with = "refunded")]
    fee: bool,
    /// What pays for no replacement goes back by another refund, such as tercet payment refund
    #[arg(long)]
    refunded: bool,
}

impl LinkOptions {
    pub(super) async fn request(
        self,
        remote: &Remote,
        order_id: &str,
    ) -> Result<pb::LinkReturnRequest, Failure> {
        let order = WholeOrderView::fetch(remote, order_id.to_owned()).await?;
        let currency =
            Currency::parse(&order.currency).map_err(|error| Failure::usage(error.to_string()))?;
        let mut replacements = Vec::new();
        for word in &self.replacements {
            let (id, amount) = word.split_once('=').unzip();
            let amount = amount.map(|text| Money::parse(text, currency)).transpose();
            let amount = amount.map_err(|error| Failure::usage(format!("{word}: {error}")))?;
            replacements.push(message!(pb::PaidReplacement {
                order_id: id.unwrap_or(word).to_owned(),
                amount_minor: amount.map(|it| it.minor)
            }));
        }
        Ok(message!(pb::LinkReturnRequest {
            order_id: order_id.to_owned(),
            return_id: self.return_id,
            replacements,
            rest_refunded: self.refunded
        }))
    }
}
