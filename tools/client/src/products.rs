//! Single products of the catalogue.

use tercet_contracts::catalogue::v1 as pb;
use tercet_money::Money;
use tercet_spreadsheet::{Cell, Numbers, text};

use crate::{
    call,
    failure::Failure,
    remote::{Remote, required},
};

/// The product with this SKU, also a retired one.
pub async fn get(order_service: &Remote, sku: &str) -> Result<pb::Product, Failure> {
    let sku = sku.to_owned();
    let answer = call!(
        order_service,
        catalogue.get_product,
        pb::GetProductRequest { sku }
    )
    .await?;
    required(answer.product, "product")
}

/// A price as people type it: `8.90`, `8,90` or `€ 8.90`. `currency` is an ISO 4217 code in any case.
pub fn parse_price(price: &str, currency: &str) -> Result<Money, Failure> {
    let invalid = |what| {
        Failure::usage(what).advise("write a price like 8.90 or 1200, and a currency like EUR")
    };
    let currency = Cell::new(1, "", currency.trim())
        .currency()
        .map_err(|_| invalid(format!("{currency:?} is not a currency")))?;
    Numbers::new(None, b',')
        .amount(Cell::new(1, "", &text::cell(price.as_bytes())), currency)
        .map_err(|_| invalid(format!("{price:?} is not a price in {currency}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_prices_are_read_unless_ambiguous() {
        let minor = |price, currency| parse_price(price, currency).ok().map(|it| it.minor);
        for price in ["8.90", "8,9", " € 8.90", "8,90 EUR"] {
            assert_eq!(minor(price, "eur"), Some(890), "{price}");
        }
        assert_eq!(minor("1,200", "JPY"), Some(1_200));
        for price in ["1,200", "$8.90", "8.9012", "", "free"] {
            assert_eq!(minor(price, "EUR"), None, "{price}");
        }
        assert_eq!(minor("8", "euro"), None);
    }
}
