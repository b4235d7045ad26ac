//! A price list as a German spreadsheet saves it: a title, semicolons, decimal commas, Windows-1252.

use tercet_money::Currency;
use tercet_spreadsheet::{Cell, Numbers, Problem, Record, open_as, text};

const FILE: &[u8] =
    b"Preisliste\r\nName;Price\r\nGr\xfcntee;8,90 \x80\r\nKanne;1.234\r\nTasse;#REF!\r\n";

#[expect(clippy::print_stdout, reason = "an example")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let is_header = |row: &Record<'_>| {
        let has_price = row.cells.iter().any(|cell| text::cell(cell) == "Price");
        Ok((has_price && row.cells.len() == 2).then_some(row.number))
    };
    let missing = Problem::new("there is no header", "name the columns Name and Price");
    let encoding = Some("windows-1252".parse()?);
    let (header, mut records) = open_as(FILE, encoding, is_header, missing)?;
    let mut numbers = Numbers::new(None, records.delimiter());
    while let Some(row) = records.read()? {
        if let [name, price] = row.cells[..]
            && row.number > header
        {
            let price = text::cell(price);
            let cell = Cell::new(row.number, "Price", &price);
            match numbers.amount(cell, Currency::parse("EUR")?) {
                Ok(price) => println!("{}: {price}", text::verbatim(name)),
                Err(problem) => println!("{problem}"),
            }
        }
    }
    Ok(())
}
