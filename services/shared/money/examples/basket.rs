//! Prices in currencies with different numbers of decimals.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use tercet_money::{Currency, Money};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    for (code, price) in [("EUR", "8.90"), ("JPY", "1400"), ("BHD", "3.625")] {
        let tea = Money::parse(price, Currency::parse(code)?)?;
        println!("three times {tea} is {}", tea.times(3)?); // 26.70 EUR, 4200 JPY, 10.875 BHD
    }
    let euros = Money::zero(Currency::parse("EUR")?);
    let yen = Money::zero(Currency::parse("JPY")?);
    if let Err(error) = euros.plus(yen) {
        println!("{error}"); // EUR and JPY cannot be added
    }
    Ok(())
}
