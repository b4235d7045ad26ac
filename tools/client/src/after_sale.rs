//! The options for parcels and returns, which the command and the console share.

use clap::Args;
use tercet_contracts::{
    current::order::v1::{self as pb, shipment::State},
    message,
};

use crate::{call, failure::Failure, remote::Remote};

/// Reads `SKU=QUANTITY`, or a SKU alone as one unit.
pub fn parse_units(text: &str) -> Result<pb::Units, String> {
    let (sku, quantity) = text.split_once('=').unwrap_or((text, "1"));
    if sku.is_empty() {
        return Err("there is no SKU before the =".to_owned());
    }
    let quantity = quantity
        .parse()
        .map_err(|_| format!("the quantity of {text:?} is not a whole number"))?;
    Ok(message!(pb::Units {
        sku: sku.to_owned(),
        quantity
    }))
}

#[derive(Debug, Clone, Args)]
pub struct WaitingFilter {
    /// Those that are claimed, instead of those that are not
    #[arg(long)]
    claimed: bool,
    /// Also those from more than a week before the first claim
    #[arg(long)]
    include_old: bool,
}

impl WaitingFilter {
    /// The orders, and the next page's token.
    pub async fn list(
        &self,
        remote: &Remote,
        page_size: i32,
        page_token: String,
    ) -> Result<(Vec<pb::Order>, String), Failure> {
        let request = message!(pb::ListWaitingOrdersRequest {
            page_size,
            page_token,
            claimed: self.claimed,
            include_old: self.include_old
        });
        let page = call!(remote, order_service.list_waiting_orders, request).await?;
        Ok((page.orders, page.next_page_token))
    }
}

#[derive(Debug, Clone, Args)]
pub struct ParcelOptions {
    /// The parcel's tracking number. With it, a repeated report is always recognised
    #[arg(long, alias = "tracking-number", value_name = "NUMBER")]
    tracking: Option<String>,
    /// It has arrived; without a tracking number and lines, all parcels have
    #[arg(long)]
    delivered: bool,
    /// It could not be delivered
    #[arg(long, conflicts_with = "delivered")]
    undeliverable: bool,
}

impl ParcelOptions {
    pub fn request(self, order_id: String, lines: Vec<pb::Units>) -> pb::ReportShipmentRequest {
        let state = match (self.delivered, self.undeliverable) {
            (true, _) => State::Delivered,
            (_, true) => State::Undeliverable,
            _ => State::InTransit,
        };
        message!(pb::ReportShipmentRequest {
            order_id,
            lines,
            tracking_number: self.tracking.unwrap_or_default(),
            state: state.into()
        })
    }
}

#[derive(Debug, Clone, Args)]
pub struct ReturnOptions {
    /// The goods cannot be sold again, so the stock stays as it is
    #[arg(long)]
    unsellable: bool,
    /// Also refund the shipping costs
    #[arg(long)]
    refund_shipping: bool,
    /// Drop units that are not shipped. Otherwise shipped ones are taken first
    #[arg(long)]
    unshipped: bool,
}

impl ReturnOptions {
    pub fn request(&self, order_id: String, lines: Vec<pb::Units>) -> pb::ReturnLinesRequest {
        message!(pb::ReturnLinesRequest {
            order_id,
            lines,
            unsellable: self.unsellable,
            refund_shipping: self.refund_shipping,
            unshipped: self.unshipped
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_a_sku_and_a_quantity() {
        let parse = |text| parse_units(text).map(|it| format!("{} {}", it.quantity, it.sku));
        assert_eq!(parse("CUP=3").unwrap(), "3 CUP");
        assert_eq!(parse("CUP").unwrap(), "1 CUP");
        assert_eq!(
            parse("CUP=many").unwrap_err(),
            "the quantity of \"CUP=many\" is not a whole number"
        );
        assert!(parse("=3").is_err());
    }
}
